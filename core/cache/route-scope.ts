// Keeps the cached responses of different routes and backend pools apart. The route and the pool that fetched a
// response are both parts of its cache key, so a request that takes another route, or would be sent to another pool,
// never finds it.
import type { SelectingFields } from '../http/caching/vary.ts';
import { fallbackOf } from './fallback.ts';

export const ROUTE_PART = 'route:';
/** The name is stored. It comes from releases that had this part only on routes with a `split`. */
export const POOL_PART = 'split:';
/** Lists the headers that name a user behind `forwardAuth` and that the key does not contain (request-credentials.ts). */
export const IDENTITY_PART = 'identity:';

export interface RouteScope {
  readonly route: string;
  /** The route's own pool, or the one that its `split` gives the client. Never a fallback pool. */
  readonly pool: string;
}

interface ScopedRoute {
  readonly id: string;
  readonly pool?: string | undefined;
  readonly cache: { readonly purgeAllow?: readonly string[] | undefined };
}

/**
 * `splitPool` is null on a route without a split. With `purgeAllow` the route has another name, so that it serves only
 * responses that carry its marks (purging/purge-marks.ts).
 */
export function scopeOfRoute({ id, pool = '', cache }: ScopedRoute, splitPool: string | null): RouteScope {
  return { route: cache.purgeAllow === undefined ? id : `${id} marked`, pool: splitPool ?? pool };
}

/** True for the parts that are the same for all requests to one pool of a route, or for all its signed-in users. */
export function isScopePart([name]: SelectingFields[number]): boolean {
  return name === ROUTE_PART || name === POOL_PART || name === IDENTITY_PART;
}

interface Keyed {
  readonly keyParts: SelectingFields;
}

/** True if both have the same route, pool and fallback pool. */
export function haveSameSource(a: Keyed, b: Keyed): boolean {
  return (
    fallbackOf(a) === fallbackOf(b) &&
    partValue(a, ROUTE_PART) === partValue(b, ROUTE_PART) &&
    partValue(a, POOL_PART) === partValue(b, POOL_PART)
  );
}

function partValue({ keyParts }: Keyed, wanted: string): string | null | undefined {
  return keyParts.find(([name]) => name === wanted)?.[1];
}
