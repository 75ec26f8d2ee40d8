// Previews a change to a pool's configuration, for dry runs: each backend's share of the traffic if all are healthy,
// and how many hash keys would move to another backend.

import { isInRotation } from '../../in-rotation.ts';
import { seededRandom } from '../../random.ts';
import type { Balancer, PoolView } from '../strategies/balancer.ts';
import { createBalancer } from '../strategies/create-balancer.ts';
import type { SelectableBackend } from './skip-reasons.ts';

/** The part of a pool's configuration that decides where keys go. */
export interface PreviewedPool {
  readonly backends: readonly (SelectableBackend & {
    /** Lower comes first; default 0. */
    readonly priority?: number;
  })[];
  readonly strategy: {
    readonly type: string;
    /** Sources of a request's key. */
    readonly key: readonly string[];
    readonly maxShare: number;
    readonly hashSeed: number;
  };
}

export interface PoolSharesPreview {
  /** 0–1: keys that would move to another backend. */
  readonly keysMovedRatio: number;
  /**
   * The largest ratio of a backend's share to the share that its weight implies; 1 = exactly so. Null if no backend
   * takes traffic.
   */
  readonly maxShareBefore: number | null;
  readonly maxShareAfter: number | null;
}

/** A moved ratio r is accurate to ± 2·√(r(1 − r)/SAMPLE_KEYS), about 0.3 % in most cases; 0 and 1 are exact. */
const SAMPLE_KEYS = 32_768;

const IDLE: PoolView = { inFlight: () => 0 };
/** Strategies that ignore weights other than 0. */
const UNWEIGHTED = ['round-robin', 'random'];

/** The backends that take new keys if all are healthy: the first tier, wherever requests come from. */
function firstTierBackends({ backends }: PreviewedPool): PreviewedPool['backends'] {
  const active = backends.filter(isInRotation);
  const first = active.reduce(
    (least, { priority = 0 }) => Math.min(least, priority),
    Number.POSITIVE_INFINITY,
  );
  return active.filter(({ priority = 0 }) => priority === first);
}

/**
 * Keys of a draining or disabled backend go where they would go without it, so the balancer is built from the others.
 */
function balancerOf(pool: PreviewedPool): Balancer {
  return createBalancer(pool.strategy, firstTierBackends(pool), seededRandom(0));
}

/** True if a request's backend is fixed, by its key or because all go to the same one. */
function isPinned({ usesKey, isSettled }: Balancer): boolean {
  return usesKey === true || isSettled === true;
}

/**
 * Share of the new keys by backend id (of the requests, for strategies without keys). Only backends that take some;
 * together 1. Costs as much as building the balancer.
 */
export function sharesOf(pool: PreviewedPool): Map<string, number> {
  const exact = balancerOf(pool).shares?.();
  return exact
    ? new Map(firstTierBackends(pool).map(({ id }, i) => [id, exact[i] ?? 0]))
    : fairSharesOf(pool);
}

/** The shares by weight, or equal ones if the strategy ignores weights. */
function fairSharesOf(pool: PreviewedPool): Map<string, number> {
  const active = firstTierBackends(pool);
  const weights = active.map(({ weight }) => (UNWEIGHTED.includes(pool.strategy.type) ? 1 : weight));
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  return new Map(active.map(({ id }, i) => [id, (weights[i] ?? 0) / total]));
}

function maxShareOf(pool: PreviewedPool): number | null {
  const fair = fairSharesOf(pool);
  const ratios = [...sharesOf(pool)].map(([id, share]) => share / (fair.get(id) ?? share));
  return ratios.length === 0 ? null : Math.max(...ratios);
}

/**
 * Share of the keys that a change moves to another backend. Measured with a fixed sample if both strategies pin the
 * same kind of key; 0 if neither pins keys; otherwise the chance that two independent choices differ. A pool that
 * gets its first backends moves nothing, one that loses all its backends moves everything.
 */
export function keysMovedRatio(before: PreviewedPool, after: PreviewedPool): number {
  const balancerBefore = balancerOf(before);
  const balancerAfter = balancerOf(after);
  const bothPin = isPinned(balancerBefore) && isPinned(balancerAfter);
  if (!isPinned(balancerBefore) && !isPinned(balancerAfter)) return 0;
  const sharesBefore = sharesOf(before);
  if (sharesBefore.size === 0) return 0;

  const sameKeys = before.strategy.key.join() === after.strategy.key.join();
  if (!(bothPin && sameKeys)) {
    const sharesAfter = sharesOf(after);
    let staying = 0;
    for (const [id, share] of sharesBefore) staying += share * (sharesAfter.get(id) ?? 0);
    return 1 - staying;
  }

  const idsBefore = firstTierBackends(before).map(({ id }) => id);
  const idsAfter = firstTierBackends(after).map(({ id }) => id);
  let moved = 0;
  for (let i = 0; i < SAMPLE_KEYS; i++) {
    const key = `sample ${i}`;
    const from = idsBefore[balancerBefore.first?.(key, IDLE) ?? -1];
    const to = idsAfter[balancerAfter.first?.(key, IDLE) ?? -1];
    if (from !== to) moved++;
  }
  return moved / SAMPLE_KEYS;
}

/** The result of a dry run for one pool. Null = the pool does not exist before, or after. */
export function previewPool(before: PreviewedPool | null, after: PreviewedPool | null): PoolSharesPreview {
  const maxShareBefore = before && maxShareOf(before);
  const maxShareAfter = after && maxShareOf(after);
  const gone = after ?? (before && { ...before, backends: [] });
  return {
    keysMovedRatio: before && gone ? keysMovedRatio(before, gone) : 0,
    maxShareBefore,
    maxShareAfter,
  };
}
