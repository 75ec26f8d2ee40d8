// The one loop in which a request waits for another's fetch. It performs what `step` decides
// (core/cache/coalescing/wait.ts), until the request has a response or goes to the origin itself.

import { fitOf } from '../../../../core/cache/coalescing/fit.ts';
import type { LocalFetch, SharedResponse } from '../../../../core/cache/coalescing/local-fetch.ts';
import type { Flight } from '../../../../core/cache/coalescing/url-state.ts';
import {
  endFlight,
  type MissEvent,
  newWaiter,
  pauseMs,
  recordDelay,
  step,
  type WaitAction,
  type WaitEvent,
} from '../../../../core/cache/coalescing/wait.ts';
import { deadlineOf } from '../../../../core/cache/coalescing/wait-limits.ts';
import type { WaitOutcome } from '../../../../core/cache/coalescing/wait-outcomes.ts';
import { isLeader, type Waiter } from '../../../../core/cache/coalescing/waiter.ts';
import { HEAD_PART } from '../../../../core/cache/head-part.ts';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { isPartialRequest } from '../../../../core/cache/storing/range-fill.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import type { Wait } from '../../../../runtime/waits.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import { tryExtraWork } from '../../health/extra-work.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { SharedBodyReader } from '../../streaming/send-shared.ts';
import { type CacheForward, type CacheHit, type CacheResult, discardStale } from '../cache-result.ts';
import { holdsLease, releaseLease } from '../coalescing/lease.ts';
import { sharingRequestOf } from '../coalescing/outcome.ts';
import { lookUpInMemory } from '../copies/memory-lookup.ts';
import { BYPASS, reuseMsOf } from '../fill/unleased-fetch.ts';
import { RemoteFetch } from './remote-fetch.ts';
import { advanceBookmark, type ShardMiss, type ShardQuery } from './shard-query.ts';

type Progress = Exclude<WaitEvent, MissEvent> | ShardMiss;
type News = Progress | CacheResult;

export async function waitForFetch(
  query: ShardQuery,
  known: Waiter | null,
  first: News,
  remote = new RemoteFetch(query),
): Promise<CacheResult> {
  const waiter = known ?? waiterOf(query, false);
  const wait = query.ctx.edge.waits.join(waiter.url, query.ctx.request);
  try {
    return await runSteps(query, waiter, wait, first, remote);
  } finally {
    wait.leave();
  }
}

async function runSteps(
  query: ShardQuery,
  waiter: Waiter,
  wait: Wait,
  first: News,
  remote: RemoteFetch,
): Promise<CacheResult> {
  const { ctx } = query;
  const { edge } = ctx;
  let hasWaited = waiter.flight !== null;
  const conclude = (result: CacheResult, outcome: WaitOutcome): CacheResult => {
    if (outcome !== 'timed-out') remote.stop();
    if (!hasWaited && outcome !== 'timed-out') return result;
    ctx.state.wait = { ms: edge.now() - waiter.arrivedAt, outcome };
    return result.type === 'hit' ? { ...result, collapsed: true } : result;
  };
  for (let news = first; ;) {
    const flight = openFlightOf(waiter);
    news = preferCopy(query, news, hasWaited);
    if (!isProgress(news)) return conclude(news, shareResult(ctx, waiter, flight, news));
    const found = news.type === 'miss' ? news.found : null;
    const action = nextAction(query, waiter, flight, news);
    if (action.type === 'serve-stale')
      return conclude(staleOf(ctx, found?.result, action.refreshes), 'stale');
    if (action.type === 'fetch') {
      const { outcome } = waiter;
      if (news.type === 'miss') return conclude(missOf(query, waiter, remote, news, action.fetch), outcome);
      // The request is fetching already, and the overdue fetch will not serve it.
      remote.stop();
      return BYPASS;
    }
    hasWaited ||= action.type !== 'look-up';
    if (found !== null) discardStale(found.result);
    if (action.type === 'join') return conclude(joinFetch(ctx, action.fetch, action.response), 'shared');
    if (action.type === 'look-up') news = await query.send(action.terms);
    else news = (await pause(ctx, waiter, wait, remote, action.type)) ?? { type: 'poll' };
  }
}

function openFlightOf({ flight }: Waiter): Flight | null {
  return flight?.isOver ? null : flight;
}

/** A copy may have arrived while the request paused, or while it could not use the shard. */
function preferCopy(query: ShardQuery, news: News, hasWaited: boolean): News {
  const mayHaveCopy = news.type === 'poll' ? hasWaited : query.isBypassed;
  return mayHaveCopy ? (findCopy(query) ?? news) : news;
}

