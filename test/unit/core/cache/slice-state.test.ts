// What an isolate remembers about large files: running fills, a failing store, and how often it has stored parts.
import { describe, expect, it } from 'vitest';
import { PartLimiter } from '../../../../core/cache/part-limiter.ts';
import { SliceFills } from '../../../../core/cache/slices/slice-fills.ts';
import { SliceState, STORE_RETRY_MS, StoreCircuit } from '../../../../core/cache/slices/slice-state.ts';

describe('a fill', () => {
  const slice = { name: 'g/1', first: 1_000_000, last: 1_999_999 };

  it('gives only what has arrived, from either of its responses', () => {
    const fill = new SliceFills().begin(slice, 1_500_000, 0);
    const awaited = () => [1_000_002, 1_400_000, 1_500_003, 1_900_000].map((at) => fill.isAboutToHave(at));
    expect(awaited()).toEqual([false, false, true, false]);
    fill.appenderAt(1_500_000)(Uint8Array.of(5, 6, 7));
    fill.appenderAt(1_000_000)(Uint8Array.of(1, 2));
    const held = [1_000_001, 1_000_002, 1_499_999, 1_500_001, 1_500_003].map((at) => fill.bytesFrom(at));
    expect(held).toEqual([Uint8Array.of(2), undefined, undefined, Uint8Array.of(6, 7), undefined]);
    expect(awaited()).toEqual([true, false, true, false]);
    fill.free();
    expect(fill.bytesFrom(1_000_001)).toBeUndefined();
  });

  it('is joined until it stops, or its request has been cancelled', () => {
    const fills = new SliceFills();
    const fill = fills.begin(slice, slice.first, 0);
    expect([fills.find(slice, 3_000), fills.find(slice, 5_000)]).toEqual([fill, undefined]);
    fill.heartbeatAt = 4_000;
    expect(fills.find(slice, 5_000)).toBe(fill);
    fill.isStopped = true;
    expect(fills.find(slice, 5_000)).toBeUndefined();
  });
});

it('tries a store that has failed twice in a row with one call now and then, until one succeeds', () => {
  const circuit = new StoreCircuit();
  for (const hasSucceeded of [false, true, false]) circuit.record(hasSucceeded, 0);
  expect(circuit.tryAcquire(0)).toBe(true);
  circuit.record(false, 0);
  const times = [STORE_RETRY_MS - 1, STORE_RETRY_MS, STORE_RETRY_MS + 1, 2 * STORE_RETRY_MS];
  expect(times.map((at) => circuit.tryAcquire(at))).toEqual([false, true, false, true]);
  circuit.record(true, 2 * STORE_RETRY_MS);
  expect(circuit.tryAcquire(2 * STORE_RETRY_MS)).toBe(true);
});

it.each([
  [50_000, 45_000],
  [Number.NaN, 9_000],
  [0, 9_000],
  [Infinity, Infinity],
])('leaves a download a share of %s subrequests', (limit, share) =>
  expect(new SliceState(limit).subrequestsMax).toBe(share),
);

it('stores a few parts of each file a minute, and as many again that are requested repeatedly', () => {
  const parts = new PartLimiter();
  const admitted = (key: string, nowMs: number) =>
    [...'abcdefgh'].filter((range) => parts.tryAcquire(key, range, nowMs)).length;
  expect([0, 1, 59_999].map((at) => admitted('/a', at))).toEqual([3, 3, 0]);
  expect([admitted('/b', 0), admitted('/a', 60_000)]).toEqual([3, 6]);
});
