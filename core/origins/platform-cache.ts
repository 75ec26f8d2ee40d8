// Cloudflare's own cache between a Worker and the sites that it fetches from: how a request tells it not to be used,
// and how a response shows that it was used anyway. By default it stores files by their extension, private ones too
// (cache/concepts/default-cache-behavior), and would return them after a purge here.

/**
 * Set as `cf` in every fetch. "Any negative value instructs Cloudflare not to cache at all. This option applies to
 * GET and HEAD request methods only" (workers/runtime-apis/request); responses to other methods are not cached.
 */
export const UNCACHED = { cacheTtlByStatus: { '100-599': -1 } } as const;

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

/** Tells the operator what happened and what to do. */
export function cacheAdvice(cacheStatus: string, host: string): string {
  return `Cloudflare served ${host} from its own cache (CF-Cache-Status: ${cacheStatus}): add a cache rule "Bypass cache" for that name in its zone`;
}
