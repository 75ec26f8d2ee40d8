// Splits a route's traffic between pools by percentage, as for a canary release. A request's key always goes to the
// same pool, chosen by weighted rendezvous hashing (the "race" of key-race.ts). Between two pools, a changed percentage
// moves only the keys that must move. With more pools no stateless rule can do that (three pools of 50 % cannot each
// keep the same half against both others). The race moves at most 2δ/(1 + δ) of the keys where δ would be ideal, which
// is the lowest possible (Bavarian et al. 2016; Moulton and Jiang 2018 for the race). Intervals laid end to end would
// move up to k − 1 times the ideal with k pools.
import type { Random } from '../../random.ts';
import { keyHasher } from '../strategies/key-chance.ts';
import { keyRace } from '../strategies/key-race.ts';

export interface SplitPart {
  readonly pool: string;
  /** Percentage, 0–100. If no pool takes the rest, only the proportions count. */
  readonly weight: number;
}

export interface TrafficSplit {
  /** The name of the key's pool; a random one for the empty key. O(pools). */
  poolFor(key: string): string;
}

/** Different from the strategies' seeds, so that each pool gets an even sample of the keys. */
const SPLIT_SEED = 0x5b117;

/**
 * `rest`: the pool that gets what the parts leave of 100, or undefined. At least one weight must be above 0. The
 * order of the parts does not matter. O(pools).
 */
export function trafficSplit(
  parts: readonly SplitPart[],
  rest: string | undefined,
  hashSeed: number,
  random: Random,
): TrafficSplit {
  const racing = runners(parts, rest);
  const race = keyRace(racing, SPLIT_SEED);
  const hashOf = keyHasher(hashSeed ^ SPLIT_SEED, random);
  return {
    poolFor(key) {
      const winner = racing[race.winner(hashOf(key))];
      if (!winner) throw new Error('Cannot split traffic: no pool has a weight above 0');
      return winner.id;
    },
  };
}

/** The pools that get traffic, in the order of the parts, with `rest` last unless it is one of them. O(pools). */
export function poolsWithWeight(parts: readonly SplitPart[], rest: string | undefined): string[] {
  return weightsOf(parts, rest).map(([pool]) => pool);
}

function weightsOf(parts: readonly SplitPart[], rest: string | undefined): [pool: string, weight: number][] {
  const weights = new Map(parts.map(({ pool, weight }) => [pool, weight]));
  if (rest !== undefined) {
    const given = parts.reduce((sum, { weight }) => sum + weight, 0);
    // 33.3 + 33.3 + 33.4 leaves a rounding error, which is no weight.
    weights.set(rest, (weights.get(rest) ?? 0) + (100 - given > 1e-9 ? 100 - given : 0));
  }
  return [...weights].filter(([, weight]) => weight > 0);
}

function runners(parts: readonly SplitPart[], rest: string | undefined) {
  return weightsOf(parts, rest)
    .map(([id, weight], index) => ({ index, id, weight }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}
