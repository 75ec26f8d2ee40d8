// The fill lease (cache lock) behind request coalescing: it lets one request fetch a response for all that wait for it.
// The request renews the lease while it fetches, and finishes even if its client disconnects. A lease that is not
// renewed expires after a few seconds, and another request takes over. Requests of the same isolate also learn of the
// fetch in memory.
import type { BypassFetch } from '../../../../core/cache/coalescing/bypass-fetches.ts';
import { flightKeyOf } from '../../../../core/cache/coalescing/flight-id.ts';
import { LocalFetch } from '../../../../core/cache/coalescing/local-fetch.ts';
import { requestControlOf } from '../../../../core/cache/serving/reuse.ts';
import { isPartialRequest } from '../../../../core/cache/storing/range-fill.ts';
import { namesDirective } from '../../../../core/http/caching/cache-control.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import type { FillToken } from '../../../../core/replication/state/commands.ts';
import { fetchIdOf } from '../../../../core/replication/state/commands.ts';
import type { RuntimePool } from '../../../isolate/runtime-pool.ts';
import { keyInPool } from '../../../isolate/uncacheable-keys.ts';
import { fetchOrigin, type OriginOutcome } from '../../attempts/fetch-origin.ts';
import { fallbackInUse } from '../../pools/choose-pool.ts';
import { type RequestContext, withoutConditions } from '../../request/request-context.ts';
import { type CacheForward, discardBodies, type Miss } from '../cache-result.ts';

/** Well below the TTL of a lease (core/replication/state/limits). */
const RENEW_EVERY_MS = 1_500;

/**
 * False for all but a full GET. A range request has a fill token (the permission to store), but no other request waits
 * for it.
 */
export function holdsLease({ request: { method }, fields }: RequestContext): boolean {
  return method === 'GET' && !isPartialRequest({ method, fields });
}

interface Leased {
  readonly key: string;
  readonly lease: FillToken | null;
}

/** Renews the lease, and keeps the request alive, until the returned function is called. */
export function holdLease(ctx: RequestContext, cached: Miss): () => void {
  if (cached.type === 'bypass' && cached.leads) return holdBypassFetch(ctx, cached.leads);
  if (cached.type !== 'forward' || cached.lease === null || !holdsLease(ctx)) return () => {};
  const { key, lease } = cached;
  const { edge } = ctx;
  ctx.isFetchShared = true;
  const localFetch = new LocalFetch(fetchIdOf(lease), edge.now());
  edge.flights.setLocalFetch(flightKeyOf(key, cached.flight), localFetch, edge.now());
  const fallback = ctx.currentFallbackPool();
  const stopRenewing = startRenewingLease(ctx, key, lease, () => {
    localFetch.heartbeat(edge.now());
    if (fallback === null || fallback === latestFallback(ctx)) return;
    // The outage is over, so this fetch can serve no other request. The next one gets the lease.
    localFetch.end();
    releaseLeaseInBackground(ctx, cached);
  });
  return () => {
    // If the response was shared, `finishFill` ends this after storing it.
    if (localFetch.response === null) localFetch.end();
    stopRenewing();
  };
}

/**
 * The fallback pool in use by the latest health statuses. A request keeps the snapshot that it began with, so
 * `currentFallbackPool` never sees them change.
 */
function latestFallback(ctx: RequestContext): string | null {
  const { edge, route, splitPool, target, received, clientIp, request } = ctx;
  const snapshot = edge.snapshots.peek() ?? ctx.snapshot;
  const selection = { snapshot, target, received, clientIp, request };
  return fallbackInUse(edge, selection, splitPool ?? route.pool ?? '', edge.now());
}

/** Holds the lease of a background fetch, which other requests do not wait for. */
export function holdBackgroundLease(ctx: RequestContext, { key, lease }: Leased): () => void {
  return lease === null || !holdsLease(ctx) ? () => {} : startRenewingLease(ctx, key, lease, () => {});
}

