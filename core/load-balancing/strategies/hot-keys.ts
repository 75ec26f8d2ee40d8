// Wraps a hashing load balancer to spread keys that are so frequent that one backend would get more than its share.
// Such a key goes to the first backend in its order of preference (its alternatives) that is below its share of the
// recent requests. All other keys stay where they are, so few keys are cached twice, and since a key's alternatives are
// always the same, a hot key uses no more backends than necessary. Each edge limits the shares of its own requests,
// which also limits those of the total.
import type { Balancer, BalancerBackend, PoolView } from './balancer.ts';
import { type FrequentKey, FrequentKeys } from './frequent-keys.ts';

/**
 * A key is hot if it has at least this part of an average backend's requests. Less frequent keys are spread evenly by
 * their number.
 */
const HOT_RATIO = 0.1;
/** Smaller counts may be chance. */
const HOT_COUNT_MIN = 8;
/**
 * Number of keys that are watched. With these numbers, a count is too low by at most a quarter of what makes a key
 * hot.
 */
const WATCHED_MIN = 256;
const WATCHED_PER_BACKEND = 40;
/** Alternatives fetched when a hot key first needs one. */
const ALTERNATIVES_MIN = 4;
/** After this many requests for each backend, all counts are halved. */
const REQUESTS_PER_BACKEND = 512;

/**
 * Wraps a strategy that hashes. `maxShare`: the largest share of the requests that a backend may get, relative to the
 * average by weight, above 1. It holds as far as the keys that are not hot leave capacity. O(1) for a pick on average,
 * for hot keys O(full alternatives).
 */
export function spreadHotKeys(
  balancer: Balancer,
  backends: readonly BalancerBackend[],
  maxShare: number,
): Balancer {
  const weights = backends.map(({ weight }) => weight);
  const totalWeight = weights.reduce((sum, weight) => sum + weight, 0);
  const eligible = Math.max(1, weights.filter((weight) => weight > 0).length);
  const counts = new Float64Array(backends.length);
  const keys = new FrequentKeys(Math.max(WATCHED_MIN, WATCHED_PER_BACKEND * eligible));
  let total = 0;

  const isHot = (known: FrequentKey | null): known is FrequentKey =>
    known !== null && known.count >= HOT_COUNT_MIN && known.count * eligible >= HOT_RATIO * total;
  const isFull = (index: number): boolean =>
    (counts[index] as number) + 1 > (maxShare * (total + 1) * (weights[index] as number)) / totalWeight;

  const count = (index: number, by: number): void => {
    counts[index] = Math.max(0, (counts[index] as number) + by);
    total = Math.max(0, total + by);
  };
  const decayCounts = (): void => {
    if (total < REQUESTS_PER_BACKEND * eligible) return;
    for (let i = 0; i < counts.length; i++) counts[i] = (counts[i] as number) / 2;
    total /= 2;
    keys.halve();
  };

  /**
   * A hashing strategy always gives the same alternatives for a key, so they are fetched only as far as needed and
   * kept.
   */
  function* alternativesOf(key: string, known: FrequentKey, pool: PoolView): Iterable<number> {
    for (let at = 0; ; at++) {
      if (at === known.alternatives.length) {
        known.alternatives = take(balancer.order(key, pool), Math.max(ALTERNATIVES_MIN, 2 * at));
        if (at === known.alternatives.length) return;
      }
      yield known.alternatives[at] as number;
    }
  }

  function* spread(key: string, known: FrequentKey, pool: PoolView): Iterable<number> {
    const full: number[] = [];
    for (const index of alternativesOf(key, known, pool)) {
      if (isFull(index)) full.push(index);
      else yield index;
    }
    yield* full;
  }

  const { type, usesKey = false, isSettled = false, shares } = balancer;
  return {
    type,
    usesKey,
    isSettled,
    scores: (key, pool) => balancer.scores(key, pool),
    ...(shares ? { shares } : {}),
    *order(key, pool) {
      if (key === '') {
        yield* balancer.order(key, pool);
        return;
      }
      decayCounts();
      const known = keys.add(key);
      const isSpread = isHot(known);
      const first = isSpread ? -1 : (balancer.first?.(key, pool) ?? -1);
      if (first >= 0) {
        // Most requests end here, without creating an order.
        count(first, 1);
        yield first;
        count(first, -1);
      }
      for (const index of isSpread ? spread(key, known, pool) : balancer.order(key, pool)) {
        if (index === first) continue;
        // A caller that advances to the next index has not picked this one.
        count(index, 1);
        yield index;
        count(index, -1);
      }
      keys.remove(key);
    },
  };
}

function take(order: Iterable<number>, count: number): number[] {
  const taken: number[] = [];
  for (const index of order) {
    taken.push(index);
    if (taken.length === count) break;
  }
  return taken;
}
