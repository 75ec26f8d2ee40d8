// Rate limits: windows of one counter, and an edge's share of a limit that counts over all edges.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import { RateShares } from '../../../../core/site-rules/rate-shares.ts';
import {
  MemoryWindowStore,
  type RateWindow,
  WriteAheadStore,
} from '../../../../core/site-rules/rate-window-store.ts';
import { RateWindows } from '../../../../core/site-rules/rate-windows.ts';

const RULE = { requests: 3, windowMs: 1_000 };

describe('RateWindows', () => {
  it('lets as many requests pass as the window has, and reports the remaining quota', () => {
    const windows = new RateWindows();
    const taken = [0, 100, 200, 300].map((at) => windows.take('a', RULE, at));
    expect(taken.map(({ isAllowed }) => isAllowed)).toEqual([true, true, true, false]);
    expect(taken.map(({ remaining }) => remaining)).toEqual([2, 1, 0, 0]);
    expect(taken.at(-1)?.resetMs).toBe(700);
    expect(windows.take('b', RULE, 300).isAllowed).toBe(true);
    expect(windows.take('a', RULE, 1_000)).toEqual({ isAllowed: true, remaining: 2, resetMs: 1_000 });
  });

  it('is neither reset nor prolonged by a clock that is set back', () => {
    const windows = new RateWindows();
    for (let i = 0; i < 4; i++) windows.take('a', RULE, 1_000_000);
    expect(windows.take('a', RULE, 0).isAllowed).toBe(false);
    expect(windows.take('a', RULE, 1_000).isAllowed).toBe(true);
  });

  it('keeps counts through a flood of keys, in bounded memory that it frees again', () => {
    const store = new MemoryWindowStore(10);
    const windows = new RateWindows(store);
    windows.take('r\na', RULE, 0);
    for (let i = 0; i < 1_000; i++) windows.take(`r\n${i}`, RULE, 0);
    expect(windows.take('r\na', RULE, 0).remaining).toBe(1);
    expect(windows.take('other route\na', RULE, 0).remaining).toBe(2);
    for (let i = 0; i < 1_000; i++) windows.take(`${i}\na`, RULE, 0);
    expect(store.size).toBe(30);
    windows.take('r\na', RULE, 1_000);
    expect(store.size).toBe(1);
  });

  it('keeps the count of an overflowed key when there is capacity again', () => {
    const windows = new RateWindows(new MemoryWindowStore(1));
    windows.take('a', RULE, 0);
    expect([900, 1_100].map((at) => windows.take('b', RULE, at).remaining)).toEqual([2, 1]);
  });

  it.each([
    [{ requests: 9 }, { isAllowed: true, remaining: 6, resetMs: 900 }],
    [{ requests: 1 }, { isAllowed: false, remaining: 0, resetMs: 900 }],
    [{ windowMs: 5_000 }, { isAllowed: true, remaining: 0, resetMs: 4_900 }],
    [{ windowMs: 500 }, { isAllowed: true, remaining: 0, resetMs: 400 }],
    [{ windowMs: 50 }, { isAllowed: true, remaining: 1, resetMs: 50 }],
  ])('applies the change %o to an open window, also for an edge with the older rule', (change, standing) => {
    const windows = new RateWindows();
    windows.take('a', { ...RULE, version: 1 }, 0);
    windows.take('a', { ...RULE, ...change, version: 2 }, 100);
    expect(windows.take('a', { ...RULE, version: 1 }, 100)).toEqual(standing);
  });
});

class Disk extends MemoryWindowStore {
  writes = 0;

  override set(key: string, window: RateWindow): this {
    this.writes++;
    return super.set(key, window);
  }
}

describe('WriteAheadStore', () => {
  it.each([
    [1_000, 1],
    [10_000, 1],
    [60_000, 100],
  ])('never exceeds a limit per %i ms, whenever the object restarts', (windowMs, least) => {
    for (let seed = 1; seed <= 50; seed++) {
      const random = seededRandom(seed);
      const disk = new Disk();
      let object = new RateWindows(new WriteAheadStore(disk));
      let granted = 0;
      for (let nowMs = 0; nowMs < 200; nowMs++) {
        if (random.next() < 0.2) object = new RateWindows(new WriteAheadStore(disk));
        granted += object.spend('k', 5, 1, { requests: 100, windowMs }, nowMs).granted;
      }
      expect(granted).toBeLessThanOrEqual(100);
      expect(granted).toBeGreaterThanOrEqual(least);
    }
  });

  it('writes two rows a second for a busy limit', () => {
    expect(overEdges([1, 1, 1, 1], 400, 100, 10, 1).writesPerSecond).toBe(2);
  });
});

/**
 * Simulates edges with requests at random times and one counting object. Returns how many passed and how many calls
 * that took.
 */
function overEdges(
  weights: readonly number[],
  perSecond: number,
  requests: number,
  seconds: number,
  seed: number,
) {
  const random = seededRandom(seed);
  const rule = { requests, windowMs: 1_000 };
  const disk = new Disk();
  const object = new RateWindows(new WriteAheadStore(disk));
  const edges = weights.map(() => new RateShares());
  const sum = weights.reduce((total, weight) => total + weight, 0);
  const passedAt: number[] = [];
  let calls = 0;
  for (let i = 0; i < perSecond * seconds; i++) {
    const nowMs = (i * 1_000) / perSecond;
    let draw = random.next() * sum;
    const at = weights.findIndex((weight) => {
      draw -= weight;
      return draw < 0;
    });
    const edge = edges[Math.max(0, at)] ?? new RateShares();
    let standing = edge.take('k', rule, nowMs);
    if (standing === null) {
      calls++;
      const { wanted } = edge.demand('k', rule, 1, nowMs);
      edge.granted('k', rule, wanted, object.spend('k', wanted, 1, rule, nowMs), nowMs);
      standing = edge.take('k', rule, nowMs);
    }
    if (standing?.isAllowed) passedAt.push(nowMs);
  }
  const inWindow = (second: number) =>
    passedAt.filter((at) => at >= second * 1_000 && at < (second + 1) * 1_000).length;
  return {
    windows: Array.from({ length: seconds }, (_, second) => inWindow(second)),
    callsPerSecond: calls / seconds,
    writesPerSecond: disk.writes / seconds,
  };
}

describe('RateShares', () => {
  it.each([1, 2, 3])('of four edges never exceed a limit, and use it up with few calls (seed %i)', (seed) => {
    const { windows, callsPerSecond } = overEdges([1, 1, 1, 1], 400, 100, 10, seed);
    expect(Math.max(...windows)).toBeLessThanOrEqual(100);
    expect(Math.min(...windows)).toBeGreaterThanOrEqual(90);
    expect(callsPerSecond).toBeLessThan(30);
  });

  it('refuse nothing below the limit', () => {
    const { windows } = overEdges([1, 1, 1, 1], 80, 100, 10, 4);
    expect(windows).toEqual(new Array(10).fill(80));
  });

  it('leave a busy edge what quiet ones do not need', () => {
    const { windows } = overEdges([97, 1, 1, 1], 400, 100, 10, 5);
    expect(Math.min(...windows)).toBeGreaterThanOrEqual(90);
  });
});
