// The comparison runner, with its load generator and real origins as contenders.
// @module-tag slow
// @module-tag release

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import { repository } from '../../../../local/support/repository.ts';
import { checkouts } from '../../../../tools/bench/comparison/checkouts.ts';
import { type Preset, runPreset } from '../../../../tools/bench/comparison/run-preset.ts';
import { compare } from '../../../../tools/bench/harness/compare.ts';
import { summariesOf } from '../../../../tools/bench/harness/summarize.ts';
import { onTestbed, type Testbed } from '../../../../tools/bench/harness/testbed.ts';
import { row } from '../../../../tools/bench/report/number-row.ts';
import { InputError } from '../../../../tools/bench/support/input-error.ts';

const options = { quick: true, seed: 1, progress: () => {} };
const plan = { rounds: 3, roundMs: 10, warmUpMs: 0, connections: [1] };

/** Logs each change of method or path. `/bad` fails. */
async function startRecorder(bed: Testbed) {
  const log: string[] = [];
  const server = createServer(({ method, url }, response) => {
    if (log.at(-1) !== `${method} ${url}`) log.push(`${method} ${url}`);
    response.writeHead(url === '/bad' ? 500 : 200).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  bed.keep({ stop: () => server.close().closeAllConnections() });
  const { port } = server.address() as AddressInfo;
  const contender = (name: string) => ({
    name,
    pid: null,
    requestSpec: { url: `http://127.0.0.1:${port}/${name}` },
  });
  return { log, contender };
}

describe('a comparison', () => {
  it('sets up and warms up, then plays all scenarios in each round with another contender first', async () => {
    const { log, closed } = await onTestbed('test', options, async (bed) => {
      const { log, contender } = await startRecorder(bed);
      const reader = { ...contender('c'), setup: { ...contender('c').requestSpec, method: 'PUT' } } as const;
      const scenarios = [
        { name: 'pair', contenders: [contender('a'), contender('b')] },
        { name: 'single', contenders: [reader] },
      ];
      return { log, ...(await compare(bed, { ...plan, warmUpMs: 1 }, scenarios)) };
    });
    const gets = (names: string) => [...names].map((name) => `GET /${name}`);
    expect(log).toEqual([
      ...gets('ab'),
      'PUT /c',
      ...gets('c'),
      ...gets('abc'),
      ...gets('bac'),
      ...gets('abc'),
    ]);
    expect(
      closed.map(({ scenario, rounds }) => [scenario, [...rounds.values()].map(({ length }) => length)]),
    ).toEqual([
      ['pair', [3, 3]],
      ['single', [3]],
    ]);
    expect(summariesOf(closed[0])[0]).toMatchObject({ name: 'a', perSecondRatio: 1 });
    expect(summariesOf(closed[0], 'b')[1]).toMatchObject({ name: 'b', perSecondRatio: 1 });
  });

  it('counts the requests at each origin by turn', async () => {
    const { closed } = await onTestbed('test', options, async (bed) => {
      await bed.plainOrigin('cacheable');
      const { url, pid } = await bed.plainOrigin('uncacheable');
      return compare(bed, plan, [
        { name: 'direct', contenders: [{ name: 'origin', pid, requestSpec: { url } }] },
      ]);
    });
    const turns = closed[0]?.rounds.get('origin') ?? [];
    expect(turns).toHaveLength(3);
    for (const { atOrigins, requests } of turns) expect(atOrigins).toEqual([0, requests]);
  });

  it('ends at a failed request and stops its processes, unless failures are allowed', async () => {
    let pid = 0;
    const run = (allowsFailures: boolean) =>
      onTestbed('test', options, async (bed) => {
        ({ pid } = await bed.plainOrigin('cacheable'));
        expect(process.kill(pid, 0)).toBe(true);
        const { contender } = await startRecorder(bed);
        return compare(bed, { ...plan, allowsFailures }, [{ name: 'one', contenders: [contender('bad')] }]);
      });
    await expect(run(false)).rejects.toThrow(/^Cannot measure "bad": (\d+) of \1 requests failed$/);
    expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    expect(summariesOf((await run(true)).closed[0])).toMatchObject([{ name: 'bad', perSecond: 0 }]);
  });
});

it('the checkouts lab refuses a folder that is no checkout', async () => {
  const folder = `${repository}docs`;
  await expect(runPreset(checkouts(folder), options)).rejects.toEqual(
    new InputError(`Cannot compare with ${folder}: it is not a checkout of Roundel`),
  );
});

it('a preset reports each number of connections relative to its base', async () => {
  const preset: Preset = {
    name: 'pair',
    plan: { quick: { ...plan, connections: [1, 2] }, whole: plan },
    base: 'b',
    fields: ([first]) => ({ contenders: first?.summaries }),
    async start(bed) {
      const { contender } = await startRecorder(bed);
      return {
        scenarios: [{ name: 'GET', contenders: ['a', 'b'].map(contender) }],
        numbers: (measured) => measured.map(({ name, connections }) => row(name, connections, 'count')),
      };
    },
  };
  const summaries = [{ name: 'a' }, { name: 'b', perSecondRatio: 1 }];
  expect(await runPreset(preset, options)).toMatchObject({
    lab: 'pair',
    load: { connections: [1, 2], rounds: 3, roundMs: 10 },
    base: 'b',
    contenders: summaries,
    workloads: [{ summaries }, { name: 'GET, 2 connections', summaries }],
    numbers: [{ measured: 1 }, { measured: 2 }],
  });
});
