// Types for the optional features ("layers") that backend selection applies on top of a pool's load-balancing strategy:
// priority tiers, bounded load and slow start. A pool without any of them has no layers, which costs nothing.
import type { Random } from '../../random.ts';
import type { Balancer } from '../strategies/balancer.ts';

/** Backends that are tried before others. They have the same priority and, with `preferRegion`, the same distance. */
export interface Tier {
  /** Lower comes first. */
  readonly priority: number;
  /** km from the request. Null if distance does not count, Infinity if it is not known. */
  readonly distanceKm: number | null;
  /** Indexes into the pool's backends. */
  readonly backendIndexes: readonly number[];
  /** Built from all backends of the pool; those of other tiers have weight 0. */
  readonly balancer: Balancer;
}

export interface TierState {
  readonly tier: Tier;
  /** Share of the tier's active backends that is healthy, by weight, 0–1. 0 if there are none. */
  readonly healthyRatio: number;
  /** Share of the pool's traffic, 0–1; all tiers together have 1. */
  readonly load: number;
}

export type KnownTierStates = WeakMap<readonly Tier[], readonly TierState[]>;

export interface SelectionLayers {
  /** In order of preference. At least one, and each backend is in exactly one. */
  readonly tiers: readonly Tier[];
  /**
   * Where selection keeps the states of `tiers`. Its owner replaces it whenever the pool, a health status or an ejection
   * changes. Default: they are computed for each selection.
   */
  readonly knownStates?: KnownTierStates | undefined;
  /** A tier keeps all traffic while its healthy share times this is 1 or more. */
  readonly overprovisioning: number;
  /** Most requests in flight at a backend, relative to the average; 0 = no bound. */
  readonly boundedLoad: number;
  /** By backend index: above 0, and 1 for a backend that takes its full share. Null without slow start. */
  readonly warmthOf: ((backend: number) => number) | null;
  /** The strategy's seed, so that keys cannot be crafted to hit one tier. */
  readonly hashSeed: number;
  /** Used for requests without a key. */
  readonly random: Random;
}
