// Background fill: a range request that misses causes the full response to be fetched into the cache, in parallel with
// the range. A client that seeks to the end of a video does not wait for
// everything before it. A lease (the shard's exclusive permission to store this key) ensures that only one edge does
// it, as long as the shard is reachable. "bytes=0-" requests the full response itself and needs none of this.

import { decideBackgroundFill, isPartialRequest } from '../../../../core/cache/storing/range-fill.ts';
import { fetchIdOf } from '../../../../core/sharding/leases/lease.ts';
import type { Reservation } from '../../../../core/support/limits/memory-budget.ts';
import { discard } from '../../../../runtime/discard.ts';
import { holdMemory } from '../../../../runtime/hold-memory.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import { allowsExtraWork } from '../../health/extra-work.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { type CacheForward, discardStale, type Miss } from '../cache-result.ts';
import { holdLease, releaseLease } from '../coalescing/lease.ts';
import { sharingRequestOf } from '../coalescing/outcome.ts';
import { exchangeOf } from '../exchange.ts';
import { toCacheResult } from '../shard/reply-to-result.ts';
import { lookUp } from '../shard/send-lookup.ts';
import { fetchForCache } from './refresh.ts';
import { BYPASS } from './unleased-fetch.ts';

/** Starts to fetch the full response. Returns the detail for Cache-Status, or null if there is nothing to report. */
export function startBackgroundFill(ctx: RequestContext, cached: Miss, origin: OriginResult): string | null {
  const bypass = cached.type === 'bypass' && cached.fetch ? { ...BYPASS, outage: cached.outage } : null;
  if ((cached.type !== 'forward' && !bypass) || !isPartialRequest(ctx)) return null;
  const { key } = ctx.keyedUrl;
  const { route, edge, executionCtx } = ctx;
  const decision = decideBackgroundFill(exchangeOf(ctx, origin), route.cache, route.cache.maxObjectBytes);
  if (decision.type === 'skip') {
    // With slices, the plan to store the response has the more exact reason.
    return route.cache.maxSlicedBytes > 0 ? null : decision.reason;
  }
  // No visitor waits for it, so a later range may start it. It takes nothing from the budget, since it is the one fetch
  // that the cache needs.
  if (!allowsExtraWork(origin.pool, edge.now())) return null;
  // One at a time, so that requests for a few bytes cannot make origins send unlimited amounts.
  const end = edge.urls.open(key, edge.now()).beginTask('background fill', edge.now());
  if (end === null) return null;
  const reservation = edge.budget.reserve(decision.bytesMax);
  if (reservation === null) {
    edge.telemetry.recordNoMemory(executionCtx);
    end(false, edge.now());
    return 'no-memory';
  }
  const filled = holdMemory(reservation, () => fetchFullResponse(ctx.forCache(), bypass, reservation));
  executionCtx.waitUntil(filled.then((isStored) => end(isStored, edge.now())));
  return 'whole-follows';
}

async function fetchFullResponse(
  ctx: RequestContext,
  bypass: Miss | null,
  reservation: Reservation,
): Promise<boolean> {
  const { urls, now } = ctx.edge;
  const { key } = ctx.keyedUrl;
  const running = urls.peek(key)?.fetches(now()) ?? [];
  if (bypass && running.some(({ request }) => request.form === 'full')) return true;
  const miss = bypass ?? (await acquireLease(ctx, key));
  if (typeof miss === 'boolean') return miss;
  const leaseId = miss.type === 'forward' && miss.lease !== null ? fetchIdOf(miss.lease) : null;
  const cached = { ...miss, fetch: urls.beginFetch(key, sharingRequestOf(ctx), leaseId, now()) };
  // It may revalidate a response that was read before the others arrived.
  if (!bypass) cached.fetch.servesUpTo = 0;
  const stopRenewing = holdLease(ctx, cached);
  return fetchForCache(ctx, cached, reservation).finally(stopRenewing);
}

/** Returns the miss with the lease. Without a lease, returns whether the full response is known to be stored. */
async function acquireLease(ctx: RequestContext, key: string): Promise<CacheForward | boolean> {
  const lookup = await lookUp(ctx, { level: 'bounded', wantLease: true });
  const cached = toCacheResult(lookup, key);
  if (cached.type === 'hit') {
    discard(cached.body);
    if (cached.refresh !== null) releaseLease(ctx, cached.refresh);
    return true;
  }
  if (cached.type !== 'forward') return false;
  if (cached.lease === null) {
    // Another request is fetching it.
    discardStale(cached);
    return false;
  }
  return cached;
}
