// The load balancer's step of the request path: fetches the response from a backend, and streams it to the client.
// A route with a cache takes the same steps in serve-miss.ts, with those of the cache in between.
import { mayInvalidate } from '../../core/cache/purging/invalidation.ts';
import { fetchOrigin } from './attempts/fetch-origin.ts';
import { mirror } from './attempts/mirror.ts';
import { selectPool } from './attempts/select-pool.ts';
import { recipientOf } from './cache/coalescing/resume-body.ts';
import { invalidate, invalidateIfCancelled } from './cache/fill/invalidate.ts';
import { gatherBody } from './relay/gather-body.ts';
import { relayResponse } from './relay/relay-response.ts';
import { streamBody } from './relay/stream-body.ts';
import { reportDroppedHeaders, reportIgnoredAddress } from './request/report-address.ts';
import { serveMiss } from './serve-miss.ts';
import type { MissHandler } from './slices/sliced-request.ts';

export const serveFromOrigin: MissHandler = (ctx, cached, slicing) => {
  ctx.mayPurge = mayInvalidate(ctx.method) && ctx.snapshot.config.routes.some(({ cache }) => cache.enabled);
  const served = fetchAndRelay(ctx, cached, slicing);
  // At a reset, the runtime would end the write before its purge. attempts/abandoned.ts decides instead.
  if (ctx.mayPurge) ctx.executionCtx.waitUntil(served.catch(() => {}));
  return served;
};

const fetchAndRelay: MissHandler = async (ctx, cached, slicing) => {
  reportIgnoredAddress(ctx);
  reportDroppedHeaders(ctx);
  if (cached.type !== 'off') return await serveMiss(ctx, cached, slicing);
  const pool = await selectPool(ctx);
  mirror(ctx);
  // Picks a backend, and retries.
  const origin = await fetchOrigin(ctx, pool, ctx.fields);
  if (origin.type === 'failed') return await invalidateIfCancelled(ctx, pool).then(() => origin.error);
  // A successful write purges its URL, which another route may cache.
  await invalidate(ctx, origin);
  const gathered = await gatherBody(ctx.request.method, origin);
  return await relayResponse(ctx, gathered, streamBody(ctx, gathered, recipientOf));
};
