// What an isolate remembers about large files: running fills and a failing store.
import { describe, expect, it } from 'vitest';
import { UrlStates } from '../../../../core/cache/coalescing/url-state.ts';
import { LargeFile } from '../../../../core/cache/slices/large-file.ts';
import { SliceFill } from '../../../../core/cache/slices/slice-fill.ts';
import { SliceState, STORE_RETRY_MS, StoreCircuit } from '../../../../core/cache/slices/slice-state.ts';

describe('a fill', () => {
  const slice = { name: 'g/1', first: 1_000_000, last: 1_999_999 };

  it('gives only what has arrived, from either of its responses', () => {
    const fill = new SliceFill(slice, 1_500_000, 0);
    const awaited = () => [1_000_002, 1_400_000, 1_500_003, 1_900_000].map((at) => fill.isAboutToHave(at));
    expect(awaited()).toEqual([false, false, true, false]);
    fill.appenderAt(1_500_000)(Uint8Array.of(5, 6, 7));
    fill.appenderAt(1_000_000)(Uint8Array.of(1, 2));
    const held = [1_000_001, 1_000_002, 1_499_999, 1_500_001, 1_500_003].map((at) => fill.bytesFrom(at));
    expect(held).toEqual([Uint8Array.of(2), undefined, undefined, Uint8Array.of(6, 7), undefined]);
    expect(awaited()).toEqual([true, false, true, false]);
    fill.detach();
    expect(fill.bytesFrom(1_000_001)).toBeUndefined();
  });

  function fillsAt(...times: number[]) {
    const file = new LargeFile(1_000);
    const fills = times.map((at) => new SliceFill(slice, slice.first, at));
    expect(fills.map((fill) => file.addFill(fill))).toEqual(times.map((_, i) => i > 0));
    const found = (nowMs: number) => fills.indexOf(file.findFill(slice, slice.first, nowMs) as SliceFill);
    return { file, fills, first: fills[0] as SliceFill, found };
  }

  it('is awaited until it is overdue or stops', () => {
    const { first, found } = fillsAt(0);
    expect([999, 1_000].map(found)).toEqual([0, -1]);
    first.dueAt = 5_000;
    expect([1_000, 5_999].map(found)).toEqual([0, 0]);
    first.isStopped = true;
    expect(found(5_999)).toBe(-1);
  });

  it('is the one to wait for if it has made progress last', () => {
    const { first, found } = fillsAt(0, 1_000);
    first.dueAt = 2_000;
    expect(found(2_000)).toBe(0);
  });

  it('is independent of the fills of other slices', () => {
    const { file, found } = fillsAt(0);
    const other = { ...slice, name: 'h/1' };
    expect([file.addFill(new SliceFill(other, other.first, 1)), found(1)]).toEqual([false, 0]);
    file.endFills(other, 'stored');
    expect(found(1)).toBe(0);
  });

  it('that overtakes is waited for in turn, and viewers take the bytes that come first', () => {
    const { file, first, found } = fillsAt(0, 1_000);
    expect([1_999, 2_000].map(found)).toEqual([1, -1]);
    first.appenderAt(slice.first)(Uint8Array.of(1));
    expect(found(4_000)).toBe(0);
    expect([10_999, 11_000].map((at) => file.isInUse(at))).toEqual([true, false]);
  });

  it.each([
    ['stored', -1, [false, false]],
    ['unshared', 0, [false, true]],
  ] as const)('that is %s ends the wait for others', (outcome, left, unshared) => {
    const { file, fills, first, found } = fillsAt(0, 1_000);
    first.appenderAt(slice.first)(Uint8Array.of(1));
    file.endFills(slice, outcome);
    expect([found(1_000), fills.map(({ isUnshared }) => isUnshared)]).toEqual([left, unshared]);
  });
});

it('remembers a changed file through a crawl, but not any number of them', () => {
  const urls = new UrlStates();
  urls.openFile('changed', 0).recordChange('a', 0, 0);
  urls.openFile('unchanged', 0);
  for (let i = 0; i < 5_000; i++) urls.open(`${i}`, 0);
  expect(['changed', 'unchanged'].filter((key) => urls.peek(key))).toEqual(['changed']);
  const keys = Array.from({ length: 5_000 }, (_, i) => `file ${i}`);
  for (const key of keys) urls.openFile(key, 0).recordChange('a', 0, 0);
  expect(keys.filter((key) => urls.peek(key)).length).toBeLessThan(4_010);
});

it('takes a large body for popular if few others came since its last hit', () => {
  const urls = new UrlStates();
  const hit = (key: string) => urls.countLargeHit(urls.open(key, 0));
  expect(hit('a')).toBe(false);
  for (let i = 0; i < 200; i++) hit('b');
  expect(hit('a')).toBe(true);
  for (let i = 0; i < 200; i++) hit(`${i}`);
  expect(hit('a')).toBe(false);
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
