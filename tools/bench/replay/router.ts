// Finds where a configuration sends a logged request while all backends are healthy and idle: the route, the pool
// after a traffic split, and the backend. It uses the product's own code.

import { hasPool, planRewrite } from '../../../core/config/routing/rewrite-plan.ts';
import { compileRoutes, type RouteTable } from '../../../core/config/routing/route-table.ts';
import type { Config, Pool, Route } from '../../../core/config/schema/schema.ts';
import { type Availability, availability } from '../../../core/load-balancing/backend/availability.ts';
import { NEW_RECORD } from '../../../core/load-balancing/backend/record.ts';
import { divideIntoTiers } from '../../../core/load-balancing/selection/divide-into-tiers.ts';
import { selectBackend } from '../../../core/load-balancing/selection/select-backend.ts';
import type { Tier } from '../../../core/load-balancing/selection/selection-layers.ts';
import { type TrafficSplit, trafficSplit } from '../../../core/load-balancing/selection/traffic-split.ts';
import type { Balancer } from '../../../core/load-balancing/strategies/balancer.ts';
import { spreadHotKeys } from '../../../core/load-balancing/strategies/hot-keys.ts';
import { strategyKey } from '../../../core/load-balancing/strategies/strategy-key.ts';
import { type Random, seededRandom } from '../../../core/random.ts';
import type { LoggedRequest } from './access-log.ts';

export interface Destination {
  /** The request as the cache and the pool see it, after any rewrite. */
  readonly request: LoggedRequest;
  readonly route: Route;
  readonly pool: string;
  /** The key for the pool's strategy; an empty text if the request has none. */
  readonly key: string;
  /** The backend's id; null if no backend takes traffic. */
  readonly backend: string | null;
  /** The backend without the spreading of hot keys, which depends on earlier requests. */
  readonly home: string | null;
  /** Whether the same request always goes to the same backend, because only the key or the configuration decides. */
  readonly isPinned: boolean;
}

export interface Router {
  readonly config: Config;
  /** Null if no route matches; 'static' if the route responds without a pool. */
  route(request: LoggedRequest): Destination | 'static' | null;
}

const IDLE = { inFlight: () => 0 };

interface ReplayedPool {
  readonly config: Pool;
  readonly balancer: Balancer;
  select(key: string): string | null;
  home(key: string): string | null;
}

function replayedPool(config: Pool, random: Random): ReplayedPool {
  const { backends, strategy, overprovisioning } = config;
  const { type, maxShare, hashSeed, boundedLoad } = strategy;
  const tierBackends = backends.map(({ id, weight, priority, region }) => ({ id, weight, priority, region }));
  const parameters = { type, maxShare, hashSeed };
  const plain = divideIntoTiers(tierBackends, parameters, false, random)(null);
  const hotShare = strategy.hotKeys.maxShare;
  const spread =
    hotShare === 0
      ? plain
      : divideIntoTiers(tierBackends, parameters, false, random, (inner, innerBackends) =>
          spreadHotKeys(inner, innerBackends, hotShare),
        )(null);
  const balancer = plain[0]?.balancer;
  if (!balancer) throw new Error('Cannot replay a pool without tiers');
  const availabilities = backends.map((config) => availability(NEW_RECORD, { config }, 0));
  const selecting = (tiers: readonly Tier[]) => (key: string) => {
    const layers = { tiers, overprovisioning, boundedLoad, warmthOf: null, hashSeed, random };
    const selection = selectBackend({
      balancer,
      backends,
      key,
      pool: IDLE,
      availabilityOf: (index) => availabilities[index] as Availability,
      layers: tiers.length > 1 || hotShare > 0 ? layers : null,
      tried: [],
    });
    return selection.type === 'backend' ? (backends[selection.backend]?.id ?? null) : null;
  };
  return { config, balancer, select: selecting(spread), home: selecting(plain) };
}

export function createRouter(config: Config, seed: number): Router {
  const random = seededRandom(seed);
  const table: RouteTable = compileRoutes(config.routes);
  const pools = new Map(
    Object.entries(config.pools).map(([name, pool]) => [name, replayedPool(pool, random)]),
  );
  const splits = new Map<Route, TrafficSplit>();
  const poolNamed = (name: string | undefined): ReplayedPool => {
    const pool = name === undefined ? undefined : pools.get(name);
    if (!pool) throw new Error(`Cannot replay: there is no pool "${name}"`);
    return pool;
  };

  const poolFor = (route: Route, request: LoggedRequest): string => {
    if (!route.split?.[0]) return route.pool ?? '';
    const { strategy } = poolNamed(route.split[0].pool).config;
    let split = splits.get(route);
    if (!split) {
      split = trafficSplit(route.split, route.pool, strategy.hashSeed, random);
      splits.set(route, split);
    }
    return split.poolFor(keyOf(request, strategy.key));
  };

  return {
    config,
    route(logged) {
      const { target, method, fields, clientIp } = logged;
      const requester = { received: fields, peer: { clientIp } };
      const first = table.route(target, method, requester);
      // A log does not say what an origin would answer, so only unconditional rewrites are followed.
      const plan =
        first && planRewrite(table, first, { requested: target, method, requester, isRepeatable: false });
      const routed = plan ? plan.candidates[0]?.routed : first;
      const request = plan && routed ? { ...logged, target: routed.target } : logged;
      const route = routed?.route;
      if (route?.respond) return 'static';
      if (!route || !hasPool(route)) return null;
      const name = poolFor(route, request);
      const pool = poolNamed(name);
      const key = keyOf(request, pool.config.strategy.key);
      const isPinned = pool.balancer.isSettled === true || (pool.balancer.usesKey === true && key !== '');
      const backend = pool.select(key);
      return {
        request,
        route,
        pool: name,
        key,
        backend,
        home: isPinned ? pool.home(key) : backend,
        isPinned,
      };
    },
  };
}

function keyOf({ target, fields, clientIp }: LoggedRequest, parts: readonly string[]): string {
  return strategyKey({ target, received: fields, clientIp }, parts);
}
