// Removes a stale response that the origin has replaced or withdrawn (core/cache/storing/supersede.ts), if nothing is
// stored in its place.

import { encodeStored, type StoredResponse } from '../../../../core/cache/stored-response.ts';
import { variantOf } from '../../../../core/cache/storing/storable.ts';
import type { Cached, Superseding } from '../../../../core/cache/storing/supersede.ts';
import { within } from '../../../../runtime/waiting.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheForward } from '../cache-result.ts';
import { releaseLease } from '../coalescing/lease.ts';
import { purgeKeys } from '../shard/purge-keys.ts';
import { readStored } from '../shard/read-stored.ts';
import { lookUp } from '../shard/send-lookup.ts';

/** The longest time that a client waits for a shard that is slow to remove the response. */
const REMOVAL_WAIT_MS = 3_000;

export function cachedOf({ revalidates, stale, sibling }: CacheForward): Cached | null {
  const stored = revalidates ?? stale?.stored ?? sibling;
  return stored ? { stored, isSibling: stored === sibling } : null;
}

/** Ends a fetch that stores nothing. Returns the removal of the stale response, if that must go. */
export function abandonFill(
  ctx: RequestContext,
  cached: CacheForward,
  superseding: Superseding,
): Promise<unknown> | undefined {
  const stored = cachedOf(cached)?.stored;
  const release = () =>
    releaseLease(ctx, { key: cached.key, lease: cached.lease ?? cached.crawlToken ?? null });
  // Of requests that go in parallel, the one with the lease decides: a purge would refuse its fill.
  if (stored === undefined || superseding === 'unaffected' || cached.reason === 'fetch-under-way') {
    release();
    return undefined;
  }
  // If the lease were released first, a waiting request would revalidate the same response again.
  const removal = removeStale(ctx, cached, stored).finally(release);
  ctx.executionCtx.waitUntil(removal);
  return within(removal, REMOVAL_WAIT_MS);
}

/**
 * The other variants show the same page, so they go too, unless one is fresh. A shard cannot purge a single variant, so
 * that is overwritten with an entry that serves no request and expires at once. This takes the lease.
 */
export async function removeStale(
  ctx: RequestContext,
  { key, lease, hasFreshVariant }: Pick<CacheForward, 'key' | 'lease' | 'hasFreshVariant'>,
  stored: StoredResponse,
): Promise<unknown> {
  if (!hasFreshVariant && (await isAllStale(ctx, stored))) return purgeKeys(ctx, new Set([key]));
  const { edge, snapshot } = ctx;
  // The isolate may keep its expired copy for an outage of the shard.
  edge.memory(snapshot.config.l1.bytesMax).deleteWhere(key, (copy) => copy.stored.freshUntilAt <= edge.now());
  if (lease === null) return;
  const meta = encodeStored({ ...stored, fields: [], alwaysValidate: true });
  const entry = { key, variant: variantOf(stored), meta, body: [], tags: [] };
  const command = { type: 'fill', ...entry, token: lease, ttlMs: 1 } as const;
  return edge.shards.cache.write(snapshot.shardMap, key, edge.newRequestId(), command);
}

/**
 * While the origin took its time, another request may have stored a fresh response, or removed the stale one. If the
 * shard does not reply, the purge is still right to try, since that is repeated until the shard is back.
 */
async function isAllStale(ctx: RequestContext, { keyParts }: StoredResponse): Promise<boolean> {
  const lookup = await lookUp(ctx, { level: 'linearizable', method: 'HEAD', keyParts, fallback: null });
  if (lookup.type !== 'decision') return true;
  const current = readStored(lookup.meta ?? lookup.siblingMeta ?? '');
  return current !== null && current.freshUntilAt <= ctx.edge.now() && !lookup.hasFreshVariant;
}
