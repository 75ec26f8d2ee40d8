// Lookups and stores in the isolate's memory cache (L1), which holds copies of responses that are stored in shards. A
// copy is usable for the staleness bound, the longest time that a purge may go unnoticed. It stays usable beyond that
// while the response is fresh and recent replies from its shard show that no later change affects it
// (core/replication/client/copy-freshness.ts). Hits request such replies ahead of time, in the background.

import { lengthOf, type Segments } from '../../../../core/cache/coalescing/segments.ts';
import type { MemoryLookupRequest } from '../../../../core/cache/memory/memory-tier.ts';
import { freshUntil, type ValidityExtension } from '../../../../core/cache/memory/reply-cache.ts';
import { isScopePart } from '../../../../core/cache/route-scope.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { concat } from '../../../../core/concat.ts';
import { type CopySource, copyUsableUntil } from '../../../../core/replication/client/copy-freshness.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { marksOfCopy } from '../../../../core/replication/state/change-marks.ts';
import type { Edge } from '../../../isolate/edge.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import type { WriteOutcome } from '../../../shards/send-command.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import { INLINE_BODY_BYTES } from '../../../shards/staging.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { storeInDatacenter } from './datacenter-lookup.ts';
import { canServeCachedBody, hitOfCopy } from './large-copies.ts';
import { renewCopies } from './renew-copies.ts';

/** How long a copy stays usable. `expiresAt` is when it becomes stale, by this isolate's clock. */
function validityOf({ copyFreshness }: Edge, source: CopySource, expiresAt: number): ValidityExtension {
  return {
    expiresAt,
    staleUntil: 0,
    groupId: source.groupId,
    marks: source.marks,
    renewedUntil: () => copyFreshness.usableUntil(source),
  };
}

/**
 * Counts a hit on a copy, and revalidates all copies from its shard in the background if that is due (refresh-ahead).
 */
function revalidateAheadIfDue(ctx: RequestContext, groupId: string | undefined, nowMs: number): void {
  if (groupId !== undefined && ctx.edge.refreshAhead.recordHitAndCheckDue(groupId, nowMs)) {
    ctx.executionCtx.waitUntil(renewCopies(ctx, groupId, ctx.keyedUrl.key));
  }
}

/**
 * Caches a response that this isolate has just written to the shard, if it satisfies every request for its URL, so that
 * the next request needs no lookup. A large body must first prove popular (large-copies.ts).
 */
export function cacheFillInMemory(
  { edge, snapshot, route }: RequestContext,
  row: { readonly key: string; readonly tags: readonly string[]; readonly isWatched?: boolean | undefined },
  { stored, body }: { readonly stored: StoredResponse; readonly body: Segments },
  outcome: WriteOutcome | ShardFailure,
  sentAt: number,
): void {
  edge.memory(snapshot.config.l1.bytesMax).refreshEnded(row.key);
  if (outcome.type !== 'result' || outcome.copy === undefined) return;
  const { groupId, copy } = outcome;
  const usableUntil = sentAt + copy.boundMs;
  edge.copyFreshness.recordFill(groupId, copy, usableUntil);
  // The shard wants to learn whether this response is read again (core/cache/admission/read-sample.ts).
  if (row.isWatched) return;
  const isOnlyChoice = stored.vary.length === 0 && stored.keyParts.every(isScopePart) && stored.part === null;
  if (!isOnlyChoice || !allowsCopies(route.cache.consistency) || lengthOf(body) > INLINE_BODY_BYTES) return;
  const source = { groupId, appliedT: copy.appliedT, boundMs: copy.boundMs, marks: marksOfCopy(row) };
  const renewal = validityOf(edge, source, freshUntil(sentAt, stored.freshUntilAt - sentAt));
  edge
    .memory(snapshot.config.l1.bytesMax)
    .store(row.key, { stored, body: concat(body), requestedAt: sentAt, usableUntil, renewal }, edge.now());
}

/**
 * Returns null if there is no usable copy. Set `mayBeStale` before the request has queried the shard: it then gets a
 * stale copy if another request is revalidating it.
 */
export function lookUpInMemory(
  ctx: RequestContext,
  keyed: KeyedLookup,
  nowMs: number,
  mayBeStale = false,
): CacheHit | null {
  const { key, keyParts, isAlias, policy } = keyed;
  const { edge, snapshot, method } = ctx;
  const request: MemoryLookupRequest = {
    method,
    fields: () => ctx.fields,
    ownFields: ctx.ownFields,
    keyParts,
    isAlias,
  };
  const memory = edge.memory(snapshot.config.l1.bytesMax);
  let found = memory.find(key, request, nowMs, policy);
  // The backends' health is checked only after a miss, so that a hit for the route's own pool does not pay for it.
  const fallback = found === null ? ctx.currentFallbackPool() : null;
  if (fallback !== null) found = memory.find(key, { ...request, fallback }, nowMs, policy);
  else if (found === null && mayBeStale) found = memory.findStale(key, request, nowMs, policy);
  if (found === null) return null;
  const { held, ttlSeconds } = found;
  // A copy that cannot be revalidated was fetched while the shard was unreachable, so the shard cannot send its body.
  const isOnlyInMemory = held.renewal === undefined && held.body instanceof Uint8Array;
  if (!isOnlyInMemory && !canServeCachedBody(ctx, keyed, held.body)) return null;
  revalidateAheadIfDue(ctx, held.renewal?.groupId, nowMs);
  return hitOfCopy(held, ttlSeconds);
}

/**
 * Caches a complete hit from the shard, in memory and in the data center's cache, if it is the only variant of its URL.
 */
export function cacheHitInMemory(
  ctx: RequestContext,
  key: string,
  lookup: Lookup,
  hit: CacheHit,
  sentAt: number,
): void {
  const { edge, snapshot } = ctx;
  const { stored, body: bytes, bodyBytes, chunks } = hit;
  const body = bytes instanceof Uint8Array && bytes.byteLength === bodyBytes ? bytes : chunks;
  const { ageMs, boundMs, isOnlyChoice } = lookup;
  if (body === undefined || !isOnlyChoice || ageMs === null) return;
  const usableUntil = copyUsableUntil(sentAt, boundMs, ageMs);
  const { copy, groupId } = lookup;
  const renewal =
    copy === undefined || copy.freshMs === null
      ? undefined
      : validityOf(
          edge,
          { groupId, appliedT: copy.appliedT, boundMs, marks: copy.marks },
          freshUntil(sentAt, copy.freshMs),
        );
  const held = { stored, body, requestedAt: sentAt, usableUntil, renewal };
  const memory = edge.memory(snapshot.config.l1.bytesMax);
  memory.store(key, held, edge.now());
  if (hit.ttlSeconds >= 0) memory.refreshEnded(key);
  storeInDatacenter(ctx, key, lookup, { stored, body });
}
