// Builds the cache's responses, each with its Cache-Status: from a hit, from a stale response that may be served after
// all, or from the origin's response to a miss.

import { fallbackOf } from '../../../../core/cache/fallback.ts';
import { withOwnCookies } from '../../../../core/cache/own-cookies.ts';
import { endBrowserTtl } from '../../../../core/cache/serving/browser-ttl.ts';
import {
  isPlainFullRequest,
  respondFromStored,
  type ServedResponse,
} from '../../../../core/cache/serving/respond-from-stored.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { isIdentityRefusal } from '../../../../core/cache/storing/revalidation.ts';
import type { CacheStatus } from '../../../../core/http/caching/cache-status.ts';
import type { ByteRange } from '../../../../core/http/caching/ranges.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { fitsOnDisk } from '../../../../core/replication/state/disk-limit.ts';
import { INLINE_BODY_BYTES } from '../../../shards/staging.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import { noteMiss } from '../../diagnostics/diagnose-request.ts';
import { hasNoContent, type OriginResponse } from '../../origin/origin-message.ts';
import { clientFields } from '../../relay/client-fields.ts';
import { pinClient } from '../../relay/pin-client.ts';
import { relayResponse } from '../../relay/relay-response.ts';
import { headersOf } from '../../request/headers.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { ResponseFilter } from '../../request/stage.ts';
import { prepareRouteHeaders } from '../../rules/route-headers.ts';
import type { StoredBody } from '../../streaming/body-source.ts';
import { SharedBodyReader } from '../../streaming/send-shared.ts';
import type { CacheForward, CacheHit, Miss } from '../cache-result.ts';
import { recipientOf } from '../coalescing/resume-body.ts';
import { graceHits, servedInGrace } from '../copies/copy-rule.ts';
import type { Stored } from '../fill/store.ts';
import type { FromStale } from '../forward/from-stale.ts';
import type { Invalidation } from '../shard/purge-keys.ts';
import { hitHeaders } from './hit-headers.ts';
import { multipartBody, needsBuffer } from './multipart-body.ts';
import { isShort, storedBody } from './stored-body.ts';

export const limitTtlInGrace: ResponseFilter = ({ state }, { headers }) => {
  if (servedInGrace.get(state)) endBrowserTtl(headers);
};

export function respondFromCache(ctx: RequestContext, hit: CacheHit, nowMs: number): Response {
  const { stored, body, bodyBytes, ttlSeconds, collapsed = false } = hit;
  const { method, ownFields, session, route, state } = ctx;
  state.stored = stored;
  state.isFallback = fallbackOf(stored) !== null;
  const status: CacheStatus = { type: 'hit', ttlSeconds, collapsed };
  if (hit.check?.isInGrace || hit.isInOutage || graceHits.get(state)) {
    servedInGrace.set(state, true);
    return fromStored(ctx, hit, { ...status, detail: 'grace' }, null);
  }
  // Such headers are for this client alone, so they cannot be shared.
  if (session !== null || !isPlainFullRequest({ method, fields: ownFields })) {
    return fromStored(ctx, hit, status, null);
  }
  const headers = hitHeaders(stored, route, nowMs, status, () => {
    const reply = respondFromStored(stored, { method, fields: ownFields }, bodyBytes, nowMs);
    const fields = withOwnCookies(reply.fields, null, route.cache);
    const made = headersOf(clientFields(ctx, fields, stored.receivedAt, status, null));
    prepareRouteHeaders(ctx, made, stored.status, nowMs);
    return made;
  });
  const fullBody = isShort(body)
    ? body
    : storedBody(
        { type: 'whole' },
        { body, bodyBytes, span: null },
        recipientOf(ctx, stored),
        ctx.edge.loans,
      );
  state.isPrepared = true;
  return new Response(fullBody, { status: stored.status, headers, encodeBody: 'manual' });
}

export async function respondFromStale(
  ctx: RequestContext,
  fromStale: FromStale,
  isStored: boolean,
): Promise<Response> {
  const { origin, stored, body, bodyBytes } = fromStale;
  const response = fromStored(ctx, { stored, body, bodyBytes }, noteStale(ctx, fromStale, isStored), origin);
  // A backend can start a session with a 304 too.
  if (origin?.response.status === 304) await pinClient(ctx, origin);
  return response;
}

/** Records that a stale response is served, and returns its Cache-Status. */
export function noteStale(ctx: RequestContext, fromStale: FromStale, isStored: boolean): CacheStatus {
  const { cached, origin, stored, reason, isWithdrawn } = fromStale;
  ctx.state.stored = stored;
  ctx.state.isFallback = fallbackOf(stored) !== null;
  if (origin?.response.status === 304) {
    // A stored response has no Age header.
    const fields = [...stored.fields, ...origin.response.fields.filter(([name]) => name === 'age')];
    noteMiss(ctx, {
      lookupReason: cached.reason,
      notStored: isWithdrawn || (fromStale.keepMs === 0 && isIdentityRefusal(reason)) ? reason : null,
      // If the 304's own headers forbid storing, the expiry of the stored response is not to blame.
      stored: isWithdrawn ? null : stored,
      response: { status: stored.status, fields },
    });
  }
  return {
    type: 'forward',
    forward: cached.forward,
    ...(origin ? { forwardStatus: origin.response.status } : {}),
    stored: isStored && hasDiskFor(cached, fromStale.bodyBytes > INLINE_BODY_BYTES ? 0 : fromStale.bodyBytes),
    collapsed: cached.skipsOrigin ?? false,
    ...detailOf(cached.forward, reason),
  };
}