function isProgress(news: News): news is Progress {
  return news.type === 'miss' || news.type === 'poll' || news.type === 'notice' || news.type === 'ended';
}

/** Ends the flight of a request that has its result, so that the others look for theirs. */
function shareResult(
  { edge }: RequestContext,
  waiter: Waiter,
  flight: Flight | null,
  result: CacheResult,
): WaitOutcome {
  endFlight(waiter);
  if (flight) edge.waits.wakeAll(waiter.url);
  return result.type === 'hit' ? 'shared' : 'not-stored';
}

/** Takes one step, and wakes the others if that may have confirmed a response or has ended their flight. */
function nextAction(query: ShardQuery, waiter: Waiter, flight: Flight | null, news: Progress): WaitAction {
  const { edge } = query.ctx;
  const mayConfirm = news.type === 'miss' && news.found !== null && Boolean(waiter.fetchToConfirm?.response);
  const action = step(waiter, news.type === 'miss' ? learnFromMiss(query, waiter, news) : news, edge.now());
  if (mayConfirm || flight?.isOver) edge.waits.wakeAll(waiter.url);
  return action;
}

/** Sends the request to the origin. If it has given up on an overdue fetch, it may still get that response. */
function missOf(
  query: ShardQuery,
  waiter: Waiter,
  remote: RemoteFetch,
  { found }: ShardMiss,
  fetch: LocalFetch | undefined,
): CacheResult {
  const waitOn = waiter.outcome === 'timed-out' ? resumerOf(query, waiter, remote) : undefined;
  const miss = found?.lookup.takenBy ? { ...found.result, reason: 'fetch-under-way' } : found?.result;
  return miss ? { ...miss, fetch, waitOn } : { ...BYPASS, outage: query.outage, fetch, waitOn };
}

/** A closure in `missOf` would make every miss allocate its scope. */
function resumerOf(query: ShardQuery, waiter: Waiter, remote: RemoteFetch): () => Promise<CacheResult> {
  return () => waitForFetch(query, waiter, { type: 'poll' }, remote);
}

function joinFetch(ctx: RequestContext, { position }: LocalFetch, response: SharedResponse): CacheHit {
  if (position !== null) advanceBookmark(ctx, position);
  return hitOf(ctx, opened(ctx, response));
}

/** Resolves without news if it is only time for the next poll. */
function pause(
  { edge }: RequestContext,
  waiter: Waiter,
  wait: Wait,
  remote: RemoteFetch,
  how: 'watch' | 'sleep',
) {
  const nowMs = edge.now();
  const terms = [pauseMs(waiter, nowMs), deadlineOf(waiter, nowMs), isLeader(waiter)] as const;
  const paused = how === 'watch' ? remote.watch(waiter, wait, ...terms) : wait.pause(...terms);
  recordDelay(waiter, nowMs + wait.delayMs);
  return paused;
}

/** Other requests must query the shard first to learn whether there is a fetch that can serve them. */
export function mayFollow(ctx: RequestContext): boolean {
  const hasDirectives = ctx.fields.some(([name]) => name === 'cache-control' || name === 'pragma');
  return ctx.method === 'GET' && !isPartialRequest(ctx) && !hasDirectives;
}

export function waiterOf({ ctx, keyed, ticket }: ShardQuery, follows: boolean): Waiter {
  const { edge, snapshot, route, method, fields, startedAt } = ctx;
  const { key, isAlias } = keyed;
  const arrivedAt = edge.now();
  const acceptsAfter = allowsCopies(route.cache.consistency)
    ? Math.max(arrivedAt - reuseMsOf(ctx), edge.memory(snapshot.config.l1.bytesMax).invalidatedAt)
    : Infinity;
  const fit = (response: SharedResponse, nowMs: number) => {
    const isOfHead = method === 'HEAD' && response.stored.keyParts.includes(HEAD_PART);
    const keyParts = isOfHead ? [...keyed.keyParts, HEAD_PART] : keyed.keyParts;
    const request = { method, fields, keyParts, isAlias, fallback: ctx.currentFallbackPool() };
    return fitOf(response, { ...request, validatedAfter: startedAt }, route.cache, nowMs);
  };
  const request = sharingRequestOf(ctx);
  const pool = edge.pools.get(snapshot, request.fallback ?? ctx.splitPool ?? route.pool ?? '');
  const ofPool = {
    timeoutMs: pool?.config.timeouts.totalMs ?? 0,
    tryExtraWork: (nowMs: number) => (pool ? tryExtraWork(pool, nowMs) : false),
  };
  return newWaiter(
    { urls: edge.urls, key, ticket, arrivedAt, request, acceptsAfter, fit, ...ofPool },
    follows,
  );
}

