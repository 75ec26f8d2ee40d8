// Divides a pool's backends into tiers, the groups that selection tries in order: by priority and, with `preferRegion`,
// by distance from the request. Each tier has its own balancer. Tiers with the same backends, for requests from
// different regions, share one.
import type { Random } from '../../random.ts';
import type { Balancer, BalancerBackend, BalancerParameters } from '../strategies/balancer.ts';
import { createBalancer } from '../strategies/create-balancer.ts';
import { keepTablesOf } from '../strategies/hash-tables.ts';
import { regionDistanceKm } from './region-distance.ts';
import type { Tier } from './selection-layers.ts';

export interface TieredBackend extends BalancerBackend {
  /** Lower comes first. */
  readonly priority: number;
  readonly region?: string | undefined;
}

/**
 * The tiers for requests from `region`. Null = not known; then distance does not count. O(1) after the first call.
 */
export type TiersFor = (region: string | null) => readonly Tier[];

/** Requests name few locations: regions, continents, and the names that users give their edges. */
const REMEMBERED_MAX = 64;

/** A balancer is built when the first request needs it. A pool without backends has one empty tier. */
export function divideIntoTiers(
  backends: readonly TieredBackend[],
  parameters: BalancerParameters,
  preferRegion: boolean,
  random: Random,
  /** Applied to each tier's balancer; by default nothing. */
  wrap: (balancer: Balancer, backends: readonly BalancerBackend[]) => Balancer = (balancer) => balancer,
): TiersFor {
  const balancers = new Map<string, Balancer>();
  const known = new Map<string | null, readonly Tier[]>();

  const balancerOf = (backendIndexes: readonly number[]): Balancer => {
    const name = backendIndexes.join();
    let balancer = balancers.get(name);
    if (!balancer) {
      const inTier = new Set(backendIndexes);
      const weighted = backends.map(({ id, weight }, index) => ({
        id,
        weight: inTier.has(index) ? weight : 0,
      }));
      balancer = wrap(createBalancer(parameters, weighted, random), weighted);
      balancers.set(name, balancer);
    }
    return balancer;
  };
  const divide = (region: string | null): Tier[] => {
    const distanceOf = ({ region: own }: TieredBackend): number | null => {
      if (region === null) return null;
      return own === undefined ? Number.POSITIVE_INFINITY : regionDistanceKm(region, own);
    };
    const groups = new Map<
      string,
      { priority: number; distanceKm: number | null; backendIndexes: number[] }
    >();
    for (const [index, backend] of backends.entries()) {
      const { priority } = backend;
      const distanceKm = distanceOf(backend);
      const name = `${priority} ${distanceKm}`;
      const group = groups.get(name) ?? { priority, distanceKm, backendIndexes: [] };
      group.backendIndexes.push(index);
      groups.set(name, group);
    }
    if (groups.size === 0) groups.set('', { priority: 0, distanceKm: null, backendIndexes: [] });
    return [...groups.values()]
      .sort((a, b) => a.priority - b.priority || compareDistances(a.distanceKm, b.distanceKm))
      .map((group) => ({ ...group, balancer: balancerOf(group.backendIndexes) }));
  };

  return (from) => {
    const region = preferRegion ? from : null;
    let tiers = known.get(region);
    if (!tiers) {
      tiers = divide(region);
      if (known.size < REMEMBERED_MAX) known.set(region, tiers);
    }
    return tiers;
  };
}

/** Deletes the hash tables that no tier of these backends would use, unless two regions are equally far away. */
export function keepTablesOfTiers(
  backends: readonly TieredBackend[],
  parameters: BalancerParameters,
  preferRegion: boolean,
): void {
  const groups = new Map<string, TieredBackend[]>();
  for (const backend of backends) {
    const { priority, region = '' } = backend;
    for (const name of preferRegion ? [`${priority}`, `${priority} ${region}`] : [`${priority}`]) {
      const group = groups.get(name) ?? [];
      group.push(backend);
      groups.set(name, group);
    }
  }
  keepTablesOf(parameters, groups.values());
}

function compareDistances(one: number | null, other: number | null): number {
  if (one === other || one === null || other === null) return 0;
  return one - other;
}
