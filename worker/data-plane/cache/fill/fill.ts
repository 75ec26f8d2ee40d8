// Cache fill: decides whether an origin's response is stored, and writes it to its shard while the client receives it.
// The lease, a token that the shard granted at the lookup, ensures that only one of many requests stores it, and only
// if there has been no purge since.

import { flightKeyOf } from '../../../../core/cache/coalescing/flight-id.ts';
import type { LocalFetch } from '../../../../core/cache/coalescing/local-fetch.ts';
import { lengthOf, type Segments, sliceOf } from '../../../../core/cache/coalescing/segments.ts';
import { FIRST_BYTES, type SharedBody } from '../../../../core/cache/coalescing/shared-body.ts';
import { fallbackOf } from '../../../../core/cache/fallback.ts';
import { declaredRangeBytes } from '../../../../core/cache/partial-responses.ts';
import { storedTagsOf } from '../../../../core/cache/purging/purge-marks.ts';
import { encodeStored, type StoredResponse } from '../../../../core/cache/stored-response.ts';
import { type CombinedRanges, combineRanges } from '../../../../core/cache/storing/combine-ranges.ts';
import { fetcherOf } from '../../../../core/cache/storing/fetcher.ts';
import { decidePostStorable } from '../../../../core/cache/storing/post-response.ts';
import { withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { asWhole, isSliced, slicingRefusal, wholeBytesOf } from '../../../../core/cache/storing/slices.ts';
import type { Exchange, NotStoredReason, ReceivedResponse } from '../../../../core/cache/storing/storable.ts';
import {
  decideStorableOver,
  decideSuperseding,
  type Superseding,
} from '../../../../core/cache/storing/supersede.ts';
import { namesDirective, parseCacheControl } from '../../../../core/http/caching/cache-control.ts';
import { isEventStream } from '../../../../core/http/event-stream.ts';
import { type Fields, fieldValue } from '../../../../core/http/fields.ts';
import type { FillToken } from '../../../../core/replication/state/commands.ts';
import { fetchIdOf } from '../../../../core/replication/state/commands.ts';
import { discard } from '../../../../runtime/discard.ts';
import { sliceBindingsOf } from '../../../isolate/slice-bindings.ts';
import { keyInPool, keyOfFailedOverFetch, keyOfPosts } from '../../../isolate/uncacheable-keys.ts';
import { INLINE_BODY_BYTES } from '../../../shards/staging.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { BodyEnd, BufferOptions } from '../../bodies/body-source.ts';
import { bufferStored } from '../../bodies/buffer-stored.ts';
import { recordOutgrown } from '../../diagnostics/diagnose-request.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheForward, CacheResult, PartialEntry } from '../cache-result.ts';
import { holdBackgroundLease, holdsLease, releaseLease, reportProgress } from '../coalescing/lease.ts';
import { cacheFillInMemory } from '../copies/memory-lookup.ts';
import { exchangeOf } from '../exchange.ts';
import type { PurgingFill } from '../shard/purge-keys.ts';
import { abandonFill, cachedOf } from './superseded.ts';

export type FillPlan =
  | {
      readonly type: 'fill';
      readonly key: string;
      readonly token: FillToken;
      readonly flight?: string | undefined;
      readonly stored: StoredResponse;
      readonly variant: string;
      readonly keepMs: number;
      readonly tags: readonly string[];
      /** The expected length; null if only Content-Length, where present, specifies it. */
      readonly expectedBytes: number | null;
      /** The stored partial response that this one is combined with. */
      readonly join: Join | null;
      /** True if the shard has the whole body: only its metadata is new. */
      readonly isStored: boolean;
      readonly isWatched?: boolean | undefined;
      /** What the response means for the stored one that was revalidated. */
      readonly superseding: Superseding;
    }
  /** `reason` is for Cache-Status. `removal` resolves when the superseded response is gone. */
  | {
      readonly type: 'none';
      readonly reason: string | null;
      readonly removal?: Promise<unknown> | undefined;
    };

export type PlannedFill = Extract<FillPlan, { type: 'fill' }>;

interface Join extends Pick<CombinedRanges, 'bytesBefore' | 'suffixStart'> {
  readonly part: PartialEntry;
}

/** Decides whether the response will be stored. A lease that is not needed is released. */
export function planFill(
  ctx: RequestContext,
  cached: CacheResult,
  origin: OriginResult,
): { plan: FillPlan; keep: BufferOptions | null } {
  if (cached.type !== 'forward') return { plan: { type: 'none', reason: null }, keep: null };
  const plan = planToFill(ctx, cached, origin);
  const { part } = cached;
  if (part !== null && !part.rest && (plan.type === 'none' || plan.join === null)) discard(part.body);
  if (plan.type === 'none' || isSliced(plan.stored)) return { plan, keep: null };
  const { key, token } = plan;
  const keep = bufferOptionsFor(ctx, origin, {
    share: (body) => shareFill(ctx, plan, body),
    onProgress: reportProgress(ctx, key, token),
    onCopyDropped(isUnshareable, reason) {
      if (origin.response.bodyBytes === null) recordOutgrown(ctx, reason);
      if (isUnshareable) rememberUncacheable(ctx, key, fallbackOf(plan.stored));
      abandonFill(ctx, cached, plan.superseding, plan.stored.status);
    },
  });
  return { plan, keep };
}

interface Sharing extends Pick<BufferOptions, 'share' | 'onProgress'> {
  /** `isUnshareable`: further requests should not wait for each other's fetches. */
  onCopyDropped(isUnshareable: boolean, reason: 'too-large' | 'no-memory'): void;
}

/**
 * A body is shared even if no memory is reserved for it: it may get some later, or else streams through to the requests
 * that have joined it.
 */
export function bufferOptionsFor(
  { edge, route, method, executionCtx }: RequestContext,
  { response }: OriginResult,
  sharing: Sharing,
): BufferOptions {
  const memory = edge.budget.open();
  const hasMemory = method === 'HEAD' || memory.resize(response.bodyBytes ?? FIRST_BYTES);
  if (!hasMemory) edge.telemetry.recordNoMemory(executionCtx);
  let isShared = false;
  return {
    bytesMax: route.cache.maxObjectBytes,
    memory,
    hasMemory,
    endsWithReaders: isEventStream(response.fields),
    share(body) {
      isShared = true;
      sharing.share(body);
    },
    onProgress: sharing.onProgress,
    onCopyDropped(reason) {
      if (reason === 'no-memory' && hasMemory) edge.telemetry.recordNoMemory(executionCtx);
      sharing.onCopyDropped(reason === 'too-large' || !isShared, reason);
    },
  };
}

function planToFill(ctx: RequestContext, cached: CacheForward, origin: OriginResult): FillPlan {
  const { route, edge } = ctx;
  const { response, sentFields = ctx.fields } = origin;
  const bytes = wholeBytesOf(response, response.bodyBytes) ?? 0;
  const isLarge = bytes > route.cache.maxObjectBytes;
  const unsliced = isLarge ? whyNotSliced(ctx, exchangeOf(ctx, origin), bytes) : null;
  const usesSlices = isLarge && unsliced === null;
  const refusal = unsliced === 'too-large' && mayStorePart(ctx, cached, response) ? null : unsliced;
  const joined = usesSlices || refusal !== null ? null : joinedWith(ctx, cached.part, origin);
  const fields = joined?.response.status === 200 ? withoutRange(sentFields) : sentFields;
  const received = { ...exchangeOf(ctx, origin, fields), response: joined?.response ?? response };
  const { status } = received.response;
  const fallback = ctx.fallbackNameOf(origin.pool);
  if (isFailedOverByRetry(ctx, fallback)) edge.uncacheable.add(keyOfFailedOverFetch(cached.key));
  // A 200 may be a fragment too, which only its own headers and the request's show.
  const exchange = usesSlices && status === 206 ? asWhole(received, bytes) : received;
  const known = cachedOf(cached);
  const decision = decideStorableOver(known, exchange, route.cache);
  const superseding = known ? decideSuperseding(known, exchange, decision, route.cache) : 'unaffected';
  if (decision.type === 'not-stored' || refusal !== null) {
    // The other clients of a cached page go on sharing their fetches, whoever is refused.
    const isRefused = status >= 300 && status < 500;
    const isRequestSpecific =
      (isRefused && known !== null) ||
      // Otherwise clients that poll would keep their URL uncacheable for ever.
      (status === 304 && !isPrivate(response.fields)) ||
      (decision.type === 'not-stored' && REQUEST_SPECIFIC_REASONS.has(decision.reason));
    // One refused or signed-in client must not send all who wait for its fetch to the origin.
    const mayBePersonal = ctx.credentials.headers.length > 0 || fieldValue(fields, 'cookie') !== undefined;
    if (refusal !== null || !isRequestSpecific)
      rememberUncacheable(ctx, cached.key, fallback, refusal === null && (isRefused || mayBePersonal));
    const removal = abandonFill(ctx, cached, superseding, status);
    return { type: 'none', reason: decision.type === 'not-stored' ? decision.reason : refusal, removal };
  }
  edge.uncacheable.delete(keyInPool(cached.key, fallback));
  const { variant, keepMs } = decision;
  // The generation is never derived from the ETag, which an origin may reuse after a purge.
  const stored = usesSlices
    ? { ...decision.stored, sliced: { generation: crypto.randomUUID(), bytes, backend: origin.backend.id } }
    : decision.stored;
  const join = joined && cached.part && { ...joined, part: cached.part };
  const plan = planToStore(
    ctx,
    cached,
    { stored, variant, keepMs, superseding },
    { expectedBytes: usesSlices ? 0 : declaredRangeBytes(response), join, isStored: false },
  );
  if (plan.type === 'fill') {
    // An error for this variant is stored, and may apply to the stale ones too.
    if (superseding === 'unconfirmed') abandonFill(ctx, { ...cached, lease: null }, superseding, status);
    return plan;
  }
  // Without the lease, another request is fetching the replacement, and a purge would refuse its fill.
  const isLeftToOther = superseding === 'replaced' && cached.lease === null;
  const leased = { ...cached, crawlToken: null };
  return { ...plan, removal: abandonFill(ctx, leased, isLeftToOther ? 'unaffected' : superseding, status) };
}

function isPrivate(fields: Fields): boolean {
  const control = parseCacheControl(fields);
  return namesDirective(control, 'private') || namesDirective(control, 'no-store');
}

function whyNotSliced(
  { edge, route, keyedUrl }: RequestContext,
  exchange: Exchange,
  bytes: number,
): string | null {
  const refusal = slicingRefusal(exchange, bytes, route.cache.maxSlicedBytes);
  if (refusal !== null) return refusal;
  if (sliceBindingsOf(edge.env) === null) return 'slices-unavailable';
  return edge.unstableFiles.has(keyedUrl.key, edge.now()) ? 'unstable-etag' : null;
}

function mayStorePart(
  { edge, route }: RequestContext,
  { key, lease }: CacheForward,
  response: ReceivedResponse,
): boolean {
  const fits = (declaredRangeBytes(response) ?? Infinity) <= route.cache.maxObjectBytes;
  const range = fieldValue(response.fields, 'content-range') ?? '';
  return fits && lease !== null && edge.parts.tryAcquire(key, range, edge.now());
}

function rememberUncacheable(
  ctx: RequestContext,
  key: string,
  fallback: string | null,
  mayConcernOneClient = false,
): void {
  if (!holdsLease(ctx)) return;
  if (mayConcernOneClient) ctx.edge.uncacheable.addIfRepeated(keyInPool(key, fallback));
  else ctx.edge.uncacheable.add(keyInPool(key, fallback));
}

/** A response from a fallback pool that only a retry has reached satisfies none of the waiting requests. */
function isFailedOverByRetry(ctx: RequestContext, fallback: string | null): boolean {
  if (fallback === null || !holdsLease(ctx) || fallback === ctx.currentFallbackPool()) return false;
  return ctx.attempts?.some(({ kind }) => kind === 'retry') ?? false;
}

/**
 * Returns one command that purges the URL and stores a POST's response for later GETs, or null if it cannot be stored.
 * The full body must have arrived already, since the purge must not wait for it.
 */
export function planPostFill(
  ctx: RequestContext,
  cached: CacheResult,
  origin: OriginResult,
): PurgingFill | null {
  const change = cached.type === 'bypass' ? cached.change : undefined;
  if (change === undefined) return null;
  const { route, edge, forwarded: target } = ctx;
  const {
    first,
    response: { bodyBytes },
  } = origin;
  const decision = decidePostStorable(exchangeOf(ctx, origin), target, route.cache);
  const bytes = first?.chunk?.value;
  const isComplete = bytes !== undefined && bytes.byteLength === bodyBytes;
  const read = decision.type === 'storable' ? storedTagsOf(decision.stored.fields, change.key, ctx) : null;
  const isStored = isComplete && bytes.byteLength <= route.cache.maxObjectBytes && read?.type === 'tags';
  if (decision.type === 'not-stored' || !isStored) {
    edge.uncacheable.add(keyOfPosts(change.key));
    return null;
  }
  const { stored, variant, keepMs } = decision;
  return {
    type: 'fill',
    ...change,
    variant,
    meta: encodeStored({ ...stored, sentAt: edge.now() }),
    // The client gets the original.
    body: bytes.slice(),
    ttlMs: keepMs,
    tags: read.tags,
    purges: true,
  };
}

/**
 * Combines a range with the stored partial response. Returns null if there is nothing to combine, or the result would
 * be too large.
 */
function joinedWith(
  ctx: RequestContext,
  part: PartialEntry | null,
  origin: OriginResult,
): CombinedRanges | null {
  if (part === null || part.rest) return null;
  const { stored, bodyBytes } = part;
  if (fallbackOf(stored) !== ctx.fallbackNameOf(origin.pool)) return null;
  const joined = combineRanges(stored, bodyBytes, origin.response, origin.receivedAt);
  const length = Number(fieldValue(joined?.response.fields ?? [], 'content-length') ?? 0);
  return length > ctx.route.cache.maxObjectBytes ? null : joined;
}

/** Plans to store the response under its tags. Needs the lease. */
export function planToStore(
  ctx: RequestContext,
  { key, lease, flight, reason, isWatched }: CacheForward,
  stored: Pick<PlannedFill, 'stored' | 'variant' | 'keepMs' | 'superseding'>,
  body: Pick<PlannedFill, 'expectedBytes' | 'join' | 'isStored'>,
): FillPlan {
  if (lease === null) return { type: 'none', reason };
  const read = storedTagsOf(stored.stored.fields, key, ctx);
  if (read.type === 'refused') return { type: 'none', reason: read.reason };
  return { type: 'fill', key, token: lease, flight, ...stored, tags: read.tags, ...body, isWatched };
}

/** Reasons that concern only this request: others go on waiting for each other's responses. */
const REQUEST_SPECIFIC_REASONS: ReadonlySet<NotStoredReason> = new Set<NotStoredReason>([
  'head',
  'range',
  'content-range',
  'request-no-store',
  'vary-undecodable',
  'error-to-odd-request',
]);

/** Offers the response to the coalesced requests that wait for it in this isolate. */
export function shareFill(ctx: RequestContext, plan: PlannedFill, body: SharedBody | Uint8Array): void {
  // A part that is still to be joined is not what the response's fields describe.
  if (plan.join === null) localFetchOf(ctx, plan)?.share({ stored: plan.stored, body }, ctx.edge.now());
}

/** Returns null if no request in this isolate can wait for the fetch, as when it has no lease. */
function localFetchOf(ctx: RequestContext, { key, token, flight }: PlannedFill): LocalFetch | null {
  return holdsLease(ctx)
    ? ctx.edge.flights.localFetchById(flightKeyOf(key, flight), fetchIdOf(token), ctx.edge.now())
    : null;
}

/** Stores a body that arrived complete. Returns undefined if there is nothing to wait for. */
export function finishFill(ctx: RequestContext, plan: FillPlan, end: BodyEnd): Promise<void> | undefined {
  if (plan.type === 'none') return undefined;
  const localFetch = localFetchOf(ctx, plan);
  localFetch?.heartbeat(ctx.edge.now());
  return fill(ctx, plan, end).finally(() => {
    localFetch?.end();
  });
}

async function fill(ctx: RequestContext, plan: PlannedFill, end: BodyEnd): Promise<void> {
  const { key, token, expectedBytes, join } = plan;
  const received = end.type === 'complete' ? end.bytes : null;
  if (received !== null && (expectedBytes === null || lengthOf(received) === expectedBytes)) {
    if (join === null) return write(ctx, plan, received);
    const held = await bufferStored(ctx.edge, join.part.body, join.part.bodyBytes);
    if (held !== null && held !== 'no-memory') {
      const joined = [
        ...sliceOf(held.segments, 0, join.bytesBefore),
        ...received,
        ...sliceOf(held.segments, join.suffixStart),
      ];
      return write(ctx, plan, joined).finally(held.close);
    }
  }
  discard(join?.part.body);
  if (received !== null) rememberUncacheable(ctx, key, fallbackOf(plan.stored));
  await releaseLease(ctx, key, token);
}

async function write(ctx: RequestContext, plan: PlannedFill, body: Segments): Promise<void> {
  const { edge, snapshot } = ctx;
  const { key, variant, token, keepMs, stored, tags, isStored, isWatched } = plan;
  const sentAt = edge.now();
  const meta = encodeStored({ ...stored, sentAt, fetcher: fetcherOf(ctx.received, ctx.clientIp) });
  const command = { type: 'fill', key, variant, meta, body, token, ttlMs: keepMs, tags } as const;
  // Sending the chunks can take longer than a lease lasts.
  const stopRenewing =
    lengthOf(body) > INLINE_BODY_BYTES ? holdBackgroundLease(ctx, { key, lease: token }) : undefined;
  const outcome = await edge.shards.cache
    .write(snapshot.shardMap, key, edge.newRequestId(), command, isStored)
    .finally(stopRenewing);
  cacheFillInMemory(ctx, { key, tags, isWatched }, { stored, body }, outcome, sentAt);
}
