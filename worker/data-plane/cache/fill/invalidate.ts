// Purges the cached responses that an unsafe request (such as POST, PUT or DELETE) has changed at the origin (RFC 9111
// §4.4, RFC 9875 §3). The request's own route need not cache: forms and admin pages usually have a route that does not.

import { urlsToInvalidate } from '../../../../core/cache/purging/invalidation.ts';
import { groupTagsToInvalidate } from '../../../../core/cache/purging/response-tags.ts';
import { rewrittenUrls } from '../../../../core/config/routing/rewritten-urls.ts';
import { routeTableOf } from '../../../../core/config/routing/route-table.ts';
import { separatesSession } from '../../../../core/config/unknown-session.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';
import { onDrain } from '../../../../runtime/drain.ts';
import { within } from '../../../../runtime/waiting.ts';
import type { RuntimePool } from '../../../isolate/runtime-pool.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { type Invalidation, purgeKeys } from '../shard/purge-keys.ts';
import { keysOfUrl } from './keys-of-url.ts';

/** Returns at once if there is nothing to invalidate. */
export function invalidate(
  ctx: RequestContext,
  origin: { readonly response: Pick<OriginResult['response'], 'status' | 'fields'> },
): Invalidation | Promise<Invalidation> {
  const { request, target, forwarded, route, snapshot } = ctx;
  const { response } = origin;
  const exchange = { method: request.method, target, status: response.status, fields: response.fields };
  const urls = urlsToInvalidate(exchange, () => separatesSession(snapshot.config, route, response.fields));
  if (urls.length === 0) return 'nothing-to-do';
  // The origin has changed the URL that was forwarded to it, and another route may cache that.
  if (forwarded !== target) urls.push(forwarded.canonicalUrl);
  const keys = new Set(withRewrites(ctx, urls).flatMap((named) => cachedKeysOf(ctx, named)));
  const groups = route.cache.cacheGroups ? groupTagsToInvalidate(exchange) : [];
  const tags = groups.length > 0 && snapshot.config.routes.some(({ cache }) => cache.enabled) ? groups : [];
  if (keys.size === 0 && tags.length === 0) return 'nothing-to-do';
  return purgeKeys(ctx, keys, tags);
}

/**
 * A backend may carry out a write that was cancelled because its client has left, and may do so later. So its URL is
 * purged now, and again after as long as an attempt may take, or before the process ends.
 */
export async function invalidateIfCancelled(ctx: RequestContext, { config }: RuntimePool): Promise<void> {
  const { client, attempts } = ctx.state;
  if (!client.hasGivenUp || attempts === 0) return;
  const purge = () => invalidate(ctx, { response: { status: 200, fields: [] } });
  if ((await purge()) === 'nothing-to-do') return;
  const drain = Promise.withResolvers<void>();
  const unsubscribe = onDrain(drain.resolve);
  ctx.executionCtx.waitUntil(
    within(drain.promise, config.timeouts.attemptMs).finally(unsubscribe).then(purge),
  );
}

/** Adds the URL that the client has written to, and those from which rewrites serve any of them. */
function withRewrites(
  { state, target, forwarded, snapshot }: RequestContext,
  urls: readonly string[],
): Target[] {
  const named = urls.map((url) => parseTarget(url)).filter((one) => one.type === 'target');
  const requested = state.rewritten?.plan.first.target;
  // A new path is not rewritten again.
  const isPublic = ({ canonicalUrl: url }: Target) =>
    url !== target.canonicalUrl && url !== forwarded.canonicalUrl;
  const visited = requested ? [requested, ...named.filter(isPublic)] : named;
  return [
    ...new Set([...named, ...visited]),
    ...visited.flatMap((one) => rewrittenUrls(snapshot.config, one, 'own-pages')),
  ];
}

/** Returns no keys if no route caches the URL, which spares the shards a purge of something that none stores. */
function cachedKeysOf(
  { route, snapshot, requestedTarget }: RequestContext,
  target: Target,
): readonly string[] {
  // Other clients may read the URL through a route that this one does not take.
  const isCached =
    route.cache.enabled ||
    routeTableOf(snapshot.config)
      .candidates(target, 'GET', requestedTarget)
      .some(({ cache }) => cache.enabled);
  return isCached ? keysOfUrl(snapshot.config, target) : [];
}
