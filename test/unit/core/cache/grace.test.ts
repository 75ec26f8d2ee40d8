// When a proof that has lapsed still counts.

import { describe, expect, it } from 'vitest';
import { Grace } from '../../../../core/cache/memory/grace.ts';
import { endBrowserTtl } from '../../../../core/cache/serving/browser-ttl.ts';

const GRACE_MS = 60_000;

describe('a lapsed proof', () => {
  it('counts for one second from its first use, for each shard by itself', () => {
    const grace = new Grace();
    const uses = [9_000, 9_999, 10_000, 30_000].map((nowMs) => grace.allows('a', 5_000, GRACE_MS, nowMs));
    expect([...uses, grace.allows('b', 5_000, GRACE_MS, 30_000)]).toEqual([true, true, false, false, true]);
  });

  it('does not count after the grace', () => {
    expect([64_999, 65_000].map((nowMs) => new Grace().allows('a', 5_000, GRACE_MS, nowMs))).toEqual([
      true,
      false,
    ]);
  });

  it('does not share the second of a later proof', () => {
    const grace = new Grace();
    grace.allows('a', 5_000, GRACE_MS, 9_000);
    expect([14_000, 5_000].map((lapsedAt) => grace.allows('a', lapsedAt, GRACE_MS, 20_000))).toEqual([
      true,
      false,
    ]);
  });
});

it.each<[Record<string, string>, Record<string, string>]>([
  [{}, { 'cache-control': 'max-age=0' }],
  [
    { 'cache-control': 'private, Max-Age=9, s-maxage=9, stale-while-revalidate=9' },
    { 'cache-control': 'private, max-age=0' },
  ],
  [
    { 'cdn-cache-control': 'max-age=9', age: '1' },
    { 'cache-control': 'max-age=0', 'cdn-cache-control': 'max-age=0', age: '1' },
  ],
  [{ 'cache-control': 'max-age=9, Immutable' }, { 'cache-control': 'max-age=9, Immutable' }],
])('a hit in grace turns %j into %j', (before, after) => {
  const headers = new Headers(before);
  endBrowserTtl(headers);
  expect(Object.fromEntries(headers)).toEqual(after);
});
