// Converts a shard's reply to a cache lookup into the `CacheResult` that the request handler acts on. A shard failure
// or a hit with unreadable metadata becomes a bypass.
import { discard } from '../../../../runtime/discard.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import type { CacheResult } from '../cache-result.ts';
import { readStored } from './read-stored.ts';

export function toCacheResult(lookup: Lookup | ShardFailure, key: string): CacheResult {
  if (lookup.type !== 'decision') {
    return { type: 'bypass', forward: 'bypass', reason: 'shard-unavailable' };
  }
  const { decision, meta, body, chunks, bodyBytes, span = null, lease, hasFreshVariant = false } = lookup;
  if (decision.type === 'not-cached') return { type: 'not-cached', detail: decision.reason };
  const stored = meta === null ? null : readStored(meta);
  if (decision.type === 'hit') {
    const { ttlSeconds } = decision;
    const refresh =
      decision.refresh && lease !== null ? { key, lease, hasFreshVariant, verdict: lookup.verdict } : null;
    if (stored !== null) return { type: 'hit', stored, body, chunks, bodyBytes, span, ttlSeconds, refresh };
    discard(body);
    return { type: 'bypass', forward: 'bypass', reason: 'unreadable-entry' };
  }
  const { isFirst = false, isCrawl = false, isWatched = false, spareDiskBytes } = lookup;
  const { forward, reason } = isFirst
    ? { ...decision, reason: isCrawl ? 'crawl' : 'first-request' }
    : decision;
  if (forward === 'bypass') {
    discard(body);
    return { type: 'bypass', forward, reason };
  }
  if (stored === null) discard(body);
  const canRevalidate = decision.type === 'revalidate';
  return {
    type: 'forward',
    key,
    forward,
    reason,
    lease: isFirst ? null : lease,
    ...(isCrawl && { crawlToken: lease }),
    ...(isWatched && { isWatched }),
    ...(spareDiskBytes !== undefined && { spareDiskBytes }),
    hasFreshVariant,
    sibling: lookup.siblingMeta === undefined ? null : readStored(lookup.siblingMeta),
    stale: stored && { stored, body, bodyBytes, canRevalidate },
  };
}
