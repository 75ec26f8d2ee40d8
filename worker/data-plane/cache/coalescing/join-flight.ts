// Request coalescing within an isolate: lets a waiting request use a response that another request is still fetching (a
// flight). The shard must have confirmed that there was no purge since the fetch began, and the response must satisfy
// this request too.

import { decideOnMismatch, type FlightHint } from '../../../../core/cache/coalescing/flight-id.ts';
import { type FlightWaiter, waitsForLength } from '../../../../core/cache/coalescing/flight-waiter.ts';
import type { Confirmation } from '../../../../core/cache/coalescing/flights.ts';
import { confirmsFetch, JOIN_LEVEL } from '../../../../core/cache/coalescing/joining.ts';
import type { SharedResponse } from '../../../../core/cache/coalescing/local-fetch.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { jsonEquals } from '../../../../core/config/values/json.ts';
import { requestedRanges } from '../../../../core/http/caching/ranges.ts';
import { fieldValue } from '../../../../core/http/fields.ts';
import { fetchIdOf } from '../../../../core/replication/state/commands.ts';
import { discard } from '../../../../runtime/discard.ts';
import { SharedBodyReader } from '../../bodies/send-shared.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { lookUp } from '../shard/send-lookup.ts';

export type Joined =
  | { readonly type: 'joined'; readonly hit: CacheHit; readonly confirmation: Confirmation }
  /** The response cannot be used for this request, which looks for another flight. */
  | { readonly type: 'move'; readonly hint: FlightHint }
  /** Nothing has arrived yet, or the next fetch may serve this request. */
  | { readonly type: 'wait' }
  /** The response cannot be used for this request, which must go to the origin itself. */
  | { readonly type: 'alone' };

export const WAIT = { type: 'wait' } as const;

/** `hint` has led the request to this flight. */
export function joinFlight(
  ctx: RequestContext,
  wait: FlightWaiter,
  keyed: KeyedLookup,
  hint: FlightHint,
): Joined {
  const nowMs = ctx.edge.now();
  const shared = wait.sharedResponse(nowMs);
  if (shared === null) return WAIT;
  const { groupId, bookmark } = shared;
  const hit = hitOfShared(ctx, shared, keyed);
  if (hit.type === 'hit') return { type: 'joined', hit, confirmation: { groupId, bookmark } };
  if (hit.reason === undefined) return hit;
  const next = decideOnMismatch(shared, ctx.fields, hit.reason, nowMs);
  if (typeof next === 'string') return { type: next };
  // A request that is too late for two responses in a row would otherwise follow one fetch after the other.
  if (next.round !== undefined && hint.round !== undefined) return { type: 'alone' };
  const moved = { ...hint, ...next };
  return jsonEquals(moved, hint) ? hit : { type: 'move', hint: moved };
}

/** Turns a shared response into a hit if it satisfies this request. The caller must have ruled out a purge. */
export function hitOfShared(
  ctx: RequestContext,
  { stored, body }: SharedResponse,
  { keyParts, isAlias }: KeyedLookup,
): CacheHit | { readonly type: 'wait' | 'alone'; readonly reason?: string } {
  const { edge, request, fields, route } = ctx;
  const nowMs = edge.now();
  const requested = {
    method: request.method,
    fields,
    keyParts,
    isAlias,
    fallback: ctx.currentFallbackPool(),
    validatedAfter: ctx.startedAt,
  };
  const { decision } = decideReuse(requested, [stored], nowMs, route.cache);
  if (decision.type !== 'hit') {
    return { type: decision.reason === 'vary-miss' ? 'wait' : 'alone', reason: decision.reason };
  }
  // The response was stale when it came. Once it is stored, one request will refresh it.
  if (decision.refresh) return WAIT;
  const { ttlSeconds } = decision;
  const hit = { type: 'hit', stored, span: null, ttlSeconds, refresh: null, collapsed: true } as const;
  if (body instanceof Uint8Array) return { ...hit, body, bodyBytes: body.byteLength };
  if (!body.isKept || waitsForLength(stored, body, nowMs)) return WAIT;
  const reader = new SharedBodyReader(body, edge.now);
  return { ...hit, body: reader, bodyBytes: body.lengthBytes ?? 0 };
}

/** A range is waited for if it begins at most this far beyond the last byte received. */
const NEAR_BYTES = 1_048_576;

/**
 * Serves a range from a full response that this isolate is fetching. Returns null if there is none, the range is too
 * far ahead, or the response is unsuitable. The range is then requested from the origin.
 */
export async function rangeFromFlight(
  ctx: RequestContext,
  keyed: KeyedLookup,
): Promise<{ readonly hit: CacheHit; readonly confirmation: Confirmation } | null> {
  const { edge, snapshot, fields, executionCtx } = ctx;
  const { key } = keyed;
  const flightKey = edge.flights.likelyKey(key, { keyParts: keyed.keyParts, fields });
  const localFetch = edge.flights.runningLocalFetch(flightKey, edge.now());
  if (localFetch === null || localFetch.response === null || !isRangeWithinReach(ctx, localFetch.response))
    return null;
  // As for every request that joins a fetch, a linearizable read must confirm that there was no purge since it began.
  const lookup = await lookUp(ctx, { level: JOIN_LEVEL, fields: withoutRange(fields), wantLease: true });
  if (lookup.type !== 'decision') return null;
  discard(lookup.body);
  // The fetch has ended meanwhile, so this lookup got the lease.
  if (lookup.lease !== null)
    executionCtx.waitUntil(edge.shards.cache.release(snapshot.shardMap, key, lookup.lease));
  const nowMs = edge.now();
  const { response } = localFetch;
  const isConfirmed = confirmsFetch(lookup.takenBy ? fetchIdOf(lookup.takenBy) : null, localFetch);
  if (!isConfirmed || response === null || !localFetch.isAlive(nowMs)) return null;
  const hit = hitOfShared(ctx, response, keyed);
  return hit.type === 'hit'
    ? { hit, confirmation: { groupId: lookup.groupId, bookmark: lookup.bookmark } }
    : null;
}

/** True for a single range whose first byte has arrived or will arrive soon. */
function isRangeWithinReach({ fields }: RequestContext, { body }: SharedResponse): boolean {
  if (body instanceof Uint8Array) return true;
  if (body.lengthBytes === null) return false;
  const requested = requestedRanges(fieldValue(fields, 'range') ?? '', body.lengthBytes);
  const [range] = requested.type === 'ranges' ? requested.ranges : [];
  if (requested.type !== 'ranges' || requested.ranges.length !== 1 || range === undefined) return false;
  return range.first <= body.receivedBytes + NEAR_BYTES;
}
