// Backends that accept no connections: which are skipped and for how long, and when they are retested.

import { describe, expect, it } from 'vitest';
import { availability } from '../../../../../core/load-balancing/backend/availability.ts';
import type { BackendRecords } from '../../../../../core/load-balancing/backend/backend-records.ts';
import { OutlierDetector } from '../../../../../core/load-balancing/health/outlier-detector.ts';
import { seededRandom } from '../../../../../core/random.ts';

function pool(backends: readonly string[], maxEjectedRatio = 0.1, hasFallback = false) {
  const parameters = {
    consecutiveGatewayErrors: 5,
    consecutiveLocalErrors: 5,
    failureRatio: 0.85,
    deviation: 1.9,
    minRequests: 100,
    intervalMs: 10_000,
    baseEjectionMs: 30_000,
    maxEjectionMs: 300_000,
    maxEjectedRatio,
  };
  const outliers = new OutlierDetector(parameters, seededRandom(1));
  outliers.reconfigure(parameters, backends, backends, { hasFallback });
  const { records } = outliers;
  const out = (nowMs: number) => backends.filter((id) => !availability(records.of(id), {}, nowMs).isUsable);
  const refuse = (id: string, at: number, isHealthy: (id: string) => boolean) =>
    records.apply(
      id,
      { type: 'connect-failed', at, isSkipped: outliers.hasAlternative(id, at, isHealthy), restart: null },
      at,
    );
  return { outliers, records, refuse, out };
}
const dueAt = (records: BackendRecords, nowMs: number) =>
  records.takeDueRetests(nowMs).map(({ backend }) => backend);
const all = () => true;

describe('a backend that has just failed to connect', () => {
  it('is avoided at once, and used again as soon as it accepts connections', () => {
    const { records, refuse, out } = pool(['a', 'b']);
    refuse('a', 1_000, all);
    expect(out(1_000)).toEqual(['a']);
    records.apply('a', { type: 'reachable' }, 1_001);
    expect(out(1_001)).toEqual([]);
  });

  it('is used again even if the request that should have checked it never did', () => {
    const { refuse, out } = pool(['a', 'b']);
    refuse('a', 1_000, all);
    expect([out(4_999), out(5_000)]).toEqual([['a'], []]);
  });

  it('is still counted: five failures in a row eject it, whatever the checks find', () => {
    const { outliers, records, refuse } = pool(['a', 'b']);
    const causes = Array.from({ length: 5 }, (_, nowMs) => {
      const detections = outliers.record('a', 'local-error', nowMs, all, null, true);
      refuse('a', nowMs, all);
      if (nowMs % 2 === 0) records.apply('a', { type: 'reachable' }, nowMs);
      return detections.map(({ cause }) => cause);
    });
    expect(causes.flat()).toEqual(['consecutive-local-errors']);
  });

  it('is still used if no other backend may be tried or ejections are off', () => {
    const both = pool(['a', 'b']);
    both.refuse('a', 0, all);
    both.refuse('b', 0, all);
    expect(both.out(0)).toEqual(['a']);
    const sick = pool(['a', 'b']);
    sick.refuse('a', 0, (id) => id !== 'b');
    expect(sick.out(0)).toEqual([]);
    const never = pool(['a', 'b'], 0);
    never.refuse('a', 0, all);
    expect([never.outliers.recordUnreachable('a', 0, all), never.out(0)]).toEqual([null, []]);
    const replaced = pool(['a'], 0.1, true);
    replaced.refuse('a', 0, all);
    expect(replaced.out(0)).toEqual(['a']);
  });
});

