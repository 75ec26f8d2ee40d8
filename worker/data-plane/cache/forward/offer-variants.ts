// Handles a Vary miss with a conditional request: sends the origin the entity tags of the stored variants, none of
// which satisfies the request by itself (RFC 9111 §4.3.3). If a 304 selects one, it is served, and is stored for
// similar requests.

import {
  fieldsToOffer,
  freshenOfferedVariant,
  matchesClientTag,
  offeredTag,
} from '../../../../core/cache/storing/offer-variants.ts';
import { discard } from '../../../../runtime/discard.ts';
import type { RuntimePool } from '../../../isolate/runtime-pool.ts';
import type { OriginOutcome } from '../../attempts/fetch-origin.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheForward } from '../cache-result.ts';
import { fetchUnderLease, fieldsToFill, markUnconditional } from '../coalescing/lease.ts';
import { toCacheResult } from '../shard/reply-to-result.ts';
import { lookUp } from '../shard/send-lookup.ts';
import { type FromStale, openStale } from './from-stale.ts';

export async function offerVariants(
  ctx: RequestContext,
  cached: CacheForward,
  pool: RuntimePool,
): Promise<OriginOutcome | FromStale> {
  const own = fieldsToFill(ctx, cached);
  const sentFields = fieldsToOffer(own, cached.offered);
  const outcome = markUnconditional(ctx, await fetchUnderLease(ctx, cached, pool, sentFields), own);
  if (outcome.type === 'failed' || outcome.response.status !== 304) return outcome;
  const { fields } = outcome.response;
  const tag = offeredTag(fields, cached.offered);
  const adopted = tag === null ? null : await adoptVariant(ctx, cached, outcome, tag);
  // The 304 confirms the copy that the client itself has.
  if (adopted === null && matchesClientTag(fields, own)) return outcome;
  outcome.done();
  return adopted ?? markUnconditional(ctx, await fetchUnderLease(ctx, cached, outcome.pool, own), own);
}

/** Returns null if the variant is gone, is incomplete or does not match the 304. */
async function adoptVariant(
  ctx: RequestContext,
  cached: CacheForward,
  origin: OriginResult,
  tag: string,
): Promise<FromStale | null> {
  const { request, fields, route } = ctx;
  const keyed = { method: request.method, fields, keyParts: ctx.keyPartsIn(origin.pool) };
  const lookup = await lookUp(ctx, {
    ...keyed,
    level: route.cache.consistency,
    bookmark: ctx.session ?? {},
    fallback: null,
    tag,
  });
  const found = toCacheResult(lookup, cached.key);
  if (found.type !== 'forward' || found.stale === null) return null;
  const { stale } = found;
  const { requestedAt, receivedAt, response } = origin;
  const notModified = { fields: response.fields, requestedAt, receivedAt };
  const adopted = freshenOfferedVariant(
    stale.stored,
    { ...keyed, credentials: ctx.credentials },
    notModified,
    route.cache,
  );
  const body =
    adopted.type === 'freshened'
      ? await openStale(ctx, stale, {
          keepMs: adopted.keepMs,
          reason: adopted.notStoredReason ?? cached.reason,
        })
      : null;
  if (adopted.type === 'mismatch' || body === null) {
    discard(stale.body);
    return null;
  }
  return { type: 'from-stale', cached, stored: adopted.stored, ...body, origin };
}