function holdBypassFetch(ctx: RequestContext, running: BypassFetch): () => void {
  const { edge } = ctx;
  ctx.isFetchShared = true;
  const stopRenewing = keepAlive(ctx, () => running.heartbeat(edge.now()));
  return () => {
    if (running.response === null) edge.bypassFetches.end(running, null);
    stopRenewing();
  };
}

export function startRenewingLease(
  ctx: RequestContext,
  key: string,
  lease: FillToken,
  heartbeat: () => void,
): () => void {
  return keepAlive(ctx, () => {
    heartbeat();
    ctx.executionCtx.waitUntil(ctx.edge.shards.cache.renew(ctx.snapshot.shardMap, key, lease));
  });
}

function keepAlive({ executionCtx }: RequestContext, heartbeat: () => void): () => void {
  let timer: ReturnType<typeof setTimeout>;
  const { promise: stopped, resolve: stopRenewing } = Promise.withResolvers<void>();
  executionCtx.waitUntil(stopped);
  const renewLater = (): void => {
    timer = setTimeout(() => {
      heartbeat();
      renewLater();
    }, RENEW_EVERY_MS);
  };
  renewLater();
  return () => {
    clearTimeout(timer);
    stopRenewing();
  };
}

/**
 * Returns a function to call for each piece of the body. It renews the lease, which therefore expires if the origin
 * stalls.
 */
export function reportProgress(ctx: RequestContext, key: string, token: FillToken): () => void {
  if (!holdsLease(ctx)) return () => {};
  const { edge, snapshot, executionCtx } = ctx;
  let renewedAt = edge.now();
  return () => {
    const nowMs = edge.now();
    if (nowMs - renewedAt < RENEW_EVERY_MS) return;
    renewedAt = nowMs;
    executionCtx.waitUntil(edge.shards.cache.renew(snapshot.shardMap, key, token));
  };
}

/** Set `failedPool` if that pool has failed the fetch. The requests that wait for it then get the stale response. */
export function releaseLeaseInBackground(
  ctx: RequestContext,
  { key, lease }: Leased,
  failedPool?: string,
): void {
  if (lease !== null) ctx.executionCtx.waitUntil(releaseLease(ctx, key, lease, failedPool));
}

export async function releaseLease(
  ctx: RequestContext,
  key: string,
  token: FillToken,
  failedPool?: string,
): Promise<void> {
  if (holdsLease(ctx)) await ctx.edge.shards.cache.release(ctx.snapshot.shardMap, key, token, failedPool);
}

/** The request's headers, without its conditions if the response may fill the cache: a 304 would serve only this client. */
export function fieldsToFill(ctx: RequestContext, { key, lease }: Leased, pool: RuntimePool): Fields {
  const mayFill =
    lease !== null &&
    holdsLease(ctx) &&
    // Responses to credentials are seldom shared.
    ctx.credentials.headers.length === 0 &&
    !ctx.edge.uncacheable.has(keyInPool(key, ctx.fallbackNameOf(pool))) &&
    !namesDirective(requestControlOf(ctx, ctx.route.cache.requestDirectives), 'no-store');
  return mayFill ? withoutConditions(ctx.fields) : ctx.fields;
}

/** Records that the origin has not seen the client's conditions, so that the edge evaluates them. */
export function markUnconditional(
  ctx: RequestContext,
  outcome: OriginOutcome,
  fields: Fields,
): OriginOutcome {
  const isUnconditional = outcome.type === 'responded' && fields.length < ctx.fields.length;
  return isUnconditional ? { ...outcome, isUnconditional } : outcome;
}

/** Fetches from the origin. On failure, releases the lease and discards the stored bodies. */
export async function fetchUnderLease(
  ctx: RequestContext,
  cached: CacheForward,
  pool: RuntimePool,
  fields: Fields,
): Promise<OriginOutcome> {
  const outcome = await fetchOrigin(ctx, pool, fields);
  if (outcome.type === 'failed') {
    releaseLeaseInBackground(ctx, cached);
    discardBodies(cached);
  }
  return outcome;
}
