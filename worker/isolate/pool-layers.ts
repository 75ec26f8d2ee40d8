// Builds the optional layers around a pool's load balancing strategy: tiers by priority and by the client's region,
// slow start, bounded load and spreading of hot keys. A pool that uses none of them gets null, and pays nothing.
import type { Backend, Pool } from '../../core/config/schema/schema.ts';
import { divideIntoTiers } from '../../core/load-balancing/selection/divide-into-tiers.ts';
import type { SelectionLayers } from '../../core/load-balancing/selection/selection-layers.ts';
import type { Balancer, BalancerBackend } from '../../core/load-balancing/strategies/balancer.ts';
import { spreadHotKeys } from '../../core/load-balancing/strategies/hot-keys.ts';
import type { Random } from '../../core/random.ts';
import { ejectedUntil, healthStatusOf } from './backend-condition.ts';
import { type ClientLocation, clientRegion } from './client-region.ts';
import type { EdgeSnapshot } from './edge-snapshot.ts';
import type { PoolLayers, RuntimePool } from './runtime-pool.ts';

export function poolLayers(config: Pool, ownRegion: string | null, random: Random): PoolLayers | null {
  const { backends, strategy, slowStart, preferRegion } = config;
  const isTiered = preferRegion || backends.some(({ priority }) => priority !== backends[0]?.priority);
  const { maxShare: hotShare } = strategy.hotKeys;
  if (!isTiered && strategy.boundedLoad === 0 && hotShare === 0 && slowStart.windowMs === 0) return null;
  const tierBackends = backends.map(({ id, weight, priority, region }: Backend) => ({
    id,
    weight,
    priority,
    region,
  }));
  const wrap = (balancer: Balancer, backendsOfTier: readonly BalancerBackend[]) =>
    hotShare === 0 ? balancer : spreadHotKeys(balancer, backendsOfTier, hotShare);
  return { tiersFor: divideIntoTiers(tierBackends, strategy, preferRegion, random, wrap), ownRegion, random };
}

export function selectionLayers(
  ctx: { readonly snapshot: EdgeSnapshot } & ClientLocation,
  pool: RuntimePool,
  { tiersFor, ownRegion, random }: PoolLayers,
  nowMs: number,
): SelectionLayers {
  const { strategy, slowStart, overprovisioning, preferRegion } = pool.config;
  return {
    tiers: tiersFor(preferRegion ? (clientRegion(ctx) ?? ownRegion) : null),
    overprovisioning,
    boundedLoad: strategy.boundedLoad,
    warmthOf: slowStart.windowMs === 0 ? null : warmthOf(ctx.snapshot, pool, nowMs),
    hashSeed: strategy.hashSeed,
    random,
  };
}

function warmthOf(snapshot: EdgeSnapshot, pool: RuntimePool, nowMs: number): (index: number) => number {
  const {
    name,
    config: { health },
    backends,
    state: { slowStart, outliers },
  } = pool;
  if (health) {
    const statuses = Object.hasOwn(snapshot.health, name) ? (snapshot.health[name] ?? null) : null;
    slowStart.observeHealth(statuses, (id) => healthStatusOf(snapshot, name, id), health.initial, nowMs);
  }
  return (index) => {
    const id = backends[index]?.id ?? '';
    // A newer health status may have ended the ejection; this call applies it.
    ejectedUntil(snapshot, pool, id, nowMs);
    return slowStart.warmth(id, outliers.ejectionEndedAt(id, nowMs), nowMs);
  };
}
