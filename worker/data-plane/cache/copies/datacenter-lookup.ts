// Reads and writes the middle cache tier, between the isolate's memory and the shard: copies of responses in
// Cloudflare's cache of this data center. A copy is used only if this isolate's recent replies from the shard show that
// it is within the staleness bound (the longest time that a purge may go unnoticed). If that is uncertain, the shard is
// queried.

import { varyNamesOf } from '../../../../core/cache/coalescing/flight-id.ts';
import type { ValidityExtension } from '../../../../core/cache/memory/reply-cache.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { selectStored } from '../../../../core/cache/serving/select-stored.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { type SelectingFields, selectingFields } from '../../../../core/http/caching/vary.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import type { SharedSource } from '../../../../core/replication/client/copy-freshness.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import type { Edge } from '../../../isolate/edge.ts';
import type { PlatformCopy } from '../../../isolate/platform-cache.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { stageState } from '../../request/stage-state.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { canServeCachedBody, heldBytesMax, hitOfCopy } from './large-copies.ts';

/** The name of the entry for a request's variant, if another variant has that of its key. */
const ownEntries = stageState<string>();

export const usesDatacenter = ({ edge, route }: RequestContext): boolean =>
  edge.platformCache.isAvailable && allowsCopies(route.cache.consistency);

const entryNameOf = (stored: StoredResponse, keyParts: SelectingFields, fields: Fields): string =>
  JSON.stringify([keyParts, selectingFields(varyNamesOf([stored]), fields)]);

/**
 * For reads with bounded staleness. A hit is also put into the isolate's memory. Returns null if the shard must be
 * queried.
 */
export async function lookUpInDatacenter(ctx: RequestContext, keyed: KeyedLookup): Promise<CacheHit | null> {
  const { key, keyParts, isAlias, policy } = keyed;
  const { edge, snapshot, request, fields } = ctx;
  const sentAt = edge.now();
  const { groupId } = groupOfKey(snapshot.shardMap, key);
  // Without recent contact with the shard no copy could be used, so the lookup is skipped.
  if (!edge.copyFreshness.mayShare(groupId, sentAt) || edge.shards.cache.isBehindPurge(snapshot.shardMap))
    return null;
  let copy = await edge.platformCache.find(key);
  // The first variant has the key's entry, and shows by which headers the others are named.
  if (copy !== null && selectStored([copy.stored], { fields, keyParts }) === null) {
    const variant = entryNameOf(copy.stored, keyParts, fields);
    ownEntries.set(ctx.state, variant);
    copy = await edge.platformCache.find(key, variant);
  }
  const nowMs = edge.now();
  if (copy === null || copy.groupId !== groupId) return null;
  const { stored, body, ...source } = copy;
  const usableUntil = edge.copyFreshness.sharedUntil(source, edge.shards.cache.lastPurgeIn(groupId));
  if (nowMs >= usableUntil || !canServeCachedBody(ctx, keyed, body)) return null;
  const { decision } = decideReuse(
    { method: request.method, fields, keyParts, isAlias, fallback: ctx.currentFallbackPool() },
    [stored],
    nowMs,
    policy,
  );
  if (decision.type !== 'hit' || decision.refresh) return null;
  const renewal = memoryValidityOf(edge, source, stored.freshUntilAt);
  const { l1 } = snapshot.config;
  if (!(body instanceof Uint8Array) || body.byteLength <= heldBytesMax(l1))
    edge.memory(l1.bytesMax).store(key, { stored, body, requestedAt: sentAt, usableUntil, renewal }, nowMs);
  return hitOfCopy(copy, decision.ttlSeconds);
}

/**
 * How long the copy stays usable in memory. Purges are ignored here: a later one through this isolate evicts the copy.
 */
function memoryValidityOf(
  { copyFreshness }: Edge,
  source: SharedSource,
  expiresAt: number,
): ValidityExtension {
  return {
    expiresAt,
    staleUntil: 0,
    groupId: source.groupId,
    marks: source.marks,
    renewedUntil: () => copyFreshness.sharedUntil(source, null),
  };
}

/** Stores a copy of what a bounded read of the shard returned. */
export function storeInDatacenter(
  { edge, executionCtx, state, fields }: RequestContext,
  key: string,
  { groupId, bookmark, copy }: Lookup,
  { stored, body }: Pick<PlatformCopy, 'stored' | 'body'>,
): void {
  if (copy === undefined || !edge.platformCache.isAvailable) return;
  const { appliedT, boundMs, marks, endsT } = copy;
  const entry = { stored, body, groupId, place: bookmark, appliedT, boundMs, marks, endsT };
  executionCtx.waitUntil(edge.platformCache.keep(key, entry, ownEntries.get(state)));
  // Another variant may be taking the key's entry at the same moment, while neighbors wait for this one.
  if (stored.vary.length > 0 && !ownEntries.get(state) && edge.urls.peek(key)?.hasWaiters(edge.now()))
    executionCtx.waitUntil(edge.platformCache.keep(key, entry, entryNameOf(stored, stored.keyParts, fields)));
}

/** The names in the Vary of a response that other isolates of the data center probably miss at the same moment. */
export function contestedVary(ctx: RequestContext, key: string): readonly string[] | undefined {
  const { edge, snapshot } = ctx;
  return edge.refreshAhead.hasNeighbors(edge.now())
    ? edge.memory(snapshot.config.l1.bytesMax).lapsedVary(key, edge.now())
    : undefined;
}
