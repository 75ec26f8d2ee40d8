// Chooses the pool for a request: the route's own, or one of its traffic split. Pool failover: if that pool has no
// healthy backend, the chain of fallback pools is followed to the first that has one. If none has, the request stays in
// the first pool, whose panic mode may use an unhealthy backend. It also stays while a backend restarts.

import type { Route } from '../../../core/config/schema/schema.ts';
import { cookieValue } from '../../../core/http/named-values.ts';
import { hasHealthyChoice, selectPinned } from '../../../core/load-balancing/selection/select-backend.ts';
import { type TrafficSplit, trafficSplit } from '../../../core/load-balancing/selection/traffic-split.ts';
import { strategyKey } from '../../../core/load-balancing/strategies/strategy-key.ts';
import type { Random } from '../../../core/random.ts';
import type { AffinitySigner } from '../../isolate/affinity-signer.ts';
import { isRestarting } from '../../isolate/backend-condition.ts';
import type { PoolSource } from '../../isolate/pool-registry.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { type SelectionContext, selectionInput } from './choose-backend.ts';
import { type ClientAffinity, clientAffinity } from './client-affinity.ts';

export interface PoolChoice {
  readonly pool: RuntimePool;
  /** The first pool of the path. It differs from `pool` if that is a fallback. */
  readonly first: RuntimePool;
  /** The pools that were considered, in order, and why. `pool` is the last, or the first. */
  readonly path: readonly PoolStep[];
  /** The client's affinity in `pool`; null if it must not change. */
  readonly affinity: ClientAffinity | null;
}

/** The path from a pool to its fallback. */
export interface FallbackRoute extends Pick<PoolChoice, 'pool' | 'first'> {
  /** From `first` to `pool`. */
  readonly path: readonly Pick<PoolStep, 'pool'>[];
}

export interface PoolStep {
  readonly pool: string;
  readonly reason: 'route' | 'split' | 'fallback';
}

/** The parts of an edge that are used. */
interface Pools {
  readonly pools: PoolSource;
  readonly random: Random;
  readonly affinitySigner: AffinitySigner | null;
}

/** O(pools of the split) + O(backends) for each pool that has a fallback. */
export async function choosePool(
  edge: Pools,
  ctx: SelectionContext,
  route: Route,
  nowMs: number,
): Promise<PoolChoice> {
  const splitPool = ctx.splitPool === undefined ? splitPoolOf(edge, ctx, route) : ctx.splitPool;
  const first = poolNamed(edge, ctx, splitPool ?? route.pool ?? '');
  const affinity = await clientAffinity(edge.affinitySigner, first, ctx.received, nowMs);
  const path: PoolStep[] = [{ pool: first.name, reason: route.split ? 'split' : 'route' }];
  const firstChoice = { pool: first, first, path, affinity };
  let next = first.config.fallbackPool;
  if (next === undefined || hasHealthyBackend(ctx, affinity, first, nowMs)) return firstChoice;
  if (isRestarting(ctx.snapshot, first, nowMs)) return firstChoice;
  while (next !== undefined) {
    const pool = poolNamed(edge, ctx, next);
    path.push({ pool: next, reason: 'fallback' });
    if (hasHealthyBackend(ctx, null, pool, nowMs)) {
      // A client that is to return to the first pool keeps the cookie that leads back.
      const returns = affinity?.held && first.config.affinity.onUnavailable === 'temporary';
      return {
        pool,
        first,
        path,
        affinity: returns ? null : await clientAffinity(edge.affinitySigner, pool, ctx.received, nowMs),
      };
    }
    next = pool.config.fallbackPool;
  }
  return firstChoice;
}

/**
 * After a failure in `pool`: the next pool of its chain that can take the request. null if `pool` has another healthy
 * backend that was not `tried`, if the client may use only one backend, or if no fallback is healthy.
 */
export function fallbackAfter(
  edge: Pick<Pools, 'pools'>,
  ctx: SelectionContext,
  pool: RuntimePool,
  tried: readonly number[],
  nowMs: number,
): FallbackRoute | null {
  let next = pool.config.fallbackPool;
  if (next === undefined || hasHealthyBackend(ctx, ctx.affinity, pool, nowMs, tried)) return null;
  const path = [{ pool: pool.name }];
  while (next !== undefined) {
    const other = poolNamed(edge, ctx, next);
    path.push({ pool: next });
    if (hasHealthyBackend(ctx, null, other, nowMs)) return { pool: other, first: pool, path };
    next = other.config.fallbackPool;
  }
  return null;
}

/**
 * The fallback pool that `choosePool` would take now because the pool `name` is down. It opens no affinity cookie,
 * which would take an `await`: a client whose cookie may keep it in the pool counts as staying. O(1) without a
 * fallback.
 */
export function fallbackInUse(
  edge: Pick<Pools, 'pools'>,
  ctx: SelectionContext,
  name: string,
  nowMs: number,
): string | null {
  if (ctx.snapshot.config.pools[name]?.fallbackPool === undefined) return null;
  const pool = poolNamed(edge, ctx, name);
  const { affinity, backends } = pool.config;
  const mayStay = affinity.onUnavailable === 'none' || backends.some(({ state }) => state === 'draining');
  if (affinity.type === 'cookie' && mayStay && cookieValue(ctx.received, affinity.name) !== '') return null;
  // A pool that is only full is not down, and waiting for a fetch that it is working on takes none of its capacity.
  const { availabilityOf } = selectionInput(ctx, pool, [], nowMs);
  const isUp = (index: number) =>
    availabilityOf(index).isUsable && availabilityOf(index).limit !== 'circuit-open';
  if (backends.some((_, index) => isUp(index)) || isRestarting(ctx.snapshot, pool, nowMs)) return null;
  return fallbackAfter(edge, ctx, pool, [], nowMs)?.pool.name ?? null;
}

function poolNamed(edge: Pick<Pools, 'pools'>, { snapshot }: SelectionContext, name: string): RuntimePool {
  const pool = edge.pools.get(snapshot, name);
  if (!pool) throw new Error(`Cannot find pool "${name}": version ${snapshot.version} lacks it`);
  return pool;
}

/** True if the pool has a healthy backend for the request, without a last resort. */
function hasHealthyBackend(
  ctx: SelectionContext,
  affinity: SelectionContext['affinity'],
  pool: RuntimePool,
  nowMs: number,
  tried: readonly number[] = [],
): boolean {
  const input = selectionInput(ctx, pool, tried, nowMs, affinity);
  return selectPinned(input) !== null || hasHealthyChoice(input);
}

const splits = new WeakMap<Route, TrafficSplit>();

/** The pool that the route's split gives the client, by key or by chance; null if the route has no split. */
export function splitPoolOf(
  { random }: Pick<Pools, 'random'>,
  ctx: SelectionContext,
  route: Route,
): string | null {
  const strategy = route.split && splitStrategy(ctx, route.split);
  if (!route.split || !strategy) return null;
  let split = splits.get(route);
  if (!split) {
    split = trafficSplit(route.split, route.pool, strategy.hashSeed, random);
    splits.set(route, split);
  }
  return split.poolFor(strategyKey(ctx, strategy.key));
}

function splitStrategy({ snapshot }: SelectionContext, [first]: NonNullable<Route['split']>) {
  return first && snapshot.config.pools[first.pool]?.strategy;
}
