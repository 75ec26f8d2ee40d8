// The queue lab's simulation compared with queueing theory, and the lab's command line.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { CONTENDERS, type Contender, JOIN_SHORTEST } from '../../../../tools/bench/queues/contenders.ts';
import { runLength } from '../../../../tools/bench/queues/run-length.ts';
import { runQueues } from '../../../../tools/bench/queues/run-queues.ts';
import {
  P99_PRECISION,
  type QueueRun,
  simulateQueues,
} from '../../../../tools/bench/queues/simulate-queues.ts';
import { WORKLOADS, type Workload } from '../../../../tools/bench/queues/workloads.ts';
import { FOR_RELEASE } from '../../../support/runner/tiers.ts';

const contender = (name: string): Contender => {
  const found = CONTENDERS.find((one) => one.name === name);
  if (!found) throw new Error(`no contender ${name}`);
  return found;
};
const workload = (name: string): Workload => {
  const found = WORKLOADS.find((one) => one.name === name);
  if (!found) throw new Error(`no workload ${name}`);
  return found;
};

interface Changes extends Partial<QueueRun> {
  readonly requests?: number;
}

const run = (strategy: string, dispatchers: number, { requests = 200_000, ...changes }: Changes = {}) =>
  simulateQueues({
    workload: workload('homogeneous'),
    contender: contender(strategy),
    backends: 100,
    dispatchers,
    load: 0.8,
    length: runLength(0.8, 100, requests),
    seed: 1,
    refuseFrom: null,
    ...changes,
  });

/** The time that one in a hundred requests exceeds. `exceeding` gives the share of requests that exceed a time. */
function p99Of(exceeding: (time: number) => number): number {
  let low = 0;
  let high = 1000;
  for (let i = 0; i < 60; i++) {
    const middle = (low + high) / 2;
    if (exceeding(middle) > 0.01) low = middle;
    else high = middle;
  }
  return low;
}

/** The probability that k exponential services together take longer than `time`. */
function erlangTail(k: number, time: number): number {
  let term = Math.exp(-time);
  let sum = 0;
  for (let i = 0; i < k; i++) {
    sum += term;
    term *= time / (i + 1);
  }
  return sum;
}

/** Two choices among infinitely many queues (Mitzenmacher 2001): the share with k or more requests is ρ^(2^k − 1). */
function twoChoicesTail(load: number, time: number): number {
  let tail = 0;
  for (let k = 1; k < 12; k++) {
    const joinsAt = (length: number) => (load ** (2 ** length - 1)) ** 2;
    tail += (joinsAt(k - 1) - joinsAt(k)) * erlangTail(k, time);
  }
  return tail;
}

