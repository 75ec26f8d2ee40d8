// Builds the exchange with an origin from which core/cache decides what may be stored and shared.
import type { Exchange } from '../../../core/cache/storing/storable.ts';
import type { OriginResult } from '../attempts/make-attempt.ts';
import { platformCacheHit } from '../origin/platform-cache-hit.ts';
import type { RequestContext } from '../request/request-context.ts';

/** `fields`: the request headers that the origin got. */
export function exchangeOf(
  ctx: RequestContext,
  origin: OriginResult,
  fields = ctx.fields,
  method = ctx.method,
): Exchange {
  const { response, pool, requestedAt, receivedAt } = origin;
  const { credentials, keyedUrl, hasAssetPath } = ctx;
  const request = { method, fields, credentials, isAlias: keyedUrl.isAlias, hasAssetPath };
  const isFromPlatformCache = platformCacheHit(origin.backend, response) !== null;
  return { request, response, isFromPlatformCache, keyParts: ctx.keyPartsIn(pool), requestedAt, receivedAt };
}
