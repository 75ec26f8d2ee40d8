// Serves a request that its route's cache could not: fetches the response from a backend, and stores it while it streams
// to the client.
import { isSliced } from '../../core/cache/storing/slices.ts';
import { announceUnleasedFetch } from '../processes/peer-purge.ts';
import { selectPool } from './attempts/select-pool.ts';
import type { Miss } from './cache/cache-result.ts';
import { holdLease } from './cache/coalescing/lease.ts';
import { startBackgroundFill } from './cache/fill/background-fill.ts';
import { invalidate, invalidateIfCancelled } from './cache/fill/invalidate.ts';
import { store, storeRevalidated } from './cache/fill/store.ts';
import { isUnleased } from './cache/fill/unleased-fetch.ts';
import { forward } from './cache/forward/forward.ts';
import { noteHead, noteStale, respondFromStale, respondToMiss } from './cache/serving/build-response.ts';
import { gatherBody } from './relay/gather-body.ts';
import type { RequestContext } from './request/request-context.ts';
import type { HandlerResult } from './request/stage.ts';
import type { SlicedRequest } from './slices/sliced-request.ts';

export async function serveMiss(
  ctx: RequestContext,
  cached: Miss,
  slicing: SlicedRequest | null,
): Promise<HandlerResult> {
  if (isUnleased(cached)) announceUnleasedFetch(ctx.edge, ctx.executionCtx);
  const stopRenewing = holdLease(ctx, cached);
  const turnstile = ctx.isFetchShared ? ctx.edge.misses : null;
  try {
    if (turnstile) await turnstile.enter();
    const pool = await selectPool(ctx);
    // Picks a backend and retries (attempts/fetch-origin.ts). For a stale response, the request is conditional.
    const origin = await forward(ctx, cached, pool);
    if (origin.type === 'failed') return await invalidateIfCancelled(ctx, pool).then(() => origin.error);
    // The origin has confirmed the stale response, or has failed.
    if (origin.type === 'from-stale') {
      const isStored = await storeRevalidated(ctx, origin);
      if (slicing === null || !isSliced(origin.stored)) return respondFromStale(ctx, origin, isStored);
      return slicing.respond(origin.stored, noteStale(ctx, origin, isStored), origin.origin);
    }
    const backgroundFill = startBackgroundFill(ctx, cached, origin);
    // A successful write purges its URL.
    const invalidation = await invalidate(ctx, origin);
    const gathered = await gatherBody(ctx.request.method, origin);
    const stored = store(ctx, cached, gathered, backgroundFill);
    if (slicing !== null && stored.head && cached.type === 'forward')
      return slicing.respondToFirst(stored.head, noteHead(ctx, cached, gathered), gathered);
    // Awaiting the removal ensures that a client that has seen a page withdrawn is not served it again.
    if (stored.plan.type === 'none') await stored.plan.removal;
    return await respondToMiss(ctx, cached, gathered, { ...stored, invalidation });
  } finally {
    // From here on, the arriving body renews the lease.
    stopRenewing();
    turnstile?.leave();
  }
}
