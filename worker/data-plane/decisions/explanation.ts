// The edge's decisions about one request as data. `explain` works them out without acting; decision-record.ts records
// them while they are made.
import { cacheKeyOf } from '../../../core/cache/cache-key.ts';
import type { PassedOver } from '../../../core/config/routing/route-table.ts';
import type { SiteRule } from '../../../core/config/routing/rule-order.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import type { Target } from '../../../core/http/target.ts';
import type { PlannedAttempts } from '../../../core/load-balancing/attempts/planned-attempts.ts';
import type { Candidate, ExplainedTier } from '../../../core/load-balancing/selection/explain-selection.ts';
import type { Edge, EdgeSnapshot } from '../../isolate/edge.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import type { PoolStep } from '../pools/choose-pool.ts';

export interface ExplainedCandidate {
  readonly backend: string;
  /** 1 = the strategy's first choice. Candidates that it leaves out or does not reach come last. */
  readonly order: number;
  readonly score: number | null;
  readonly accepted: boolean;
  readonly reason: string;
}

export interface TierLine {
  readonly priority: number;
  /** From the client, km; null if unknown, or if the pool does not use distance. */
  readonly distanceKm: number | null;
  readonly backends: readonly string[];
  /** Share of healthy backends by weight among those that may take traffic, 0–1. */
  readonly healthyRatio: number;
  /** Share of the traffic, 0–1. */
  readonly load: number;
  /** True if this request begins in this tier. */
  readonly isHome: boolean;
  readonly reason: string;
}

export interface CacheDecision {
  readonly decision: string;
  readonly reason: string;
}

export interface AttemptPlan extends PlannedAttempts {
  /** Backends in the order in which they would be tried if every attempt failed. Missing for live requests. */
  readonly backends?: readonly string[];
}

export interface RuleLine {
  readonly rule: SiteRule;
  readonly passes: boolean;
  readonly reason: string;
}

/** Fields are null or empty if an earlier step ended the request. */
export interface Explained {
  readonly configVersion: number;
  readonly healthEpoch: number;
  readonly route: string | null;
  /** Routes before it, and why they did not take the request. */
  readonly passedOver: readonly PassedOver[];
  /** The rules of the route, in their order, as far as the request came. */
  readonly rules: readonly RuleLine[];
  readonly cacheKey: string | null;
  readonly slot: number | null;
  readonly shard: number | null;
  readonly cache: CacheDecision;
  /** The chosen pool. */
  readonly pool: string | null;
  /** The pools that were considered, in order, and why. */
  readonly poolPath: readonly PoolStep[];
  /** In order of preference; empty if the pool has only one. */
  readonly tiers: readonly TierLine[];
  readonly candidates: readonly ExplainedCandidate[];
  readonly chosen: string | null;
  /** What may follow the first attempt, and when. */
  readonly plan: AttemptPlan | null;
}

/** The state before the first decision. */
export const NOTHING_EXPLAINED: Explained = {
  configVersion: 0,
  healthEpoch: 0,
  route: null,
  passedOver: [],
  rules: [],
  cacheKey: null,
  slot: null,
  shard: null,
  cache: { decision: 'not-asked', reason: 'an earlier step ended the request' },
  pool: null,
  poolPath: [],
  tiers: [],
  candidates: [],
  chosen: null,
  plan: null,
};

/** Where the cache would store the response. */
export function placeOf(
  edge: Edge,
  { shardMap }: EdgeSnapshot,
  target: Target,
  route: Route,
): Pick<Explained, 'cacheKey' | 'slot' | 'shard'> {
  if (!route.cache.enabled) return { cacheKey: null, slot: null, shard: null };
  const cacheKey = cacheKeyOf(target, route.cache.key);
  return { cacheKey, slot: edge.shards.slotOf(cacheKey), shard: edge.shards.shardOf(shardMap, cacheKey) };
}

export function candidateLines(
  pool: Pick<RuntimePool, 'backends'>,
  candidates: readonly Candidate[],
): ExplainedCandidate[] {
  return candidates.map(({ backend, score, accepted, reason }, at) => ({
    backend: pool.backends[backend]?.id ?? String(backend),
    order: at + 1,
    score,
    accepted,
    reason,
  }));
}

export function tierLines(
  pool: Pick<RuntimePool, 'backends' | 'config'>,
  tiers: readonly ExplainedTier[],
): TierLine[] {
  const percent = (ratio: number): string => `${Math.round(100 * ratio)} %`;
  return tiers.map(({ tier: { priority, distanceKm, members }, healthyRatio, load, isHome }) => ({
    priority,
    distanceKm:
      distanceKm === null || distanceKm === Number.POSITIVE_INFINITY ? null : Math.round(distanceKm),
    backends: members.map((index) => pool.backends[index]?.id ?? String(index)),
    healthyRatio,
    load,
    isHome,
    reason: `${percent(healthyRatio)} healthy × ${pool.config.overprovisioning}: takes ${percent(load)} of the traffic`,
  }));
}
