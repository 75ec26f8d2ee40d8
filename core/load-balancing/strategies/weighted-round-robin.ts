// Smooth weighted round robin, after nginx (commit 52327e0627f4, 2012). At each pick every backend gains its weight
// as credit; the one with the most credit is used and pays the sum of all weights.
//
// A refused backend counts as absent for that pick and for as many more as lie between two of its turns: it neither
// gains nor pays, so the others keep their proportions. (Using the next one in a fixed sequence would give its turns
// to its neighbour. Trying it again at every pick would give it the next turn of every isolate at once when it comes
// back.)
//
// It is smoother than nginx in two ways. Credits start staggered, not all at zero, where equal weights fall into step
// (5,1,1 then has runs of four, here three). And a backend with at most half of the weight is never used twice in a
// row (nginx serves 2,1,1 as a b c a).
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';

/** Weights are converted to millionths, so that credits stay exact however long the balancer runs. */
const UNITS = 1_000_000;

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}

/** The smallest whole numbers in the proportion of the weights; each at least 1. */
function wholeWeights(weights: readonly number[]): number[] {
  const units = weights.map((weight) => Math.max(1, Math.round(weight * UNITS)));
  const divisor = units.reduce(greatestCommonDivisor, 0);
  return units.map((unit) => unit / divisor);
}

/** Larger than any difference of credits, in units of the sum of weights. */
const SKIPPED_PENALTY = 1_000;

/** Picks made while building, times the number of backends: about 0.2 ms. */
const WARM_UP_STEPS = 65_536;

/**
 * Exact proportions over Σw picks (whole weights in lowest terms). O(n) for a pick, like nginx. Score: credit at the
 * next pick in units of the sum of weights, and far lower for backends that are left out; the highest is next.
 */
export const weightedRoundRobin: BalancerFactory = (backends, _parameters, random) => {
  const eligible = eligibleBackends(backends);
  const count = eligible.length;
  const whole = wholeWeights(eligible.map(({ weight }) => weight));
  // Multiplied by n, so that the staggered start consists of whole numbers too.
  const weights = Float64Array.from(whole, (weight) => weight * count);
  const totalWeight = weights.reduce((sum, weight) => sum + weight, 0);
  const credit = new Float64Array(count);
  const heaviestFirst = [...whole.keys()].sort((a, b) => (whole[b] as number) - (whole[a] as number));
  for (const [rank, backend] of heaviestFirst.entries()) credit[backend] = (-rank * totalWeight) / count;
  let last = -1;

  /** One pick among the backends that are not refused, whose weights add up to `total`. */
  const take = (refused: Uint8Array | null, total: number): number => {
    let best = -1;
    for (let i = 0; i < count; i++) {
      if (refused?.[i]) continue;
      const weight = weights[i] as number;
      credit[i] = (credit[i] as number) + weight;
      if (i === last && 2 * weight <= total) continue;
      if (best < 0 || (credit[i] as number) > (credit[best] as number)) best = i;
    }
    credit[best] = (credit[best] as number) - total;
    return best;
  };
  const undoPick = (best: number, refused: Uint8Array | null, total: number): void => {
    credit[best] = (credit[best] as number) + total;
    for (let i = 0; i < count; i++) {
      if (!refused?.[i]) credit[i] = (credit[i] as number) - (weights[i] as number);
    }
  };

  // First one full cycle, which settles the start. Then on to a random position in the cycle, because otherwise every
  // new isolate would begin with the heaviest backend. Both are limited to keep this cheap.
  const cycle = Math.min(totalWeight / Math.max(1, count), Math.ceil(WARM_UP_STEPS / Math.max(1, count)));
  const warmUp = count === 0 ? 0 : cycle + Math.floor(random.next() * cycle);
  for (let i = 0; i < warmUp; i++) last = take(null, totalWeight);

  const weightWithout = (refused: Uint8Array | null): number =>
    refused === null ? totalWeight : weights.reduce((sum, weight, i) => (refused[i] ? sum : sum + weight), 0);

  // For each backend, the number of picks for which it is still left out after it was refused.
  const skipPicks = new Float64Array(count);
  let skippedCount = 0;
  /** The backends that are left out of this pick, or null. */
  const takeSkipped = (): Uint8Array | null => {
    if (skippedCount === 0) return null;
    const out = new Uint8Array(count);
    for (let i = 0; i < count; i++) {
      if (skipPicks[i] === 0) continue;
      skipPicks[i] = (skipPicks[i] as number) - 1;
      if (skipPicks[i] === 0) skippedCount--;
      else out[i] = 1;
    }
    return out;
  };

  return {
    type: 'weighted-round-robin',
    *order(_key, _pool, isLastResort = false) {
      const lastBefore = last;
      const skipPicksBefore = skippedCount === 0 ? null : skipPicks.slice();
      const skippedCountBefore = skippedCount;
      let refused = isLastResort ? null : takeSkipped();
      let total = weightWithout(refused);
      let offered: Uint8Array | null = null;
      for (let left = count; left > 0; left--) {
        if (total <= 0 && refused) {
          // Only backends that were left out remain, so they are used after all.
          refused = offered ? offered.slice() : null;
          total = weightWithout(refused);
        }
        const best = take(refused, total);
        last = best;
        yield (eligible[best] as (typeof eligible)[number]).index;
        // The caller refused this backend, so the pick is made again as if the backend were absent.
        last = lastBefore;
        undoPick(best, refused, total);
        offered ??= new Uint8Array(count);
        offered[best] = 1;
        refused ??= new Uint8Array(count);
        refused[best] = 1;
        total -= weights[best] as number;
        if (skipPicks[best] === 0) skippedCount++;
        skipPicks[best] = Math.round(totalWeight / (weights[best] as number));
      }
      // All were refused, so no backend has had a turn.
      if (skipPicksBefore) skipPicks.set(skipPicksBefore);
      else skipPicks.fill(0);
      skippedCount = skippedCountBefore;
    },
    scores: () =>
      scoresByIndex(
        backends.length,
        eligible,
        (position) =>
          ((credit[position] as number) + (weights[position] as number)) / totalWeight -
          ((skipPicks[position] as number) > 1 ? SKIPPED_PENALTY : 0),
      ),
  };
};
