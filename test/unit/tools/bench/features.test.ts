// The features lab's order, flags and goals, and that a wrong result ends a measurement. The gate runs the lab itself.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  featureNumbers,
  featuresTable,
  type Pair,
  type Timing,
  worstFirst,
} from '../../../../tools/bench/features/features-report.ts';
import { measure } from '../../../../tools/bench/features/measure.ts';
import { type Exchange, send } from '../../../../tools/bench/features/requests.ts';
import { describeEnvironment } from '../../../../tools/bench/report/environment.ts';
import { onlyIf } from '../../../support/runner/only-if.ts';

const timing = (name: string, own: Pair, peer?: Pair, more?: Partial<Timing>): Timing => ({
  name,
  input: 'keys',
  small: 10,
  own,
  peers: peer ? [{ name: 'peer', micros: peer }] : [],
  ...more,
});

describe('the report', () => {
  it('sorts by the worse of the two ratios, and rows without a peer by growth', () => {
    const timings = [
      timing('flat', [1, 1]),
      timing('even', [2, 2], [1, 1]),
      timing('growing', [1, 50]),
      timing('slow when large', [1, 10], [1, 1]),
      timing('slow when small', [4, 4], [1, 4]),
    ];
    const order = ['slow when large', 'slow when small', 'even', 'growing', 'flat'];
    expect(worstFirst(timings).map(({ name }) => name)).toEqual(order);
  });

  it('flags growth that is faster than the input, and takes a wrong result for a broken invariant', () => {
    const timings = [timing('linear', [1, 105]), timing('quadratic', [1, 900])];
    const failures = ['get: Roundel: status 502'];
    const numbers = featureNumbers(timings, failures);
    expect(numbers).toMatchObject([
      { kind: 'invariant', measured: 1, met: false },
      { kind: 'speed', measured: 1, met: false },
    ]);
    const environment = describeEnvironment({ seed: 1, quick: true }, []);
    const text = featuresTable({ lab: 'features', environment, timings, failures, skipped: [], numbers });
    expect(text.match(/\w+(?= .*FASTER THAN INPUT)/)?.[0]).toBe('quadratic');
    expect(text).toContain('WRONG: get: Roundel: status 502');
  });

  it('judges each goal on its own input', () => {
    const goals = { ratioMin: 0.11, overPeerMax: 1.5, growthMax: 2, overBesideMax: 0.5 };
    const numbers = featureNumbers([timing('one', [10, 30], [1, 24], { goals, beside: [25, 1] })], []);
    expect(numbers.slice(2).map(({ measured, met }) => [measured, met])).toEqual([
      [0.1, false],
      [1.25, true],
      [3, false],
      [0.4, true],
    ]);
  });
});

it.each<Partial<Exchange>>([{ status: 206 }, { bytes: 3 }, { sends: 2 }, { has: { 'x-serial': '2' } }])(
  'refuses a response that does not fit %o',
  async (wrong) => {
    const server = createServer((_, response) =>
      response.writeHead(200, { 'x-serial': 1, 'x-received': 1 }).end('ok'),
    );
    await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
    onTestFinished(() => server.close().closeAllConnections());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const right = { path: '/', method: 'PUT', sends: 1, bytes: 2, has: { 'x-serial': '1' } };
    await send(url, right);
    await expect(send(url, { ...right, ...wrong })).rejects.toMatchObject({ code: 'ERR_ASSERTION' });
  },
);

describe('a measurement', onlyIf(process.platform === 'linux', 'needs Linux'), () => {
  it.each(['prepare', 'run', 'verify'])('ends when %s fails, and names the side', async (step) => {
    const fails = (n: number) => (n === 1 ? Promise.reject(new Error('wrong')) : Promise.resolve());
    const side = { name: 'one', pid: process.pid, run: async () => {}, [step]: fails };
    const plan = { rounds: 1, warmUpMs: 0, turnMs: 0, sideMs: 0 };
    await expect(measure([side], 1, plan)).rejects.toThrow('one: wrong');
  });
});