function findCopy({ ctx, keyed }: ShardQuery): CacheHit | null {
  if (!allowsCopies(ctx.route.cache.consistency)) return null;
  const copy = lookUpInMemory(ctx, keyed, ctx.edge.now());
  if (copy !== null || ctx.method !== 'HEAD') return copy;
  return lookUpInMemory(ctx, { ...keyed, keyParts: [...keyed.keyParts, HEAD_PART] }, ctx.edge.now());
}

/** Adds what the shard's reply shows to the URL's record, and returns the rest as an event. */
function learnFromMiss(query: ShardQuery, waiter: Waiter, { found }: ShardMiss): MissEvent {
  if (found === null) return { type: 'miss', lease: null, position: null, stale: 'none' };
  const { ctx } = query;
  const { result, lookup } = found;
  const { groupId, bookmark, mayBePurged, timing, isStuck, overtakes, verdict } = lookup;
  const nowMs = ctx.edge.now();
  const url = ctx.edge.urls.open(result.key, nowMs);
  const sample = result.stale?.stored ?? result.sibling;
  // The origin may have changed its Vary.
  if (!url.isBusy(nowMs)) url.regroup([]);
  if (sample) url.learnFrom(sample);
  if (lookup.purgedAt !== undefined) url.learnOfPurge(lookup.purgedAt);
  if (verdict) url.remember(verdict, nowMs);
  // Whatever the clocks say, the response that the request has just refused is too old.
  query.validatedAfter ??= Math.max(ctx.startedAt, result.stale?.stored.requestedAt ?? 0);
  waiter.request = sharingRequestOf(ctx, result.forward === 'request');
  waiter.mayWait &&= !lookup.isFirst && isWorthWaitingFor(ctx, result);
  const token = lookup.lease ?? lookup.takenBy;
  const lease = token
    ? ({ type: lookup.lease ? 'granted' : 'taken', token, mayBePurged, timing, isStuck, overtakes } as const)
    : null;
  return {
    type: 'miss',
    lease,
    position: { groupId, bookmark },
    stale: staleUseOf(ctx, result, lookup),
    staleForMs: nowMs - (result.stale?.stored.freshUntilAt ?? nowMs),
  };
}

const PLAIN_REASONS = new Set(['uri-miss', 'vary-miss', 'stale']);

/** False if another request's fetch would not spare this one its own. */
function isWorthWaitingFor(ctx: RequestContext, { reason, stale }: CacheForward): boolean {
  if (ctx.method === 'HEAD') return stale === null && PLAIN_REASONS.has(reason);
  if (stale !== null && stale.stored.freshUntilAt <= stale.stored.receivedAt) return false;
  return isPartialRequest(ctx)
    ? holdsLease(ctx) && PLAIN_REASONS.has(reason)
    : reason !== 'request-min-fresh';
}

function staleUseOf(ctx: RequestContext, { stale, forward }: CacheForward, { failedPool }: Lookup) {
  if (stale === null) return 'none';
  const { edge, route } = ctx;
  const action = decideOnOriginFailure(stale.stored, ctx, { type: 'unreachable' }, edge.now(), route.cache);
  if (action !== 'serve-stale') return 'forbidden';
  if (failedPool === (ctx.currentFallbackPool() ?? ctx.splitPool ?? route.pool)) return 'due';
  // A client that reloads prefers waiting to the response that it has.
  return forward === 'request' ? 'forbidden' : 'permitted';
}

function staleOf(ctx: RequestContext, miss: CacheForward | undefined, refreshes: boolean): CacheResult {
  if (!miss?.stale) throw new Error('Cannot serve a stale response that the shard has not sent');
  const { key, lease, hasFreshVariant, stale } = miss;
  if (refreshes && lease !== null) return { ...hitOf(ctx, stale), refresh: { key, lease, hasFreshVariant } };
  releaseLease(ctx, miss);
  return { ...miss, lease: null, skipsOrigin: true };
}

function opened({ edge }: RequestContext, { stored, body }: SharedResponse) {
  if (body instanceof Uint8Array) return { stored, body, bodyBytes: body.byteLength };
  return { stored, body: new SharedBodyReader(body, edge.now), bodyBytes: body.lengthBytes ?? 0 };
}

function hitOf({ edge }: RequestContext, entry: Pick<CacheHit, 'stored' | 'body' | 'bodyBytes'>): CacheHit {
  const ttlSeconds = Math.floor((entry.stored.freshUntilAt - edge.now()) / 1_000);
  return { type: 'hit', ...entry, span: null, ttlSeconds, refresh: null };
}
