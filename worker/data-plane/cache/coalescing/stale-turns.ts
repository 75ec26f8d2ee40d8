// Within `stale-while-revalidate`, lets only about one isolate of a data center per second query the shard about a
// stale response, while the others serve their stale copy. They coordinate through a short-lived entry in the data
// center's cache. Otherwise all of them would call the primary in the second in which a popular response goes stale.

import { winsElection } from '../../../../runtime/election.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { lookUpInMemory } from '../copies/memory-lookup.ts';

const TURN_SECONDS = 1;

/**
 * Call for the request that would query the shard for its isolate. Returns the stale copy if another isolate has just
 * done so. Otherwise returns null, so that this request queries the shard; if it has a stale copy, it claims the next
 * second for this isolate.
 */
export async function staleWhileOtherRevalidates(
  ctx: RequestContext,
  keyed: KeyedLookup,
): Promise<CacheHit | null> {
  const { edge, executionCtx } = ctx;
  const { platformCache, isolateId, now } = edge;
  if (lookUpInMemory(ctx, keyed, edge.now(), true) === null) return null;
  const revalidator = await platformCache.findNotice(keyed.key, 'stale');
  // The copy may have expired meanwhile.
  if (revalidator !== null && revalidator !== isolateId) return lookUpInMemory(ctx, keyed, edge.now(), true);
  const ballot = {
    claim: (id: string) => platformCache.leaveNotice(keyed.key, 'stale', id, TURN_SECONDS),
    claimant: async () => (await platformCache.findNotice(keyed.key, 'stale')) ?? undefined,
  };
  if (!edge.refreshAhead.hasNeighbors(now())) executionCtx.waitUntil(ballot.claim(isolateId));
  else if (!(await winsElection(isolateId, ballot, { now, sleep })))
    return lookUpInMemory(ctx, keyed, now(), true);
  return null;
}
