// Applies the response to a HEAD to the stored response to a GET: freshens it, or marks it stale (RFC 9111 §4.3.5). The
// client does not wait for this.

import { fallbackOf } from '../../../../core/cache/fallback.ts';
import { storedTagsOf } from '../../../../core/cache/purging/purge-marks.ts';
import { decodeStored, encodeStored, type StoredResponse } from '../../../../core/cache/stored-response.ts';
import { evaluateHeadResponse } from '../../../../core/cache/storing/head-update.ts';
import { discard } from '../../../../runtime/discard.ts';
import { evictInAllProcesses } from '../../../processes/peer-purge.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import { platformCacheHit } from '../../origin/platform-cache-hit.ts';
import { type RequestContext, withoutConditions } from '../../request/request-context.ts';
import { bufferStored } from '../../streaming/buffer-stored.ts';
import type { CacheResult } from '../cache-result.ts';
import { lookUp } from '../shard/send-lookup.ts';

/** Returns undefined if there is nothing to update. Never rejects. */
export function updateByHead(
  ctx: RequestContext,
  cached: CacheResult,
  origin: OriginResult,
): Promise<void> | undefined {
  if (ctx.request.method !== 'HEAD' || cached.type !== 'forward' || cached.stale === null) return undefined;
  const { stored, bodyBytes } = cached.stale;
  // An update may make all variants of the URL stale, so responses of fallback pools neither cause nor receive one.
  if (fallbackOf(stored) !== null || ctx.fallbackNameOf(origin.pool) !== null) return undefined;
  const { response, requestedAt, receivedAt } = origin;
  const { status, fields } = response;
  const isFromPlatformCache = platformCacheHit(origin.backend, response) !== null;
  const head = { status, fields, isFromPlatformCache, requestedAt, receivedAt, request: ctx };
  const update = evaluateHeadResponse(stored, bodyBytes, head, ctx.route.cache);
  if (update.type === 'unrelated') return undefined;
  // A response that is stale already needs no purge.
  if (update.type === 'outdated') {
    return stored.freshUntilAt > receivedAt ? markStale(ctx, cached.key).catch(() => {}) : undefined;
  }
  return storeUpdated(ctx, cached.key, stored, update).catch(() => {});
}

async function markStale({ edge, snapshot }: RequestContext, key: string): Promise<void> {
  await edge.shards.cache.write(snapshot.shardMap, key, edge.newRequestId(), {
    type: 'purge',
    selector: { type: 'url', key },
    soft: true,
  });
  await evictInAllProcesses(edge, { keys: [key], seen: [] });
}

/** Fills under a lease like any other fetch: a newer change of the entry is not overwritten. */
async function storeUpdated(
  ctx: RequestContext,
  key: string,
  before: StoredResponse,
  { stored, variant, keepMs }: { stored: StoredResponse; variant: string; keepMs: number },
): Promise<void> {
  const { edge, snapshot } = ctx;
  const lookup = await lookUp(ctx, {
    level: 'bounded',
    method: 'GET',
    fields: withoutConditions(ctx.fields),
    keyParts: before.keyParts,
    fallback: null,
    wantLease: true,
  });
  if (lookup.type !== 'decision') return;
  const { meta: found, body, bodyBytes, lease: token } = lookup;
  const isSame = found !== null && decodeStored(found).receivedAt === before.receivedAt;
  const read = storedTagsOf(stored.fields, key, ctx);
  const buffered = isSame && token && read.type === 'tags' && (await bufferStored(edge, body, bodyBytes));
  if (!token || read.type !== 'tags' || !buffered || buffered === 'no-memory') {
    discard(body);
    if (token !== null) await edge.shards.cache.release(snapshot.shardMap, key, token);
    return;
  }
  const meta = encodeStored({ ...stored, sentAt: edge.now() });
  const entry = { key, variant, meta, body: buffered.segments, tags: read.tags, ttlMs: keepMs };
  await edge.shards.cache
    .write(snapshot.shardMap, key, edge.newRequestId(), { type: 'fill', token, ...entry }, true)
    .finally(buffered.close);
}
