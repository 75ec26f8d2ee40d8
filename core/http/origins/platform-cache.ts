// Cloudflare's own cache between a Worker and the sites that it fetches from: how a request bypasses it, and how a
// response shows that it was used anyway. By default it stores files by their extension, private ones too
// (cache/concepts/default-cache-behavior), and would return them after a purge here. A Worker behind a binding can have
// a cache of its own, which no request can bypass (workers/cache/configuration and limitations).
import { directiveSeconds, hasDirective, parseCacheControl } from '../caching/cache-control.ts';
import { type Fields, fieldValue } from '../fields.ts';

/**
 * Set as `cf` in every fetch. "Any negative value instructs Cloudflare not to cache at all. This option applies to
 * GET and HEAD request methods only" (workers/runtime-apis/request); responses to other methods are not cached.
 */
export const UNCACHED = { cacheTtlByStatus: { '100-599': -1 } } as const;

/**
 * Set in every fetch that passes the zone. A TTL applies only to the response. For a file with a known extension, the
 * cache would still change the request: it drops ranges and conditions, and turns a HEAD into a GET
 * (cache/reference/range-requests, cache/concepts/cache-behavior). The runtime turns `cache: 'no-store'` into this level
 * (workerd, api/http.c++), but also adds `Cache-Control: no-cache`, to which Express and other origins never respond with 304.
 */
export const BYPASSED = { ...UNCACHED, cacheLevel: 'bypass' } as const;

/**
 * Values of CF-Cache-Status (cache/concepts/cache-responses). With EXPIRED, MISS, BYPASS or DYNAMIC the response came
 * from the origin.
 */
const FROM_CACHE: ReadonlySet<string> = new Set(['HIT', 'STALE', 'UPDATING', 'REVALIDATED']);

/**
 * `cacheStatus`: the CF-Cache-Status of the response. It can come from the cache, since another zone "fully controls
 * how its own content is cached".
 */
export function isFromPlatformCache(cacheStatus: string | undefined): cacheStatus is string {
  return cacheStatus !== undefined && FROM_CACHE.has(cacheStatus);
}

/**
 * The CF-Cache-Status of a response that Cloudflare's cache has sent in place of the backend, otherwise null. A self-hosted
 * edge reaches no such cache except through a binding. Its backends only relay the header, as from their own storage.
 */
export function platformCacheStatus(
  fields: Fields,
  path: { readonly isSelfHosted: boolean; readonly hasBinding: boolean },
): string | null {
  if (path.isSelfHosted && !path.hasBinding) return null;
  const cacheStatus = fieldValue(fields, 'cf-cache-status');
  return isFromPlatformCache(cacheStatus) ? cacheStatus : null;
}

/** Returns a message that explains to the operator what happened and what to do. */
export function cacheAdvice(cacheStatus: string, host: string): string {
  return `Cloudflare served ${host} from its own cache (CF-Cache-Status: ${cacheStatus}): add a cache rule "Bypass cache" for that name in its zone`;
}

/**
 * True if a bound Worker's response looks like a static asset. Those report HIT too, but always belong to the current
 * deployment, and have an ETag and no Age (workers/static-assets/headers).
 */
export function mayBeStaticAsset(fields: Fields): boolean {
  const has = (name: string) => fieldValue(fields, name) !== undefined;
  return fieldValue(fields, 'cf-cache-status') === 'HIT' && has('etag') && !has('age');
}

/**
 * The CF-Cache-Status of a bound Worker's response if a cache may have served it, otherwise null. An asset is certain only
 * with its default Cache-Control, which allows no cache a hit.
 */
export function boundCacheStatus(fields: Fields): string | null {
  const cacheStatus = fieldValue(fields, 'cf-cache-status');
  if (!isFromPlatformCache(cacheStatus)) return null;
  if (!mayBeStaticAsset(fields)) return cacheStatus;
  const control = parseCacheControl(fields);
  const isNeverFresh =
    directiveSeconds(control, 'max-age') === 0 &&
    hasDirective(control, 'must-revalidate') &&
    !hasDirective(control, 's-maxage') &&
    fieldValue(fields, 'cdn-cache-control') === undefined;
  return isNeverFresh ? null : cacheStatus;
}

/** Like `cacheAdvice`, for a backend with a binding. */
export function boundCacheAdvice(cacheStatus: string, binding: string): string {
  return `binding ${binding} responded from a cache (CF-Cache-Status: ${cacheStatus}): set cache.enabled = false for that Worker, or have it send "Cloudflare-CDN-Cache-Control: no-store"`;
}
