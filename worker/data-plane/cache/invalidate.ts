// Purges the cached responses that an unsafe request (such as POST, PUT or DELETE) has changed at the origin (RFC 9111
// §4.4, RFC 9875 §3). The request's own route need not cache: forms and admin pages usually have a route that does not.
import { urlsToInvalidate } from '../../../core/cache/purging/invalidation.ts';
import { groupTagsToInvalidate } from '../../../core/cache/purging/response-tags.ts';
import { routeTableOf } from '../../../core/config/routing/route-table.ts';
import { parseTarget } from '../../../core/http/url/target.ts';
import type { OriginResult } from '../attempts/make-attempt.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { CacheResult } from './cache-result.ts';
import { planPostFill } from './fill.ts';
import { keysOfUrl } from './keys-of-url.ts';
import { type Invalidation, purgeKeys } from './purge-keys.ts';

/** Returns at once if there is nothing to invalidate. */
export function invalidate(
  ctx: RequestContext,
  cached: CacheResult,
  origin: OriginResult,
): Invalidation | Promise<Invalidation> {
  const { request, target, forwarded, route, snapshot } = ctx;
  const { response } = origin;
  const exchange = { method: request.method, target, status: response.status, fields: response.fields };
  const urls = urlsToInvalidate(exchange);
  if (urls.length === 0) return 'nothing-to-do';
  // The origin has changed the URL that was forwarded to it, and another route may cache that.
  if (forwarded !== target) urls.push(forwarded.canonicalUrl);
  const keys = new Set(urls.flatMap((url) => cachedKeysOf(ctx, url)));
  const groups = route.cache.cacheGroups ? groupTagsToInvalidate(exchange) : [];
  const tags = groups.length > 0 && snapshot.config.routes.some(({ cache }) => cache.enabled) ? groups : [];
  if (keys.size === 0 && tags.length === 0) return 'nothing-to-do';
  return purgeKeys(ctx, keys, tags, planPostFill(ctx, cached, origin));
}

/** Returns no keys if no route caches the URL, which spares the shards a purge of something that none stores. */
function cachedKeysOf({ route, snapshot, requestedTarget }: RequestContext, url: string): readonly string[] {
  const target = parseTarget(url);
  if (target.type !== 'target') return [];
  // Other clients may read the URL through a route that this one does not take.
  const isCached =
    route.cache.enabled ||
    routeTableOf(snapshot.config)
      .candidates(target, 'GET', requestedTarget)
      .some(({ cache }) => cache.enabled);
  return isCached ? keysOfUrl(snapshot.config, target) : [];
}
