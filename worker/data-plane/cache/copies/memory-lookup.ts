// Lookups and stores in the isolate's memory cache (L1), which holds copies of responses that are stored in shards. A
// copy is usable for the staleness bound, the longest time that a purge may go unnoticed. It stays usable beyond that
// while recent replies from its shard show that no later change affects it
// (core/replication/client/copy-freshness.ts). Hits request such replies ahead of time, in the background.

import { lengthOf, type Segments } from '../../../../core/cache/coalescing/segments.ts';
import { keptForOutageUntil, staleWindowMs } from '../../../../core/cache/memory/copy-lifetime.ts';
import type { MemoryLookupRequest } from '../../../../core/cache/memory/memory-tier.ts';
import { localExpiry } from '../../../../core/cache/memory/reply-cache.ts';
import { adjustForClockSkew, type StoredResponse } from '../../../../core/cache/stored-response.ts';
import { copyUsableUntil } from '../../../../core/replication/client/copy-freshness.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { marksOfCopy } from '../../../../core/replication/state/change-marks.ts';
import { concat } from '../../../../core/support/bytes/concat.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import type { WriteOutcome } from '../../../shards/send-command.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import { INLINE_BODY_BYTES } from '../../../shards/staging.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { graceCheckOf, lifetimeEndOf, serveCopy, validityOf } from './copy-rule.ts';
import { dropCopy, storeInDatacenter } from './datacenter-lookup.ts';
import { renewCopies } from './renew-copies.ts';

/**
 * Counts a hit on a copy, and revalidates all copies from its shard in the background if that is due (refresh-ahead).
 */
function revalidateAheadIfDue(ctx: RequestContext, groupId: string | undefined, nowMs: number): void {
  if (groupId !== undefined && ctx.edge.refreshAhead.recordHitAndCheckDue(groupId, nowMs)) {
    ctx.executionCtx.waitUntil(renewCopies(ctx, groupId, ctx.keyedUrl.key));
  }
}

/**
 * Keeps a copy of a response that this isolate has just written to the shard, so that the next request needs no lookup.
 * A large body must first prove popular (large-copies.ts).
 */
export function keepCopyOfFill(
  ctx: RequestContext,
  row: { readonly key: string; readonly tags: readonly string[]; readonly isWatched?: boolean | undefined },
  { stored, body }: { readonly stored: StoredResponse; readonly body: Segments },
  outcome: WriteOutcome | ShardFailure,
  sentAt: number,
): void {
  const { edge, snapshot, route } = ctx;
  if (outcome.type !== 'result' || outcome.copy === undefined) return;
  const { groupId, bookmark: place, copy } = outcome;
  const usableUntil = sentAt + copy.boundMs;
  edge.copyFreshness.recordFill(groupId, copy, usableUntil);
  // The shard wants to learn whether this response is read again (core/cache/admission/read-sample.ts).
  if (row.isWatched || !allowsCopies(route.cache.consistency)) return;
  const expiresAt = lifetimeEndOf(ctx, stored);
  if (lengthOf(body) > INLINE_BODY_BYTES || expiresAt <= sentAt) {
    dropPredecessor(ctx, row.key, stored);
    edge.memory(snapshot.config.l1.bytesMax).delete(row.key);
    return;
  }
  const source = { groupId, place, appliedT: copy.appliedT, boundMs: copy.boundMs, marks: marksOfCopy(row) };
  const renewal = validityOf(edge, source, expiresAt);
  const keptUntil = keptForOutageUntil(stored, route.cache);
  const held = { stored, body: concat(body), requestedAt: sentAt, usableUntil, renewal, keptUntil };
  edge.memory(snapshot.config.l1.bytesMax).store(row.key, held, edge.now());
  // If this isolate's clock is wrong, the others must get the response's times from the shard, which corrects them.
  const sent = { ...stored, sentAt };
  if (adjustForClockSkew(sent, copy.appliedT) === sent) storeInDatacenter(ctx, row.key, held, renewal);
}

/** For a response that leaves no copy, as after a 304: whoever has seen it must not get an older one next. */
function dropPredecessor(ctx: RequestContext, key: string, stored: StoredResponse): void {
  const { edge, snapshot, executionCtx } = ctx;
  if (edge.memory(snapshot.config.l1.bytesMax).hasPredecessor(key, stored, edge.now()))
    executionCtx.waitUntil(dropCopy(ctx, key, stored));
}

/** Returns null if there is no usable copy. */
export function lookUpInMemory(ctx: RequestContext, keyed: KeyedLookup, nowMs: number): CacheHit | null {
  const { key, keyParts, isAlias, policy } = keyed;
  const { edge, snapshot, method } = ctx;
  const request: MemoryLookupRequest = {
    method,
    fields: () => ctx.fields,
    ownFields: ctx.ownFields,
    keyParts,
    isAlias,
    isInGrace: graceCheckOf(ctx, key),
  };
  const memory = edge.memory(snapshot.config.l1.bytesMax);
  let found = memory.find(key, request, nowMs, policy);
  // The backends' health is checked only after a miss, so that a hit for the route's own pool does not pay for it.
  const fallback = found === null || found.ttlSeconds < 0 ? ctx.currentFallbackPool() : null;
  if (fallback !== null) found = memory.find(key, { ...request, fallback }, nowMs, policy);
  if (found === null) return null;
  const hit = serveCopy(ctx, keyed, found, nowMs);
  if (hit !== null && !hit.check?.isInGrace)
    revalidateAheadIfDue(ctx, found.held.renewal?.source.groupId, nowMs);
  return hit;
}

/** Keeps a copy of a complete hit from the shard, unless another variant may match the same requests. */
export function keepCopyOfHit(
  ctx: RequestContext,
  key: string,
  lookup: Lookup,
  hit: CacheHit,
  sentAt: number,
): void {
  const { edge, snapshot, route } = ctx;
  const { stored, body: bytes, bodyBytes, chunks } = hit;
  const body = bytes instanceof Uint8Array && bytes.byteLength === bodyBytes ? bytes : chunks;
  const { ageMs, boundMs, isOnlyChoice } = lookup;
  if (body === undefined || !isOnlyChoice) {
    dropPredecessor(ctx, key, stored);
    return;
  }
  const usableUntil = copyUsableUntil(sentAt, boundMs, ageMs);
  const { copy, groupId } = lookup;
  const renewal =
    copy === undefined || copy.freshMs === null
      ? undefined
      : validityOf(
          edge,
          { groupId, place: lookup.bookmark, appliedT: copy.appliedT, boundMs, marks: copy.marks },
          localExpiry(sentAt, copy.freshMs + staleWindowMs(stored, route.cache)),
        );
  const keptUntil = keptForOutageUntil(stored, route.cache);
  const held = { stored, body, requestedAt: sentAt, usableUntil, renewal, keptUntil };
  edge.memory(snapshot.config.l1.bytesMax).store(key, held, edge.now());
  if (renewal !== undefined) storeInDatacenter(ctx, key, held, renewal);
}
