// The queue lab with backends that refuse when they are busy (--refuse-from).
// @module-tag slow
// @module-tag release
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { CONTENDERS } from '../../../../tools/bench/queues/contenders.ts';
import type { Measures } from '../../../../tools/bench/queues/measuring.ts';
import { queuesTable } from '../../../../tools/bench/queues/queues-table.ts';
import { runLength } from '../../../../tools/bench/queues/run-length.ts';
import { runQueues } from '../../../../tools/bench/queues/run-queues.ts';
import { simulateQueues } from '../../../../tools/bench/queues/simulate-queues.ts';
import { WORKLOADS } from '../../../../tools/bench/queues/workloads.ts';

const named = <T extends { readonly name: string }>(all: readonly T[], name: string): T => {
  const found = all.find((one) => one.name === name);
  if (!found) throw new Error(`there is no ${name}`);
  return found;
};

const run = (
  strategy: string,
  dispatchers: number,
  refuseFrom: number | null,
  { requests = 50_000, backends = 100, load = 0.8, workload = 'homogeneous' } = {},
): Measures =>
  simulateQueues({
    workload: named(WORKLOADS, workload),
    contender: named(CONTENDERS, strategy),
    backends,
    dispatchers,
    load,
    length: runLength(load, backends, requests),
    seed: 1,
    refuseFrom,
  });

describe('backends that refuse requests while they hold three', () => {
  let chance: Measures;
  beforeAll(() => {
    chance = run('random', 1, null);
  });

  it.each([100, 1000])('keep waiting times far below those of random choice, with %i edges', (edges) => {
    const drawn = run('random', edges, 3);
    const inTurn = run('round-robin', edges, 3);
    expect(drawn.p99).toBeLessThan(chance.p99 / 2);
    // Over six seeds the two differ by 2 % at most. If edges took the next in turn after a refusal, round-robin would
    // have four times the p99 with 100 edges, and 1.2 times with 1,000.
    expect(Math.abs(inTurn.p99 / drawn.p99 - 1)).toBeLessThan(0.08);
    expect(inTurn.refusals).toBeGreaterThan(0.3);
    expect(inTurn.refusals).toBeLessThan(0.6);
    expect(inTurn.failureRatio).toBe(0);
  });

  it('leave some users without a response if all of them stay busy', () => {
    const { failureRatio, refusals, busiest } = run('round-robin', 10, 1, { load: 0.99, requests: 20_000 });
    // A backend that keeps no queue is idle between two requests, so together they cannot do all the work.
    expect(failureRatio).toBeGreaterThan(0.01);
    expect(refusals).toBeGreaterThan(2);
    expect(busiest).toBeLessThan(1);
  });

  it('refuse requests in every workload and with every strategy, and no request is lost', () => {
    for (const { name } of WORKLOADS) {
      for (const { name: strategy, seesAll } of CONTENDERS) {
        if (seesAll) continue;
        const few = { workload: name, backends: 10, requests: 2_000 };
        const { requests, refusals } = run(strategy, 10, 3, few);
        expect(refusals, `${name}, ${strategy}`).toBeGreaterThan(0);
        // Requests that began before the count and ended within it make up for those that have not ended.
        if (name === 'homogeneous') expect(Math.abs(requests - 1_600), strategy).toBeLessThan(50);
      }
    }
  });
});

describe('backends that never refuse requests', () => {
  it('give exactly the same figures for a seed in every version', () => {
    const { p50, p99, p999, refusals } = run('random', 10, null, { requests: 5_000 });
    expect([p50, p99, p999]).toEqual([3.1723475773925203, 20.48192766805113, 24.93298345827782]);
    expect(refusals).toBeUndefined();
  });

  it('give the same waiting times as backends that never reach their limit', () => {
    const [never, limit] = [run('random', 1, null), run('random', 1, 10_000)];
    expect(limit.refusals).toBe(0);
    expect(limit.p99 / never.p99).toBeCloseTo(1, 2);
  });

  it('cause no mention of refusals in the report', async () => {
    const report = (refuseFrom: number | null) =>
      runQueues({
        ...{ quick: true, seed: 1, backends: 20, requests: 2_000, loads: [0.8], dispatchers: [1, 100] },
        workloads: [named(WORKLOADS, 'homogeneous')],
        contenders: ['round-robin', 'join-shortest'].map((name) => named(CONTENDERS, name)),
        threads: 1,
        refuseFrom,
        progress: () => {},
      });
    const [without, withThem] = [await report(null), await report(3)];
    const textOf = (one: typeof without) => `${queuesTable(one)}\n${JSON.stringify(one)}`;
    expect(textOf(without)).not.toMatch(/refus/i);
    expect(withThem.refusals).toEqual({ from: 3, wayMs: 20, othersMax: 3, pausesMax: 3 });
    const [, row] = withThem.rows;
    const table = queuesTable(withThem);
    expect(table).toContain('refuse when they hold 3 requests');
    expect(table).toContain('20 ms away (round trip)');
    expect(table).toMatch(/isolates .* refusals /);
    expect(table).toContain(` ${row?.refusals?.toFixed(2)} `);
    // The strategy that sees all queues is never refused.
    expect(withThem.rows.at(-1)).toEqual(without.rows.at(-1));
  });
});

describe('npm run bench -- queues --refuse-from', () => {
  const root = fileURLToPath(new URL('../../../..', import.meta.url));

  it.each(['0', '2.5'])('refuses %j with one line on stderr', (value) => {
    const args = ['tools/bench/main.ts', 'queues', '--refuse-from', value];
    const { stdout, stderr, status } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
    expect(status).not.toBe(0);
    expect(stdout).toBe('');
    expect(stderr).toContain('--refuse-from');
    expect(stderr).toContain('not an integer from 1 to 10000');
    expect(stderr.trim().split('\n')).toHaveLength(1);
  });
});
