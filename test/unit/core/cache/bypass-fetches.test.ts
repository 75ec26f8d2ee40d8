// Coalescing without a shard, played in seeded orders of arrivals, purges and responses.
import { expect, it } from 'vitest';
import {
  type BypassFetch,
  BypassFetches,
  type Waiter,
} from '../../../../core/cache/coalescing/bypass-fetches.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { seededRandom } from '../../../../core/random.ts';

const stored = { vary: [['x-kind', 'a']] } as unknown as StoredResponse;
const waiterAt = (fetches: BypassFetches, more: Partial<Waiter> = {}): Waiter => ({
  id: 'url',
  fields: [],
  arrivalNumber: fetches.arrive(),
  acceptsAfter: Infinity,
  ...more,
});

it.each([0, 20])('serves nothing older than a bound of %i ms, with one fetch at a time', (boundMs) => {
  const random = seededRandom(25);
  const fetches = new BypassFetches();
  // The origin changes, and is purged, in every step.
  const waiting = new Set<{ waiter: Waiter; arrivedAt: number; joined: BypassFetch | null }>();
  const running: BypassFetch[] = [];
  const staleness: number[] = [];
  for (let now = 0; now < 5_000; now++) {
    const waiter = waiterAt(fetches, boundMs > 0 ? { acceptsAfter: now - boundMs } : {});
    waiting.add({ waiter, arrivedAt: now, joined: null });
    for (const one of waiting) {
      if (random.next() < 0.5) continue;
      if (one.joined?.responseFor(one.waiter, now)) staleness.push(one.arrivedAt - one.joined.beganAt);
      else {
        one.joined = fetches.join(one.waiter, now);
        if (one.joined?.leader !== one.waiter) continue;
        expect(running.push(one.joined)).toBe(1);
      }
      waiting.delete(one);
    }
    for (const ended of random.next() < 0.03 ? running.splice(0) : []) {
      const body = new Uint8Array(1);
      fetches.share(ended, { stored, body }, now);
      fetches.end(ended, random.next() < 0.2 ? null : body);
    }
  }
  expect(staleness.length).toBeGreaterThan(4_000);
  expect(Math.max(...staleness)).toBe(Math.max(0, boundMs - 1));
});

it('fetches variants side by side once Vary is known, up to a limit', () => {
  const fetches = new BypassFetches();
  const join = (kind: string) => fetches.join(waiterAt(fetches, { fields: [['x-kind', kind]] }), 0);
  const first = join('a') as BypassFetch;
  expect(join('b')).toBe(first);
  fetches.share(first, { stored, body: new Uint8Array(0) }, 0);
  expect(new Set([first, join('a'), join('b'), join('b')]).size).toBe(2);
  expect(Array.from({ length: 100 }, (_, i) => join(`${i}`)).filter(Boolean)).toHaveLength(62);
});

it('replaces leaders that the runtime has ended', () => {
  const fetches = new BypassFetches();
  const leads = (id: number, now: number) => {
    const waiter = waiterAt(fetches, { id: `${id}` });
    return fetches.join(waiter, now)?.leader === waiter;
  };
  for (let id = 0; id < 4_096; id++) leads(id, 0);
  expect([leads(0, 1), leads(-1, 1), leads(0, 9_000), leads(-1, 9_000)]).toEqual([false, false, true, true]);
});