describe('a backend that refuses connections', () => {
  it('is ejected whatever share of the pool that is, and checked every second until it is back', () => {
    const { outliers, records, out } = pool(['a', 'b', 'c']);
    for (const id of ['a', 'b', 'c']) {
      const detection = outliers.recordUnreachable(id, 0, all);
      if (id === 'c') expect(detection).toBeNull();
      else expect(detection).toMatchObject({ backend: id, cause: 'unreachable' });
    }
    expect(out(0)).toEqual(['a', 'b']);
    expect([0, 999, 1_000, 1_001, 2_000].map((nowMs) => dueAt(records, nowMs))).toEqual([
      [],
      [],
      ['a', 'b'],
      [],
      ['a', 'b'],
    ]);
    records.apply('a', { type: 'reachable' }, 2_001);
    expect([out(2_001), dueAt(records, 3_000)]).toEqual([['b'], ['b']]);
  });

  it('is also checked if its failures ejected it before the first check', () => {
    const { outliers, records, out } = pool(['a', 'b']);
    for (let i = 0; i < 5; i++) outliers.record('a', 'local-error', 0, all, null, true);
    expect([outliers.recordUnreachable('a', 1, all), out(1)]).toEqual([null, ['a']]);
    expect(dueAt(records, 1_001)).toEqual(['a']);
    records.apply('a', { type: 'reachable' }, 1_002);
    expect(out(1_002)).toEqual([]);
  });

  it('is no longer checked after its ejection has ended or it has left the pool', () => {
    const { outliers, records } = pool(['a', 'b', 'c']);
    outliers.recordUnreachable('a', 0, all);
    expect(dueAt(records, 40_000)).toEqual([]);
    outliers.recordUnreachable('b', 40_000, all);
    records.keepOnly(['a', 'c']);
    expect(dueAt(records, 42_000)).toEqual([]);
  });
});

describe('a pool without a backend', () => {
  const fail = (outliers: OutlierDetector, nowMs: number, times = 1) => {
    for (let i = 0; i < times; i++) outliers.record('a', 'gateway-error', nowMs, all, null, true);
  };

  it('retests those that are out at once, and then every second', () => {
    const { outliers, records } = pool(['a', 'b', 'c'], 0.1, true);
    fail(outliers, 0, 5);
    outliers.recordUnreachable('b', 0, all);
    expect(dueAt(records, 1)).toEqual([]);
    const due = [1, 2, 1_001].map((nowMs) => {
      for (const id of 'abc') records.apply(id, { type: 'pool-empty' }, nowMs);
      return records.takeDueRetests(nowMs).map(({ backend, by }) => `${backend} ${by}`);
    });
    expect(due).toEqual([['b connection', 'a request'], [], ['b connection', 'a request']]);
  });

  it('does not take an open port or a passed probe for the end of errors', () => {
    const { outliers, records, out } = pool(['a'], 0.1, true);
    fail(outliers, 0, 5);
    records.apply('a', { type: 'pool-empty' }, 0);
    records.apply('a', { type: 'reachable' }, 1);
    expect(out(1)).toEqual(['a']);
    records.apply('a', { type: 'retest-passed' }, 2);
    expect(out(2)).toEqual([]);
  });

  it('retests a few at a time, each in its turn', () => {
    const ids = [...'abcdef'];
    const { outliers, records } = pool(ids, 0.1, true);
    for (const id of ids) outliers.recordUnreachable(id, 0, all);
    expect([1_000, 2_000].map((nowMs) => dueAt(records, nowMs).join(''))).toEqual(['abcd', 'efab']);
  });
});

describe('a retest', () => {
  it('is not put off by further failures, and is dropped when its backend is back', () => {
    const { outliers, records } = pool(['a', 'b']);
    expect(outliers.recordUnreachable('a', 0, all)?.action).toBe('eject');
    outliers.recordUnreachable('a', 500, all);
    expect([dueAt(records, 1_000), records.hasRetests]).toEqual([['a'], true]);
    expect([dueAt(records, 60_000), records.hasRetests]).toEqual([[], false]);
    outliers.recordUnreachable('a', 60_000, all);
    records.apply('a', { type: 'reachable' }, 60_001);
    expect([dueAt(records, 61_000), records.hasRetests]).toEqual([[], false]);
  });

  it('ends the skipping if it passes', () => {
    const { records, refuse, out } = pool(['a', 'b']);
    refuse('a', 0, all);
    records.apply('a', { type: 'pool-empty' }, 0);
    expect(out(0)).toEqual(['a']);
    records.apply('a', { type: 'retest-passed' }, 1);
    expect(out(1)).toEqual([]);
  });
});