/** Records that a response is stored as a head, and returns its Cache-Status. */
export function noteHead(ctx: RequestContext, cached: CacheForward, { response }: OriginResult): CacheStatus {
  const { forward, reason } = cached;
  noteMiss(ctx, { lookupReason: reason, notStored: null, stored: ctx.state.stored, response });
  return {
    type: 'forward',
    forward,
    forwardStatus: response.status,
    stored: hasDiskFor(cached, 0),
    ...detailOf(forward, reason),
  };
}

/** Responds from the head of a sliced response. `origin` is the response that has brought or confirmed it. */
export async function respondFromHead(
  ctx: RequestContext,
  head: StoredResponse,
  reply: ServedResponse,
  body: BodyInit | null,
  cacheStatus: CacheStatus,
  origin: OriginResult | null,
): Promise<Response> {
  ctx.state.stored = head;
  const isSuccess = origin !== null && origin.response.status < 400;
  const fields = withOwnCookies(reply.fields, isSuccess ? origin.response.fields : null, ctx.route.cache);
  const headers = headersOf(clientFields(ctx, fields, head.receivedAt, cacheStatus, origin));
  if (isSuccess) await pinClient(ctx, origin);
  return new Response(body, { status: reply.status, headers, encodeBody: 'manual' });
}

/** Relays the origin's response to a miss, with a Cache-Status that says whether it is stored. */
export function respondToMiss(
  ctx: RequestContext,
  cached: Miss,
  origin: OriginResult,
  stored: Stored & { readonly invalidation: Invalidation },
): Promise<Response> {
  return relayResponse(ctx, origin, stored.body, {
    cacheStatus: forwardStatus(cached, origin, stored),
    notStored: whyNotStored(cached, origin.response, stored.plan),
    lookupReason: cached.reason,
    isBodyShared: stored.isBodyShared,
  });
}

interface StoredContent {
  readonly stored: StoredResponse;
  readonly body: StoredBody | SharedBodyReader;
  readonly bodyBytes: number;
  readonly span?: ByteRange | null;
}

function fromStored(
  ctx: RequestContext,
  { stored, body, bodyBytes, span = null }: StoredContent,
  cacheStatus: CacheStatus,
  origin: OriginResult | null,
): Response {
  const { request, ownFields, edge, route } = ctx;
  // A body whose length is not known yet has no ranges.
  const isLengthUnknown = body instanceof SharedBodyReader && bodyBytes === 0;
  const replyFor = (fields: Fields) =>
    respondFromStored(stored, { method: request.method, fields }, bodyBytes, edge.now());
  let reply = replyFor(isLengthUnknown ? withoutRange(ownFields) : ownFields);
  const isBuffered = needsBuffer(reply.body, body);
  const memory = isBuffered ? edge.budget.reserve(bodyBytes) : null;
  // RFC 9110 §14.2: "A server MAY ignore the Range header field."
  if (isBuffered && memory === null) reply = replyFor(withoutRange(ownFields));
  const confirmation = origin?.response.status === 304 ? origin.response.fields : null;
  const fields = withOwnCookies(reply.fields, confirmation, route.cache);
  const headers = headersOf(clientFields(ctx, fields, stored.receivedAt, cacheStatus, origin));
  const init = { status: reply.status, headers, encodeBody: 'manual' } as const;
  const client = recipientOf(ctx, stored);
  const content =
    reply.body.type === 'ranges'
      ? multipartBody(reply.body, { body, bodyBytes, span }, headers, client, edge.loans, memory)
      : storedBody(reply.body, { body, bodyBytes, span }, client, edge.loans);
  return new Response(content, init);
}

function forwardStatus(
  cached: Miss,
  { response }: OriginResult,
  { plan, backgroundFill, invalidation }: Stored & { readonly invalidation: Invalidation },
): CacheStatus {
  const isUnconfirmed = invalidation === 'not-confirmed';
  const detail = isUnconfirmed ? 'invalidation-not-confirmed' : backgroundFill;
  const notStored = whyNotStored(cached, response, plan);
  return {
    type: 'forward',
    forward: cached.forward,
    forwardStatus: response.status,
    stored: plan.type === 'fill' && notStored === null && isSureToFit(response),
    ...detailOf(cached.forward, detail ?? notStored ?? cached.reason),
  };
}

function whyNotStored(cached: Miss, { bodyBytes }: OriginResponse, plan: Stored['plan']): string | null {
  if (plan.type === 'none') return plan.reason;
  return hasDiskFor(cached, bodyBytes ?? 0) ? null : 'disk-full';
}

/** The fill is sent in any case, since it makes the shard evict, and ask for space again. */
const hasDiskFor = (cached: Miss, bodyBytes: number): boolean =>
  cached.type !== 'forward' || fitsOnDisk(bodyBytes, bodyBytes <= INLINE_BODY_BYTES, cached.spareDiskBytes);

/** A body of unknown length may turn out to be too large for the cache after the headers were sent. */
function isSureToFit({ body, bodyBytes, status }: OriginResponse): boolean {
  return bodyBytes !== null || body === null || hasNoContent(status);
}

/** A detail that only repeats the word after `fwd=` is left out. */
function detailOf(forward: string, detail: string | null): { readonly detail?: string } {
  return detail === null || detail === forward ? {} : { detail };
}
