// The most requested cache entries, as the Telemetry object merges them from all isolates and expires them.
import { describe, expect, it } from 'vitest';
import type { CacheUseCount } from '../../../durable-objects/interfaces/telemetry.ts';
import { CacheUseTracker } from '../../../durable-objects/telemetry/cache-use-tracker.ts';

const MINUTE_MS = 60_000;
/** A period begins here. */
const START_MS = 1_800_000_000_000;

const uses = (requests: Record<string, number>, othersMax = 0): CacheUseCount => ({
  urls: {
    names: Object.entries(requests).map(([name, count]) => ({
      name,
      requests: count,
      hits: 1,
      missedMax: 0,
    })),
    othersMax,
  },
  tags: { names: [], othersMax: 0 },
});

function urlsOf(tracker: CacheUseTracker, atMs: number, limit = 9) {
  const { since, urls } = tracker.recent(atMs, limit);
  return [
    since === null ? null : (since - START_MS) / MINUTE_MS,
    ...urls.map(({ name, requests }) => `${name} ${requests}`),
  ];
}

describe('the recent use of the cache', () => {
  it('reaches back half an hour to an hour', () => {
    const tracker = new CacheUseTracker(() => '');
    expect(urlsOf(tracker, START_MS)).toEqual([null]);
    tracker.add(uses({ a: 5, b: 1 }), START_MS + 10 * MINUTE_MS);
    tracker.add(uses({ b: 7 }), START_MS + 40 * MINUTE_MS);
    expect(urlsOf(tracker, START_MS + 59 * MINUTE_MS)).toEqual([10, 'b 8', 'a 5']);
    expect(urlsOf(tracker, START_MS + 59 * MINUTE_MS, 1)).toEqual([10, 'b 8']);
    expect(urlsOf(tracker, START_MS + 61 * MINUTE_MS)).toEqual([40, 'b 7']);
    tracker.add(uses({ c: 1 }), START_MS + 61 * MINUTE_MS);
    expect(urlsOf(tracker, START_MS + 61 * MINUTE_MS)).toEqual([40, 'b 7', 'c 1']);
    expect(urlsOf(tracker, START_MS + 180 * MINUTE_MS)).toEqual([null]);
  });

  it('begins no period when the clock is set back a little, and does not wait for a clock that was far ahead', () => {
    const tracker = new CacheUseTracker(() => '');
    tracker.add(uses({ ahead: 1 }), START_MS + 1_000 * MINUTE_MS);
    tracker.add(uses({ a: 1 }), START_MS);
    tracker.add(uses({ a: 1 }), START_MS - 1);
    expect(urlsOf(tracker, START_MS - 1)).toEqual([0, 'a 2']);
  });

  it('ranks by what is certain: a name that is new after many were left out is not popular', () => {
    const tracker = new CacheUseTracker(() => '');
    tracker.add(uses({ a: 50 }, 40), START_MS);
    tracker.add(uses({ a: 1, new: 20 }), START_MS);
    const { urls } = tracker.recent(START_MS, 9);
    expect(urls.map(({ name, requests, missedMax }) => [name, requests, missedMax])).toEqual([
      ['a', 51, 0],
      ['new', 20, 40],
    ]);
  });

  it('goes on from its text, which is short however much was counted', () => {
    const tracker = new CacheUseTracker(() => '');
    const many = Array.from({ length: 3_000 }, (_, i) => [`url-${i}`, 3_000 - i] as const);
    tracker.add(uses(Object.fromEntries(many)), START_MS);
    tracker.add(uses({ 'url-0': 1 }), START_MS + 31 * MINUTE_MS);
    const text = tracker.text();
    expect(text.length).toBeLessThan(20_000);
    const next = new CacheUseTracker(() => text);
    expect(next.text()).toBe(text);
    expect(urlsOf(next, START_MS + 31 * MINUTE_MS, 2)).toEqual([0, 'url-0 3001', 'url-1 2999']);
    next.add(uses({ 'url-0': 1 }), START_MS + 31 * MINUTE_MS);
    const later = new CacheUseTracker(() => next.text());
    expect(urlsOf(later, START_MS + 31 * MINUTE_MS, 1)).toEqual([0, 'url-0 3002']);
    next.onRollback();
    expect(urlsOf(next, START_MS + 31 * MINUTE_MS, 1)).toEqual([0, 'url-0 3001']);
  });
});
