// The one loop in which a request waits for another's fetch. It performs what `step` decides
// (core/cache/coalescing/wait.ts), until the request has a response or goes to the origin itself.

import { fitOf } from '../../../../core/cache/coalescing/fit.ts';
import type { SharedResponse } from '../../../../core/cache/coalescing/local-fetch.ts';
import {
  deadlineOf,
  endFlight,
  isLeader,
  type MissEvent,
  newWaiter,
  pauseMs,
  recordDelay,
  step,
  type WaitEvent,
  type Waiter,
} from '../../../../core/cache/coalescing/wait.ts';
import type { WaitOutcome } from '../../../../core/cache/coalescing/wait-outcomes.ts';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { isPartialRequest } from '../../../../core/cache/storing/range-fill.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import type { Wait } from '../../../../runtime/waits.ts';
import type { Lookup } from '../../../shards/cache-client.ts';
import { SharedBodyReader } from '../../bodies/send-shared.ts';
import { tryExtraWork } from '../../health/extra-work.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { type CacheForward, type CacheHit, type CacheResult, discardBodies } from '../cache-result.ts';
import { holdsLease, releaseLease } from '../coalescing/lease.ts';
import { sharingRequestOf } from '../coalescing/outcome.ts';
import { lookUpInMemory } from '../copies/memory-lookup.ts';
import { BYPASS, HEAD_PART, reuseMsOf } from '../fill/unleased-fetch.ts';
import { RemoteFetch } from './remote-fetch.ts';
import { advanceBookmark, type ShardMiss, type ShardQuery } from './shard-query.ts';

type News = Exclude<WaitEvent, MissEvent> | ShardMiss | CacheResult;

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
  for (let news = first; ; ) {
    const flight = waiter.flight?.isOver ? null : waiter.flight;
    if (news.type === 'poll' ? hasWaited : query.isBypassed) news = findCopy(query) ?? news;
    if (news.type !== 'miss' && news.type !== 'poll' && news.type !== 'notice' && news.type !== 'ended') {
      endFlight(waiter);
      if (flight) edge.waits.wakeAll(waiter.url);
      return conclude(news, news.type === 'hit' ? 'shared' : 'not-stored');
    }
    const found = news.type === 'miss' ? news.found : null;
    const mayConfirm = found !== null && Boolean(waiter.confirming?.response);
    const action = step(waiter, news.type === 'miss' ? learnFromMiss(query, waiter, news) : news, edge.now());
    if (mayConfirm || flight?.isOver) edge.waits.wakeAll(waiter.url);
    if (action.type === 'serve-stale')
      return conclude(staleOf(ctx, found?.result, action.refreshes), 'stale');
    if (action.type === 'fetch') {
      const { outcome } = waiter;
      const waitOn =
        outcome === 'timed-out' ? () => waitForFetch(query, waiter, { type: 'poll' }, remote) : undefined;
      const miss = found?.lookup.takenBy ? { ...found.result, reason: 'fetch-under-way' } : found?.result;
      if (news.type === 'miss')
        return conclude({ ...(miss ?? BYPASS), fetch: action.fetch, waitOn }, outcome);
      // The request is fetching already, and the overdue fetch will not serve it.
      remote.stop();
      return BYPASS;
    }
    hasWaited ||= action.type !== 'look-up';
    if (found !== null) discardBodies(found.result);
    switch (action.type) {
      case 'join':
        if (action.fetch.position !== null) advanceBookmark(ctx, action.fetch.position);
        return conclude(hitOf(ctx, opened(ctx, action.response)), 'shared');
      case 'look-up':
        news = await query.send(action.terms);
        break;
      case 'watch':
      case 'sleep': {
        const nowMs = edge.now();
        const terms = [pauseMs(waiter, nowMs), deadlineOf(waiter, nowMs), isLeader(waiter)] as const;
        const paused = action.type === 'watch' ? remote.watch(waiter, wait, ...terms) : wait.pause(...terms);
        recordDelay(waiter, nowMs + wait.delayMs);
        news = (await paused) ?? { type: 'poll' };
      }
    }
  }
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

const OWN_REASONS = new Set(['no-cache', 'personal', 'request-min-fresh']);
const PLAIN_REASONS = new Set(['uri-miss', 'vary-miss', 'stale']);

/** False if another request's fetch would not spare this one its own. */
function isWorthWaitingFor(ctx: RequestContext, { reason, stale }: CacheForward): boolean {
  if (ctx.method === 'HEAD') return stale === null && PLAIN_REASONS.has(reason);
  if (stale !== null && stale.stored.freshUntilAt <= stale.stored.receivedAt) return false;
  return isPartialRequest(ctx) ? holdsLease(ctx) && PLAIN_REASONS.has(reason) : !OWN_REASONS.has(reason);
}

function staleUseOf(ctx: RequestContext, { stale, part, forward }: CacheForward, { failedPool }: Lookup) {
  if (stale === null) return part === null ? 'none' : 'forbidden';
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
