// Serves requests whose shard is unreachable: their fetches are coalesced (core/cache/coalescing/bypass-fetches.ts),
// and the responses stay in the isolate's memory for the staleness bound (the longest time that a purge may go
// unnoticed). The usual rules decide what may be shared, and with whom.
//
// HEAD and range requests use a running fetch of the full response, and otherwise share fetches of their own kind. One
// range request goes first. If it starts no background fill (background-fill.ts), only equal ranges share a fetch.

import type { BypassFetch, Waiter } from '../../../../core/cache/coalescing/bypass-fetches.ts';
import { WAIT_LIMITS } from '../../../../core/cache/coalescing/flight-waiter.ts';
import { lengthOf } from '../../../../core/cache/coalescing/segments.ts';
import { JOIN_MS, WINDOW_BYTES } from '../../../../core/cache/coalescing/shared-body.ts';
import { withFallback } from '../../../../core/cache/fallback.ts';
import { canServe } from '../../../../core/cache/serving/respond.ts';
import { isPartialRequest, withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { concat } from '../../../../core/concat.ts';
import type { SelectingFields } from '../../../../core/http/caching/vary.ts';
import { type Fields, fieldValue } from '../../../../core/http/fields.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { BOUND_MS } from '../../../../core/replication/state/limits.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { BodyEnd, BufferOptions } from '../../bodies/body-source.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheResult, KeyedLookup, Miss } from '../cache-result.ts';
import { hitOfShared } from '../coalescing/join-flight.ts';
import { lookUpInMemory } from '../copies/memory-lookup.ts';
import { exchangeOf } from '../exchange.ts';
import { bufferOptionsFor } from './fill.ts';

const BYPASS = { type: 'bypass', forward: 'bypass', reason: 'shard-unavailable' } as const;

/** Requests with these headers, or with credentials, fetch apart from plain ones: their responses often cannot be shared. */
const SPECIAL = new Set(['cookie', 'cache-control', 'range']);

export async function bypassShard(ctx: RequestContext, keyed: KeyedLookup): Promise<CacheResult> {
  const { edge, route, method, fields } = ctx;
  const { bypassFetches, uncacheable } = edge;
  const isRangeRequest = isPartialRequest(ctx);
  const kindWaiter = waiterOf(ctx);
  const fullWaiter = { ...kindWaiter, id: idOf(ctx, 'GET', withoutRange(fields)) };
  const rangeWaiter = { ...kindWaiter, id: JSON.stringify([kindWaiter.id, fieldValue(fields, 'range')]) };
  const ownKeyed = { ...keyed, keyParts: keyPartsOf(ctx) };
  const givesUpAt = edge.now() + WAIT_LIMITS.waitMs;
  let running = null as BypassFetch | null;
  for (let pauseMs = WAIT_LIMITS.pauseMinMs; ; pauseMs = Math.min(2 * pauseMs, WAIT_LIMITS.pauseMaxMs)) {
    const nowMs = edge.now();
    const shared = running?.responseFor(kindWaiter, nowMs);
    // A range needs the length.
    if (shared && !(isRangeRequest && 'lengthBytes' in shared.body && shared.body.lengthBytes === null)) {
      const hit = hitOfShared(ctx, shared, running?.leader.id === fullWaiter.id ? keyed : ownKeyed);
      if (hit.type === 'hit') return hit;
      if (hit.type === 'alone' && shared.stored.part === null) return BYPASS;
    }
    if (allowsCopies(route.cache.consistency)) {
      const copy =
        lookUpInMemory(ctx, keyed, nowMs) ??
        (method === 'HEAD' ? lookUpInMemory(ctx, ownKeyed, nowMs) : null);
      if (copy !== null) return copy;
    }
    if (nowMs >= givesUpAt) return BYPASS;
    const waiter: Waiter = isRangeRequest && uncacheable.has(kindWaiter.id) ? rangeWaiter : kindWaiter;
    const fullFetch: BypassFetch | null = uncacheable.has(fullWaiter.id)
      ? null
      : bypassFetches.find(fullWaiter, nowMs);
    running = fullFetch ?? bypassFetches.join(waiter, nowMs);
    if (running === null) return BYPASS;
    if (running.leader === waiter) return { ...BYPASS, leads: running };
    // One request still leads, so that sharing resumes with the first good response after an error.
    if (uncacheable.has(running.leader.id)) return BYPASS;
    await sleep(pauseMs);
  }
}

/** Starts a coalesced fetch that has no client, such as a background fill. Returns null if another one is running. */
export function leadFetch(ctx: RequestContext): Miss | null {
  const waiter = waiterOf(ctx);
  const running = ctx.edge.bypassFetches.join(waiter, ctx.edge.now());
  return running?.leader === waiter ? { ...BYPASS, leads: running } : null;
}

/** A response to HEAD has no body, so it is kept under a key part that no GET has. */
function keyPartsOf(ctx: RequestContext): SelectingFields {
  const keyParts = ctx.keyPartsBy(ctx.fields);
  return ctx.method === 'HEAD' ? [...keyParts, ['request method', 'HEAD']] : keyParts;
}

function idOf(ctx: RequestContext, method = ctx.method, fields: Fields = ctx.fields): string {
  const { key, isAlias } = ctx.keyedUrl;
  const special = fields.map(([name]) => name).filter((name) => SPECIAL.has(name));
  return JSON.stringify([
    key,
    ctx.keyPartsBy(fields),
    ctx.currentFallbackPool(),
    isAlias,
    special,
    ctx.credentials,
    method,
    isPartialRequest({ method, fields }),
  ]);
}

function waiterOf(ctx: RequestContext): Waiter {
  const { edge, snapshot, route, fields } = ctx;
  const { invalidatedAt } = edge.memory(snapshot.config.l1.bytesMax);
  return {
    id: idOf(ctx),
    fields,
    arrivalNumber: edge.bypassFetches.arrive(),
    acceptsAfter: allowsCopies(route.cache.consistency)
      ? Math.max(edge.now() - reuseMsOf(ctx), invalidatedAt)
      : Infinity,
  };
}

/** Strict purges wait for the bound that the shard knows, and it may not have learned of one above the default. */
function reuseMsOf({ snapshot }: RequestContext): number {
  return Math.min(snapshot.config.staleness.boundMs, BOUND_MS);
}

export interface SharedBypass {
  readonly keep: BufferOptions;
  /** The body stays in memory until the promise resolves. */
  finish(end: BodyEnd): Promise<void> | undefined;
}

/**
 * Shares the response of the request that fetched (the leader) with the waiting ones. Returns null if it can serve no
 * other request.
 */
export function shareBypass(
  ctx: RequestContext,
  running: BypassFetch,
  origin: OriginResult,
  hasBackgroundFill: boolean,
): SharedBypass | null {
  const { edge, snapshot, route, method, fields } = ctx;
  const { response, receivedAt } = origin;
  const { key } = ctx.keyedUrl;
  const isHead = method === 'HEAD';
  const keyParts = withFallback(keyPartsOf(ctx), ctx.fallbackNameOf(origin.pool));
  const exchange = { ...exchangeOf(ctx, origin, isHead ? withoutRange(fields) : fields, 'GET'), keyParts };
  const decision = decideStorable(exchange, route.cache);
  const stored = decision.type === 'storable' ? decision.stored : null;
  const releaseWaiters = () => edge.uncacheable.add(running.leader.id);
  const isFresh = stored !== null && !stored.alwaysValidate && stored.freshUntilAt > receivedAt;
  const fits = isHead || (response.bodyBytes ?? 0) <= route.cache.maxObjectBytes;
  const isReusable =
    isFresh && (stored.part === null || (response.bodyBytes !== null && canServe(stored, ctx, receivedAt)));
  if (!isReusable || !fits) {
    releaseWaiters();
    return null;
  }
  edge.uncacheable.delete(running.leader.id);
  if (stored.part !== null && !hasBackgroundFill) edge.uncacheable.add(idOf(ctx));
  return {
    keep: bufferOptionsFor(ctx, origin, {
      share: (body) => edge.bypassFetches.share(running, { stored, body }, edge.now()),
      onProgress() {},
      onCopyDropped: (isUnshareable) => isUnshareable && releaseWaiters(),
    }),
    finish(end) {
      const received = end.type === 'complete' ? end.bytes : null;
      if (
        received !== null &&
        lengthOf(received) > WINDOW_BYTES &&
        !edge.budget.hasCapacity(lengthOf(received))
      ) {
        // There is no memory for a copy, so waiters that have yet to poll read the original.
        running.heartbeat(edge.now());
        return sleep(JOIN_MS).then(() => edge.bypassFetches.end(running, null));
      }
      const body = received && concat(received);
      edge.bypassFetches.end(running, body);
      if (body === null || !allowsCopies(route.cache.consistency)) return undefined;
      const sentAt = running.beganAt;
      const copy = { stored, body, requestedAt: sentAt, usableUntil: sentAt + reuseMsOf(ctx) };
      edge.memory(snapshot.config.l1.bytesMax).store(key, copy, edge.now());
      return undefined;
    },
  };
}
