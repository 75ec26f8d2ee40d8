// Reads and writes the middle cache tier, between the isolate's memory and the shard: copies of responses in
// Cloudflare's cache of this data center. A copy is used only if this isolate's recent replies from the shard show that
// it is within the staleness bound (the longest time that a purge may go unnoticed). If that is uncertain, the shard is
// queried.

import { varyNamesOf } from '../../../../core/cache/coalescing/flight-id.ts';
import { keptForOutageUntil } from '../../../../core/cache/memory/copy-lifetime.ts';
import { mayBeUsed } from '../../../../core/cache/memory/reply-cache.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { selectStored } from '../../../../core/cache/serving/select-stored.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { type SelectingFields, selectingFields } from '../../../../core/http/caching/vary.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import type { PlatformCopy } from '../../../isolate/platform-cache.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { stageState } from '../../request/stage-state.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import {
  type CopyValidity,
  graceCheckOf,
  graceMsOf,
  keepSecondsOf,
  lifetimeEndOf,
  serveCopy,
  validityOf,
} from './copy-rule.ts';
import { heldBytesMax } from './large-copies.ts';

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
  if (
    !edge.copyFreshness.mayShare(groupId, sentAt - graceMsOf(ctx)) ||
    edge.shards.cache.isBehindPurge(snapshot.shardMap)
  )
    return null;
  // Other isolates' copies lack a purge that the shard has yet to confirm.
  if (edge.invalidations.has(key)) return null;
  let copy = await edge.platformCache.find(key);
  // The first variant has the key's entry, and shows by which headers the others are named.
  if (copy !== null && selectStored([copy.stored], { fields, keyParts }) === null) {
    const variant = entryNameOf(copy.stored, keyParts, fields);
    ownEntries.set(ctx.state, variant);
    copy = await edge.platformCache.find(key, variant);
  }
  const nowMs = edge.now();
  if (copy === null || copy.groupId !== groupId) return null;
  const { stored, body, deployment, ...source } = copy;
  if (deployment !== snapshot.deployment) return null;
  if (edge.copyFreshness.mayPrecede(source, edge.shards.cache.lastPurgeIn(groupId))) return null;
  // Otherwise a copy that the purge has dropped from memory would return there, and stay for the whole outage.
  if (edge.copyFreshness.mayPrecedeUnconfirmedPurge(source)) return null;
  const renewal = validityOf(edge, source, lifetimeEndOf(ctx, stored));
  const keptUntil = keptForOutageUntil(stored, ctx.route.cache);
  const held = {
    stored,
    body,
    requestedAt: sentAt,
    usableUntil: Number.NEGATIVE_INFINITY,
    renewal,
    keptUntil,
  };
  if (!mayBeUsed(held, nowMs, graceCheckOf(ctx, key))) return null;
  const { decision } = decideReuse(
    { method: request.method, fields, keyParts, isAlias, fallback: ctx.currentFallbackPool() },
    [stored],
    nowMs,
    policy,
  );
  const hit =
    decision.type === 'hit' ? serveCopy(ctx, keyed, { held, ttlSeconds: decision.ttlSeconds }, nowMs) : null;
  const { l1 } = snapshot.config;
  if (hit !== null && (!(body instanceof Uint8Array) || body.byteLength <= heldBytesMax(l1)))
    edge.memory(l1.bytesMax).store(key, held, nowMs);
  return hit;
}

/** Drops a copy that the shard has replaced with a response of which there is no copy. */
export async function dropCopy(
  { edge, snapshot, fields }: RequestContext,
  key: string,
  stored: StoredResponse,
): Promise<void> {
  const { platformCache } = edge;
  if (platformCache.isAvailable)
    await Promise.all(
      ['', entryNameOf(stored, stored.keyParts, fields)].map((name) => platformCache.drop(key, name)),
    );
  edge.memory(snapshot.config.l1.bytesMax).delete(key);
}

export function storeInDatacenter(
  ctx: RequestContext,
  key: string,
  { stored, body }: Pick<PlatformCopy, 'stored' | 'body'>,
  { source, expiresAt }: CopyValidity,
): void {
  const { edge, snapshot, executionCtx, state, fields } = ctx;
  if (!edge.platformCache.isAvailable || expiresAt <= edge.now()) return;
  const entry = { stored, body, ...source, deployment: snapshot.deployment };
  const seconds = keepSecondsOf(ctx, stored, expiresAt);
  executionCtx.waitUntil(edge.platformCache.keep(key, entry, seconds, ownEntries.get(state)));
  // Another variant may be taking the key's entry at the same moment, while neighbors wait for this one.
  if (stored.vary.length > 0 && !ownEntries.get(state) && edge.urls.peek(key)?.hasWaiters(edge.now()))
    executionCtx.waitUntil(
      edge.platformCache.keep(key, entry, seconds, entryNameOf(stored, stored.keyParts, fields)),
    );
}

/** The names in the Vary of a response that other isolates of the data center probably miss at the same moment. */
export function contestedVary(ctx: RequestContext, key: string): readonly string[] | undefined {
  const { edge, snapshot } = ctx;
  return edge.refreshAhead.hasNeighbors(edge.now())
    ? edge.memory(snapshot.config.l1.bytesMax).lapsedVary(key, edge.now())
    : undefined;
}