describe('the queue simulation', FOR_RELEASE, () => {
  // Each tolerance is three times the scatter of the figure over eight seeds: 1.3, 0.07, 0.75 and 0.03 service times.

  it('has the p99 that M/M/1 predicts for a hundred random queues: ln 100 / (1 − ρ), 23.0', () => {
    const { p99, p50 } = run('random', 1);
    const exact = Math.log(100) / 0.2;
    expect(Math.abs(p99 - exact)).toBeLessThan(3.9);
    // The median scatters by 2 %.
    expect(Math.abs(p50 / (Math.log(2) / 0.2) - 1)).toBeLessThan(0.06);
  });

  it('has the p99 that mean-field theory predicts for two choices by a single dispatcher, 7.4', () => {
    const exact = p99Of((time) => twoChoicesTail(0.8, time));
    expect(exact).toBeCloseTo(7.38, 1);
    expect(Math.abs(run('least-requests', 1).p99 - exact)).toBeLessThan(0.21);
  });

  it('shows that two choices are no better than random ones if a thousand dispatchers see only their own requests: 22', () => {
    expect(Math.abs(run('least-requests', 1000).p99 - 22)).toBeLessThan(2.3);
  });

  it('shows that a dispatcher that sees all queues adds little to the service time: ln 100 to 4.7', () => {
    const { p99 } = run(JOIN_SHORTEST, 1);
    expect(p99).toBeGreaterThan(Math.log(100) - 0.09);
    expect(p99).toBeLessThan(4.7 + 0.09);
  });

  it('gives the same figures for the same seed, and others for another seed', () => {
    const few = { requests: 5_000 };
    expect(run('peak-ewma', 10, few)).toEqual(run('peak-ewma', 10, few));
    expect(run('peak-ewma', 10, few)).not.toEqual(run('peak-ewma', 10, { ...few, seed: 2 }));
  });

  it('gives the same figures with any number of threads', async () => {
    const report = (threads: number) =>
      runQueues({
        ...{
          quick: true,
          seed: 3,
          backends: 20,
          requests: 2_000,
          loads: [0.7],
          dispatchers: [1, 9],
          refuseFrom: null,
        },
        workloads: [workload('homogeneous'), workload('dies')],
        contenders: ['random', 'least-requests', 'consistent-hash, bounded', JOIN_SHORTEST].map(contender),
        threads,
        progress: () => {},
      });
    const [alone, several] = [await report(1), await report(3)];
    expect(several.rows).toEqual(alone.rows);
    // Two rows for each strategy, except the one that sees all queues, in the requested order.
    expect(alone.rows.map(({ strategy, dispatchers }) => `${strategy} ${dispatchers}`).slice(0, 7)).toEqual([
      ...['random 1', 'random 9', 'least-requests 1', 'least-requests 9'],
      ...['consistent-hash, bounded 1', 'consistent-hash, bounded 9', `${JOIN_SHORTEST} 1`],
    ]);
  });

  it('gives the same figures for any number of dispatchers if a strategy ignores load', () => {
    const few = { requests: 5_000, workload: workload('slow-tenth') };
    for (const { name, isBlind } of CONTENDERS) {
      if (isBlind) expect(run(name, 7, few), name).toEqual(run(name, 1, few));
    }
  });

  it('runs until p99 is accurate enough, and states its accuracy', () => {
    // The figures of a hundred random queues take longer to become accurate than those of a dispatcher that sees all
    // queues.
    const length = { ...runLength(0.7, 100, null), batch: 2_000, most: 640_000 };
    const calm = { load: 0.7, length };
    const [chance, shortest] = [run('random', 1, calm), run(JOIN_SHORTEST, 1, calm)];
    expect(shortest.requests).toBeLessThan(chance.requests);
    expect(shortest.p99Within).toBeLessThanOrEqual(P99_PRECISION);
    expect(chance.p99Within).toBeLessThanOrEqual(P99_PRECISION);
    const exact = Math.log(100) / 0.3;
    // Three times half of the interval, which is six deviations.
    expect(Math.abs(chance.p99 / exact - 1)).toBeLessThan(3 * P99_PRECISION);
    const short = run('random', 1, { load: 0.7, length: { ...length, most: 20_000 } });
    expect(short.requests).toBe(20_000);
    expect(short.p99Within).toBeGreaterThan(P99_PRECISION);
  });

  it('stops early and reports it if a queue keeps growing', () => {
    const grows = run('random', 1, {
      ...{ workload: workload('slow-tenth'), backends: 10, load: 0.9 },
      length: runLength(0.9, 10, null),
    });
    expect(grows.isStable).toBe(false);
    expect(grows.requests).toBe(10 * runLength(0.9, 10, null).batch);
    expect(run('least-requests', 1, { workload: workload('slow-tenth'), requests: 20_000 }).isStable).toBe(
      true,
    );
  });

  it('repeats a scenario with a failure, and derives the accuracy from the repetitions', () => {
    const once = { ...runLength(0.8, 100, null), stories: 1 };
    const one = run('least-requests', 10, { workload: workload('dies'), length: once });
    const ten = run('least-requests', 10, { workload: workload('dies'), length: runLength(0.8, 100, null) });
    expect(one.p99Within).toBeNull();
    expect(ten.p99Within).toBeGreaterThan(0);
    expect(ten.requests / one.requests).toBeCloseTo(10, 1);
  });

  it('creates the requested load, even if some backends are slow', () => {
    // The busier of the two backends. The sum of 8,000 services varies by 1.1 %, and so does its number of requests.
    for (const name of ['homogeneous', 'slow-tenth']) {
      const { busiest } = run('random', 1, { workload: workload(name), requests: 20_000, backends: 2 });
      const expected = name === 'homogeneous' ? 0.8 : (0.8 * (1 + 1 / 3) * 3) / 2;
      expect(Math.abs(busiest / expected - 1), name).toBeLessThan(0.05);
    }
  });

  it("shows that a backend that fails fast attracts only strategies that merely count requests, not Roundel's", () => {
    const failing = { workload: workload('fails-fast'), requests: 20_000 };
    expect(run(JOIN_SHORTEST, 1, failing).troubledShare).toBeGreaterThan(2);
    for (const strategy of ['least-requests', 'peak-ewma']) {
      for (const dispatchers of [1, 100]) {
        expect(run(strategy, dispatchers, failing).troubledShare, strategy).toBeLessThanOrEqual(1.2);
      }
    }
  });

  it('shows that slow start prevents long waits at a cold backend', () => {
    const without = run('random', 10, { workload: workload('dies') });
    const withIt = run('random', 10, { workload: workload('dies-slow-start') });
    expect(without.failureRatio).toBeGreaterThan(0);
    expect(withIt.troubledShare).toBeLessThan((without.troubledShare ?? 0) / 2);
    expect(withIt.p999).toBeLessThan(without.p999 / 1.3);
  });
});

describe('npm run bench -- queues', FOR_RELEASE, () => {
  const root = fileURLToPath(new URL('../../../..', import.meta.url));
  const bench = (...args: string[]) =>
    spawnSync(process.execPath, ['tools/bench/main.ts', 'queues', ...args], { cwd: root, encoding: 'utf8' });

  it('lists the workloads in its help', () => {
    const { stdout, status } = bench('--help');
    expect(status).toBe(0);
    for (const { name, summary } of WORKLOADS) expect(stdout).toMatch(new RegExp(`${name} +${summary}`));
  });

  it('prints one JSON value to stdout, and its progress to stderr', () => {
    const { stdout, stderr, status } = bench(
      ...['--workload', 'homogeneous', '--strategy', 'random,consistent-hash, bounded'],
      ...['--dispatchers', '1,5', '--load', '0.5', '--requests', '2000', '--json', '--seed', '7'],
    );
    expect(status, stderr).toBe(0);
    const { rows, environment } = JSON.parse(stdout);
    expect(rows).toHaveLength(4);
    expect(environment.seed).toBe(7);
    expect(stderr).toContain('queues: homogeneous, load 0.5');
  });

  it.each([
    [['--workload', 'calm'], "There is no workload 'calm'"],
    [['--strategy', 'random,best'], "There is no strategy 'best'"],
    [['--load', '1.5'], 'from 0.01 to 0.99'],
    [['--dispatchers', '0.5'], 'not an integer from 1 to 10000'],
  ])('refuses %j with one line on stderr', (args, message) => {
    const { stdout, stderr, status } = bench(...args);
    expect(status).not.toBe(0);
    expect(stdout).toBe('');
    expect(stderr).toContain(message);
    expect(stderr.trim().split('\n')).toHaveLength(1);
  });
});
