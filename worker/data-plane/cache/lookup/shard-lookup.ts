// Looks a request up after a miss in the isolate's memory: in the data center's cache, then in the shard. This is also
// the wait loop of request coalescing: one request gets the shard's lease (the permission to fetch and store the
// response), and the others wait for its response. Requests that wait for the same fetch in an isolate form a flight,
// whose leader queries the shard for all.

import {
  type AwaitedVariant,
  awaitsSame,
  variantAwaitedBy,
  type WaitingRequest,
} from '../../../../core/cache/coalescing/awaited-variant.ts';
import { type FlightHint, flightKeyOf, isReloadReason } from '../../../../core/cache/coalescing/flight-id.ts';
import {
  type ConfirmationRequest,
  FlightWaiter,
  WAIT_LIMITS,
} from '../../../../core/cache/coalescing/flight-waiter.ts';
import type { Confirmation } from '../../../../core/cache/coalescing/flights.ts';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { isPartialRequest, withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { type Fields, fieldValue } from '../../../../core/http/fields.ts';
import {
  type Bookmark,
  decodeBookmark,
  mergeBookmarks,
} from '../../../../core/replication/client/bookmark.ts';
import { bookmarkForShardMap } from '../../../../core/replication/client/bookmark-epoch.ts';
import { allowsCopies, type Consistency } from '../../../../core/replication/client/read-level.ts';
import { fetchIdOf } from '../../../../core/replication/state/commands.ts';
import { shardOfKey } from '../../../../core/sharding/key-owners.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import { keyInPool, keyOfFailedOverFetch } from '../../../isolate/uncacheable-keys.ts';
import type { Lookup, LookupOptions } from '../../../shards/cache-client.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { type LookupResult, lookupSignature, speculativeLookups } from '../../request/speculative-result.ts';
import {
  type CacheForward,
  type CacheHit,
  type CacheResult,
  discardBodies,
  type KeyedLookup,
} from '../cache-result.ts';
import { joinFlight, rangeFromFlight, WAIT } from '../coalescing/join-flight.ts';
import { releaseLeaseInBackground } from '../coalescing/lease.ts';
import { RemoteFetch } from '../coalescing/remote-fetch.ts';
import { staleWhileOtherRevalidates } from '../coalescing/stale-turns.ts';
import { lookUpInDatacenter } from '../copies/datacenter-lookup.ts';
import { withBodyInMemory } from '../copies/large-copies.ts';
import { cacheHitInMemory, lookUpInMemory } from '../copies/memory-lookup.ts';
import { adoptRenewal, recordShardContact } from '../copies/renew-copies.ts';
import { bypassShard } from '../fill/shard-bypass.ts';
import { admissionOptionsOf } from '../shard/admission-options.ts';
import { retryInvalidations } from '../shard/purge-keys.ts';
import { toCacheResult } from '../shard/reply-to-result.ts';
import { lookupOptionsOf, sendLookup } from '../shard/send-lookup.ts';

export async function lookUpInShard(ctx: RequestContext, keyed: KeyedLookup): Promise<CacheResult> {
  const { edge, method, fields, route } = ctx;
  retryInvalidations(ctx);
  if (edge.invalidations.has(keyed.key)) return bypassShard(ctx, keyed);
  const flightKey = edge.flights.likelyKey(keyed.key, { keyParts: keyed.keyParts, fields });
  // If another request is fetching the response, it has already checked the data center's cache.
  const mayUseCopies =
    allowsCopies(route.cache.consistency) && edge.flights.findBusyOrLocal(flightKey, edge.now()) === null;
  const datacenterHit =
    mayUseCopies && edge.platformCache.isAvailable ? await lookUpAmongNeighbors(ctx, keyed) : null;
  if (datacenterHit !== null) return datacenterHit;
  const isRangeRequest = isPartialRequest({ method, fields });
  const rangeHit = isRangeRequest ? await rangeFromFlight(ctx, keyed) : null;
  if (rangeHit === null) return new ShardLookup(ctx, keyed, flightKey, isRangeRequest).run();
  advanceBookmark(ctx, rangeHit.confirmation);
  return rangeHit.hit;
}

async function lookUpAmongNeighbors(ctx: RequestContext, keyed: KeyedLookup): Promise<CacheHit | null> {
  const { edge, snapshot } = ctx;
  const { groupId } = groupOfKey(snapshot.shardMap, keyed.key);
  if (edge.refreshAhead.hasNeighbors(edge.now()) && !edge.copyFreshness.mayShare(groupId, edge.now())) {
    await adoptRenewal(ctx, groupId);
    const renewed = lookUpInMemory(ctx, keyed, edge.now());
    if (renewed !== null) return renewed;
  }
  return (await lookUpInDatacenter(ctx, keyed)) ?? staleWhileOtherRevalidates(ctx, keyed);
}

/** After the shard's reply, the request has its result, waits, or may join a fetch at once. */
type Step = { readonly type: 'result'; readonly result: CacheResult } | { readonly type: 'wait' | 'join' };

class ShardLookup {
  readonly #ctx: RequestContext;
  readonly #keyed: KeyedLookup;
  /** The request headers that are sent to the shard. */
  readonly #fields: Fields;
  /** True if another request's response could satisfy this one. */
  readonly #mayWait: boolean;
  readonly #mayJoinWithoutLookup: boolean;
  readonly #waiter: FlightWaiter;
  readonly #otherIsolateFetch: RemoteFetch;
  /** Identifies the request across repeated lookups. */
  readonly #requesterId: string;
  /** The log positions that the client's session has seen. */
  readonly #bookmark: Bookmark;
  #hint: FlightHint = {};
  /** Set once the request waits. A reload may share a validation that is sent later than this. */
  #validatedAfter: number | undefined;

  constructor(ctx: RequestContext, keyed: KeyedLookup, flightKey: string, isRangeRequest: boolean) {
    const { edge, method, route } = ctx;
    this.#ctx = ctx;
    this.#keyed = keyed;
    // A response to one range is of no use to most other requests.
    this.#mayWait = method === 'GET' && !isRangeRequest;
    this.#fields = isRangeRequest ? ctx.fields : withoutRange(ctx.fields);
    this.#requesterId = edge.newRequestId();
    this.#bookmark = route.cache.consistency === 'session' ? sessionOf(ctx) : {};
    this.#mayJoinWithoutLookup = this.#mayWait && mayJoinWithoutLookup(this.#fields);
    this.#waiter = new FlightWaiter(
      edge.flights,
      flightKey,
      edge.now(),
      WAIT_LIMITS,
      this.#mayJoinWithoutLookup,
    );
    this.#otherIsolateFetch = new RemoteFetch(ctx, keyed, this.#waiter, () => this.#waitingRequest());
  }

  async run(): Promise<CacheResult> {
    try {
      return await this.#run();
    } finally {
      this.#otherIsolateFetch.withdrawClaim();
    }
  }

  async #run(): Promise<CacheResult> {
    const { edge, route } = this.#ctx;
    const wait = this.#waiter;
    const beganAt = edge.now();
    const early = speculativeLookups.get(this.#ctx.state);
    // The holder of the lease must not join the requests that wait for it.
    const leased = early && (await early.hasLease()) ? await this.#queryShard(edge.now()) : null;
    if (leased?.type === 'result') return leased.result;
    if (this.#mayJoinWithoutLookup && !wait.hasJoined && !this.#isWaitFutile(beganAt))
      await this.#joinWithoutLookup();
    for (;;) {
      const joined = this.#mayWait ? joinFlight(this.#ctx, wait, this.#keyed, this.#hint) : WAIT;
      if (joined.type === 'joined') {
        wait.resign();
        advanceBookmark(this.#ctx, joined.confirmation);
        return joined.hit;
      }
      if (joined.type === 'move') {
        this.#hint = joined.hint;
        wait.quit();
      }
      const cannotShare = !this.#mayWait || joined.type === 'alone' || this.#isWaitFutile(beganAt);
      const sentAt = edge.now();
      const step = wait.poll(sentAt, cannotShare) === 'lookup' ? await this.#waitOrQuery(sentAt) : null;
      if (step?.type === 'result') return step.result;
      if (step?.type === 'join') continue;
      await sleep(wait.backOff());
      const mayUseMemory = allowsCopies(route.cache.consistency);
      const found = mayUseMemory ? lookUpInMemory(this.#ctx, this.#keyed, edge.now()) : null;
      if (found !== null) return { ...found, collapsed: wait.hasJoined };
    }
  }

  /** Joins a request of this isolate or data center that waits for the same variant already. */
  async #joinWithoutLookup(): Promise<void> {
    const { edge } = this.#ctx;
    const localVariant = this.#waiter.awaitedVariant(edge.now());
    const variant =
      localVariant !== null && awaitsSame(this.#waitingRequest(), localVariant)
        ? localVariant
        : await this.#otherIsolateFetch.findVariantAwaitedInDatacenter(true);
    if (variant === null) return;
    this.#waiter.join(edge.now());
    this.#waiter.announceVariant(variant);
  }

  #waitingRequest(): WaitingRequest {
    const { keyParts, isAlias } = this.#keyed;
    const fallback = this.#ctx.currentFallbackPool();
    return { routeId: this.#ctx.route.id, fields: this.#fields, keyParts, isAlias, fallback };
  }

  /**
   * Returns null if the result depends on this request's own directives, or does not reveal by which fields responses
   * vary.
   */
  #variantOf({ forward, stale }: CacheForward): AwaitedVariant | null {
    const isVaryKnown = forward === 'uri-miss' || (forward === 'stale' && stale !== null);
    if (!isVaryKnown || !this.#mayJoinWithoutLookup) return null;
    return variantAwaitedBy(this.#waitingRequest(), stale?.stored.vary.map(([name]) => name) ?? []);
  }

  #isWaitFutile(beganAt: number): boolean {
    const { uncacheable } = this.#ctx.edge;
    const { key } = this.#keyed;
    const isUncacheable = uncacheable.has(keyInPool(key, this.#ctx.currentFallbackPool()));
    return isUncacheable || uncacheable.hasSince(keyOfFailedOverFetch(key), beganAt);
  }

  async #waitOrQuery(nowMs: number): Promise<Step> {
    if (!this.#otherIsolateFetch.isKnown || !this.#waiter.mayWaitRemotely(nowMs))
      return this.#queryShard(nowMs);
    this.#waiter.heartbeat(nowMs);
    const waited = await this.#otherIsolateFetch.wait(() =>
      this.#lookupOptions(this.#ctx.route.cache.consistency),
    );
    if (waited.type === 'looked-up') return this.#handleReply(waited.lookup, waited.sentAt, null);
    if (waited.type === 'nothing') return { type: 'wait' };
    this.#waiter.endFlight();
    return { type: 'result', result: { ...waited.hit, collapsed: true } };
  }

  #lookupOptions(level: Consistency): LookupOptions {
    const { edge, snapshot, method, route } = this.#ctx;
    return lookupOptionsOf(this.#ctx, {
      ...this.#keyed,
      level,
      bookmark: this.#bookmark,
      fields: this.#fields,
      wantLease: method === 'GET',
      asker: this.#requesterId,
      hint: this.#hint,
      validatedAfter: this.#validatedAfter,
      ...admissionOptionsOf(snapshot, route, this.#ctx.received),
      seenT: edge.copyFreshness.lastSeenChangeAt(groupOfKey(snapshot.shardMap, this.#keyed.key).groupId),
    });
  }

  async #queryShard(nowMs: number): Promise<Step> {
    const { route } = this.#ctx;
    const wait = this.#waiter;
    // Joining a fetch before its response is stored needs a linearizable read, to rule out a purge.
    const confirmation = this.#mayWait ? wait.confirmationRequest(nowMs) : null;
    const level = confirmation?.level ?? route.cache.consistency;
    const { lookup, sentAt } = await lookUpOnce(this.#ctx, nowMs, this.#lookupOptions(level));
    if (lookup.type !== 'decision') {
      if (confirmation === null) {
        if (this.#mayWait) wait.endFlight();
        return { type: 'result', result: await this.#afterFailure(lookup) };
      }
      // The shard is unavailable, but this isolate may still be fetching the response.
      wait.resign();
      return { type: 'wait' };
    }
    return this.#handleReply(lookup, sentAt, confirmation);
  }

  async #handleReply(
    lookup: Lookup,
    sentAt: number,
    confirmation: ConfirmationRequest | null,
  ): Promise<Step> {
    const { edge, route } = this.#ctx;
    const { consistency } = route.cache;
    const wait = this.#waiter;
    const result = toCacheResult(lookup, this.#keyed.key);
    advanceBookmark(this.#ctx, lookup);
    recordShardContact(edge, lookup, sentAt);
    if (result.type === 'forward' && this.#shouldServeStale(result, lookup)) {
      wait.endFlight();
      releaseLeaseInBackground(this.#ctx, result);
      return { type: 'result', result: { ...result, lease: null, skipsOrigin: true } };
    }
    if (result.type === 'forward' && this.#mayWait) {
      edge.flights.recordSample(result.key, result.stale?.stored ?? result.sibling ?? null);
      wait.moveTo(flightKeyOf(result.key, result.flight), edge.now());
    }
    const { isFirst = false, takenBy } = lookup;
    if (result.type !== 'forward' || result.lease !== null || !this.#mayWait || isFirst) {
      // This request does not wait. If it fetches, the others go on waiting for it, unless its response will not be
      // stored.
      const fetchesForAll = result.type === 'forward' && !isFirst;
      if (this.#mayWait && fetchesForAll) wait.leave();
      else if (this.#mayWait) wait.endFlight();
      if (result.type !== 'hit') return { type: 'result', result };
      const hit = wait.hasJoined ? { ...result, collapsed: true } : result;
      if (allowsCopies(consistency))
        return { type: 'result', result: await this.#cacheInMemory(lookup, hit, sentAt) };
      return { type: 'result', result: { ...hit, isBodyUnshared: lookup.isBodyUnshared } };
    }
    // Another request is fetching it. Wait for its response, if it can be shared and comes soon.
    const fetchId = takenBy ? fetchIdOf(takenBy) : null;
    const isUsable = isWorthWaitingFor(result);
    wait.recordFetch(fetchId);
    if (!wait.shouldWait(isUsable)) {
      wait.leave();
      return { type: 'result', result: { ...result, reason: 'fetch-under-way' } };
    }
    wait.join(edge.now());
    // Whatever the clocks say, the response that the request has just refused is too old.
    this.#validatedAfter ??= Math.max(this.#ctx.startedAt, result.stale?.stored.requestedAt ?? 0);
    discardBodies(result);
    const variant = this.#variantOf(result);
    wait.announceVariant(variant);
    this.#otherIsolateFetch.recordReply(lookup, variant);
    const mayJoin = confirmation !== null && fetchId !== null && wait.confirm(confirmation, fetchId, lookup);
    return { type: mayJoin ? 'join' : 'wait' };
  }

  /**
   * True if another request's fetch has shown that the origin fails or hangs, and `stale-if-error` covers this request.
   * A request that gets the lease without having waited tries the origin itself, so a recovery is noticed at once.
   */
  #shouldServeStale({ stale, lease }: CacheForward, { failedPool }: Lookup): boolean {
    const ctx = this.#ctx;
    const { edge, route } = ctx;
    if (stale === null || (lease !== null && !this.#waiter.hasJoined)) return false;
    const hasFailed = failedPool === (ctx.currentFallbackPool() ?? ctx.splitPool ?? route.pool);
    const hangs = lease === null && this.#waiter.hasTimedOut(edge.now());
    if (!hasFailed && !hangs) return false;
    return (
      decideOnOriginFailure(stale.stored, ctx, { type: 'unreachable' }, edge.now(), route.cache) ===
      'serve-stale'
    );
  }

  async #cacheInMemory(lookup: Lookup, hit: CacheHit, sentAt: number): Promise<CacheResult> {
    const { key } = this.#keyed;
    const buffered = await withBodyInMemory(this.#ctx, key, lookup, hit);
    if (buffered === null)
      return this.#afterFailure({ type: 'unavailable', detail: 'a cached body was truncated' });
    cacheHitInMemory(this.#ctx, key, lookup, buffered, sentAt);
    return buffered;
  }

  async #afterFailure(failure: ShardFailure): Promise<CacheResult> {
    if (failure.type === 'unavailable' && failure.isShed) return { type: 'shed' };
    const { edge, snapshot, executionCtx } = this.#ctx;
    edge.snapshots.resetAgeLimits();
    edge.telemetry.shardIncident(
      'cache-bypassed',
      shardOfKey(snapshot.shardMap, this.#keyed.key),
      executionCtx,
    );
    return bypassShard(this.#ctx, this.#keyed);
  }
}

/** Queries the shard, unless the request's speculative lookup already has the result. */
async function lookUpOnce(
  ctx: RequestContext,
  sentAt: number,
  options: LookupOptions,
): Promise<LookupResult> {
  const early = speculativeLookups.get(ctx.state);
  const result = early && (await early.take(lookupSignature(ctx.snapshot.shardMap, options)));
  return result ?? { lookup: await sendLookup(ctx, options), sentAt };
}

/** Adds a group's log position to the bookmark of the client's session. */
function advanceBookmark(ctx: RequestContext, { groupId, bookmark }: Confirmation): void {
  if (ctx.route.cache.consistency !== 'session') return;
  const map = ctx.edge.shards.router.newest(ctx.snapshot.shardMap);
  ctx.session = bookmarkForShardMap(mergeBookmarks(sessionOf(ctx), { [groupId]: bookmark }), map);
}

/** A request with cache directives must query the shard first to learn whether there is a fetch to wait for. */
function mayJoinWithoutLookup(fields: Fields): boolean {
  return !fields.some(([name]) => name === 'cache-control' || name === 'pragma');
}

/** False if another request's response could not satisfy this one, because each must revalidate it by itself. */
function isWorthWaitingFor({ reason, stale, flight }: CacheForward): boolean {
  // A shard of an earlier release names no flight, and lets no reload share a validation.
  if (isReloadReason(reason) && flight === undefined) return false;
  if (REQUEST_SPECIFIC_REASONS.has(reason)) return false;
  return stale === null || stale.stored.freshUntilAt > stale.stored.receivedAt;
}

const REQUEST_SPECIFIC_REASONS = new Set(['no-cache', 'personal', 'request-min-fresh']);

/** The log positions that the client's session has seen. An unreadable bookmark counts as none. */
export function sessionOf({ received }: RequestContext): Bookmark {
  const reading = decodeBookmark(fieldValue(received, 'roundel-bookmark') ?? '');
  return reading.type === 'bookmark' ? reading.bookmark : {};
}
