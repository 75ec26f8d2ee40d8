// Lets the isolates of a data center take turns to query the shard about a response within `stale-while-revalidate`.
// Otherwise all of them would call the primary in the second in which a popular response goes stale.

import type { RequestContext } from '../request/request-context.ts';
import type { CacheHit, KeyedLookup } from './cache-result.ts';
import { lookUpInMemory } from './memory-lookup.ts';

const TURN_SECONDS = 1;

/**
 * For the request whose turn it is in its isolate: returns the stale copy if another isolate has just queried the
 * shard.
 */
export async function staleWhileOtherRevalidates(
  ctx: RequestContext,
  keyed: KeyedLookup,
): Promise<CacheHit | null> {
  const { edge, executionCtx } = ctx;
  const { platformCache, isolateId } = edge;
  if (lookUpInMemory(ctx, keyed, edge.now(), true) === null) return null;
  const revalidator = await platformCache.findNotice(keyed.key, 'stale');
  // The copy may have expired meanwhile.
  if (revalidator !== null && revalidator !== isolateId) return lookUpInMemory(ctx, keyed, edge.now(), true);
  executionCtx.waitUntil(platformCache.leaveNotice(keyed.key, 'stale', isolateId, TURN_SECONDS));
  return null;
}
