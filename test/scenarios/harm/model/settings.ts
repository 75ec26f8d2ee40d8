// The settings of a site's configuration, as far as a plain proxy has them too. The defaults are written out here, because
// a reference that took them from the product would excuse a harmful one.
import type { ConfigDocument, PoolDocument, Strategy } from '../../../../core/config/schema/schema.ts';
import { type Arrival, statusAt } from './site.ts';

interface Balancing {
  readonly by: 'turn' | 'chance' | 'load' | 'client' | 'order';
  readonly isWeighted: boolean;
}

export const STRATEGIES: Readonly<Record<Strategy['type'], Balancing>> = {
  'round-robin': { by: 'turn', isWeighted: false },
  'weighted-round-robin': { by: 'turn', isWeighted: true },
  random: { by: 'chance', isWeighted: false },
  'weighted-random': { by: 'chance', isWeighted: true },
  'least-requests': { by: 'load', isWeighted: true },
  'peak-ewma': { by: 'load', isWeighted: true },
  'consistent-hash': { by: 'client', isWeighted: true },
  maglev: { by: 'client', isWeighted: true },
  rendezvous: { by: 'client', isWeighted: true },
  'first-available': { by: 'order', isWeighted: false },
};

export type Settings = ReturnType<typeof settingsOf>;

export function settingsOf({ pools, routes: [route] = [] }: ConfigDocument) {
  const pool = pools?.web as PoolDocument;
  const { backends = [], health, queue, timeouts, circuitBreaker: breaker } = pool;
  const { by, isWeighted } = STRATEGIES[pool.strategy?.type ?? 'round-robin'];
  const primaries = backends.filter(({ priority }) => !priority);
  const weights = primaries.map(({ weight = 1 }, i) =>
    isWeighted ? weight : Number(by !== 'order' || i === 0),
  );
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const removed = new RegExp(`^(${route?.request?.removeCookies?.join('|').replaceAll('*', '.*') ?? ''})$`);
  return {
    balancesBy: by,
    /** The part of the traffic that each primary is meant to get. */
    shares: new Map(primaries.map(({ id }, i) => [`${id}`, (weights[i] ?? 0) / total])),
    isSticky: pool.affinity?.type === 'cookie',
    mayEject: pool.outlier?.maxEjectedRatio !== 0,
    /** For each backend and isolate. */
    maxInFlight: backends[0]?.maxInFlight || Infinity,
    queue: { max: queue?.max ?? 0, timeoutMs: queue?.timeoutMs ?? 1_000 },
    timeouts: { attemptMs: timeouts?.attemptMs ?? 60_000, totalMs: timeouts?.totalMs ?? 120_000 },
    health: health && {
      path: `${health.path}`,
      intervalMs: health.intervalMs ?? 10_000,
      timeoutMs: health.timeoutMs ?? 2_000,
      rise: health.rise ?? 2,
      fall: health.fall,
    },
    breaker: breaker?.enabled && {
      failuresMin: (breaker.minRequests ?? 20) * (breaker.failureRatio ?? 0.5),
      windowMs: breaker.windowMs ?? 10_000,
    },
    /** Like Varnish, a plain proxy passes a request that still has cookies. */
    isCacheable: ({ resource, cookies, atMs }: Arrival): boolean =>
      route?.cache?.enabled === true &&
      resource.ttlSeconds !== undefined &&
      statusAt(resource, atMs) === 200 &&
      cookies.every((name) => removed.test(name)),
  };
}
