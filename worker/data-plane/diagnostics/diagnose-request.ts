// Tells telemetry what an operator needs to diagnose a request: its URL, why it failed, and why its response is not
// cached. A body may break off or outgrow the cache after the request was counted, so those are reported separately.

import { diagnoseMiss, type MissSeen } from '../../../core/cache/storing/diagnose-miss.ts';
import { unknownSessionsOf } from '../../../core/config/unknown-session.ts';
import type { RequestLine } from '../../../core/control-plane/api/diagnostics.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { redactPathsIn } from '../../../core/http/url/redact-url.ts';
import { isAwaited } from '../../../core/monitoring/metrics/is-awaited.ts';
import { START_USER_AGENT, urlNameOf } from '../../../core/monitoring/metrics/url-name.ts';
import { isPage, recordOfResponse } from '../../../core/monitoring/metrics/url-record.ts';
import { urlOf } from '../../../core/sharding/entry-key.ts';
import type { Edge } from '../../isolate/edge.ts';
import type { OriginResponse } from '../origin/origin-message.ts';
import { EDGE_ERRORS, type EdgeError } from '../request/edge-error.ts';
import { type RequestContext, type RequestState, requestIdOf } from '../request/request-context.ts';
import type { Truncation } from '../streaming/download.ts';

interface Diagnosed {
  readonly request: Request;
  readonly url: string;
  readonly edge: Edge;
  readonly startedAt: number;
  readonly state: RequestState;
}

const DETAIL_CHARACTERS_MAX = 300;
const METHOD_CHARACTERS_MAX = 20;

/** Costs almost nothing for a cache hit, unless a tail is open. */
export function diagnoseRequest(seen: Diagnosed, status: number, error: EdgeError | null, at: number): void {
  const { state, edge } = seen;
  const { diagnostics } = edge.telemetry;
  const isFailed = status >= 500;
  const isCounted = isFailed || state.attempts > 0;
  const isRefused = !isFailed && error !== null && state.id !== null;
  if (!isCounted && state.wait !== null && state.ctx !== null)
    diagnostics.wait(state.route, urlNameIn(state.ctx), 'collapsedMs', state.wait.ms);
  if (!isCounted && !isRefused && !diagnostics.tail.wantsRequests) return;
  const line = lineOf(seen, status, error ?? (isFailed ? causeOfStatus(state, status) : null), at);
  if (!isFailed && isOfStart(line.url, state)) return;
  if (isCounted) diagnostics.request(line);
  if (isRefused) diagnostics.refusal(line);
  if (state.notCached !== null) diagnostics.notCached(line, state.notCached);
  if (diagnostics.tail.wantsRequests) diagnostics.tail.add(line, isFailed);
}

const isOfStart = (url: string, { ctx }: RequestState): boolean =>
  url.endsWith('/') && ctx !== null && fieldValue(ctx.received, 'user-agent') === START_USER_AGENT;

export function causeOfStatus(
  { attempts, cache, wait }: RequestState,
  status: number,
): NonNullable<RequestLine['error']> {
  // A request that has waited for another's fetch shares its response.
  if (attempts > 0 || wait !== null)
    return { code: 'origin-error', detail: `The backend responded with status ${status}` };
  if (cache === 'none')
    return { code: 'fixed-response', detail: `The route's fixed response has status ${status}` };
  return { code: 'cached-error', detail: `The cached response has status ${status}` };
}

/** Notes why the response to a miss is not cached. `diagnoseRequest` counts it. */
export function noteMiss(ctx: RequestContext, seen: Omit<MissSeen, 'request'>): void {
  const { state, snapshot, route, method } = ctx;
  const { status, fields } = seen.response;
  // A sign-in is a form's submission, or the redirect after an identity provider's.
  const names =
    (method === 'POST' || status === 302 || status === 303) &&
    unknownSessionsOf(snapshot.config, route, fields).join('=…, ');
  if (names) state.notCached = { reason: 'unknown-session', header: `set-cookie: ${names.slice(0, 128)}=…` };
  if (names || state.cache === 'method' || !route.cache.enabled) return;
  const request = {
    fields: ctx.fields,
    credentials: ctx.credentials,
    hasAssetPath: ctx.hasAssetPath,
    keyedUrl: urlOf(ctx.keyedUrl.key),
    keyParts: () => ctx.keyPartsBy(ctx.fields),
  };
  ctx.state.notCached = diagnoseMiss({ ...seen, request }, route.cache, ctx.edge.now());
}

/** For a body of unknown length, which has outgrown a limit after the response began. */
export function recordOutgrown(ctx: RequestContext, reason: 'too-large' | 'no-memory'): void {
  const { state, edge, executionCtx } = ctx;
  if (state.isBackground || state.notCached !== null) return;
  const seen = { at: edge.now(), route: state.route, url: urlNameIn(ctx), cache: state.cache };
  const lacksLength = reason === 'too-large' && ctx.route.cache.maxSlicedBytes > 0;
  edge.telemetry.diagnostics.notCached(seen, {
    reason: lacksLength ? 'not-sliceable' : reason,
    header: null,
  });
  edge.telemetry.scheduleFlush(executionCtx);
}

/** Notes what a backend (`POOL/BACKEND`) has answered for the request's URL. A later batch takes it along. */
export function recordAnswer(ctx: RequestContext, backend: string, response: OriginResponse): void {
  const record = ctx.isAuthRequest ? null : recordOfResponse(ctx.method, response, backend);
  if (record !== null) ctx.edge.telemetry.diagnostics.answer(ctx.route.id, urlNameIn(ctx), record);
}

/** Counts the outcome of a revalidation, unless the client's response shows it. A later batch takes it along. */
export function recordRevalidation(ctx: RequestContext, stored: Fields, isFailed: boolean): void {
  const {
    edge,
    route,
    state: { isBackground },
  } = ctx;
  if (!isBackground && !isFailed) return;
  const url = redactedUrl(urlOf(ctx.keyedUrl.key), edge);
  edge.telemetry.diagnostics.revalidation(route.id, url, { at: edge.now(), isBackground, isFailed });
  // The page may have been stored long ago, and only been confirmed with 304 since.
  if (isFailed && isPage(stored)) edge.telemetry.diagnostics.answer(route.id, url, { workedAs: ['page'] });
}

/** A faster body is not recorded, which spares most requests the CPU time and another telemetry batch. */
const BODY_MS_MIN = 50;

/** Call when the origin's body has ended. `headersAt`: when its headers were passed on. */
export function recordLastByte(ctx: RequestContext, response: OriginResponse, headersAt: number): void {
  const { state, edge, executionCtx } = ctx;
  const ms = edge.now() - headersAt;
  if (ms < BODY_MS_MIN || state.isBackground || !isAwaited(response.fields, response.bodyBytes)) return;
  const url = urlNameIn(ctx);
  if (isOfStart(url, state)) return;
  edge.telemetry.diagnostics.wait(state.route, url, 'bodyMs', ms);
  edge.telemetry.scheduleFlush(executionCtx);
}

const TRUNCATIONS: Readonly<Record<Truncation, (source: string) => string>> = {
  'origin-aborted': (source) => `${source} closed the connection before the end of the response body`,
  'origin-silent': (source) => `${source} stopped sending the response body for longer than timeouts.idleMs`,
  'origin-changed': (source) => `${source} had another version of the file than the one that was being sent`,
  'cache-aborted': () => 'The cache could not deliver the whole response body',
};

/** Counts a response whose body broke off, through no fault of the client. */
export function recordTruncated(ctx: RequestContext, status: number, code: Truncation): void {
  const { request, state, edge, executionCtx, startedAt } = ctx;
  // A 5xx response is counted as a failure already.
  if (state.isBackground || status >= 500) return;
  if ((code === 'origin-aborted' || code === 'origin-silent') && ctx.faultOf('bad-body') !== 'backend')
    return;
  const at = edge.now();
  const source = state.backend === '' ? 'The backend' : `Backend ${state.pool}/${state.backend}`;
  const detail = TRUNCATIONS[code](source);
  const id = requestIdOf(edge, state);
  const line = lineOf({ request, url: '', edge, startedAt, state }, status, { code, detail }, at);
  edge.telemetry.diagnostics.truncated(line, code);
  edge.telemetry.failure({ at, id, route: state.route, code, detail }, executionCtx);
}

function lineOf(
  { request, url, edge, startedAt, state }: Diagnosed,
  status: number,
  error: RequestLine['error'],
  at: number,
): RequestLine {
  const { ctx, route, pool, backend, cache } = state;
  return {
    at,
    id: state.id,
    method: (ctx?.method ?? request.method).slice(0, METHOD_CHARACTERS_MAX),
    url: ctx === null ? redactedUrl(url, edge) : urlNameIn(ctx),
    status,
    durationMs: at - startedAt,
    route,
    pool,
    backend,
    cache,
    notCached: state.notCached?.reason ?? null,
    error: error && { code: error.code, detail: redactedDetail(error) },
  };
}

/** A detail may quote the URL, or the client's address. */
function redactedDetail({ code, detail }: NonNullable<RequestLine['error']>): string {
  if (code === 'address-refused') return EDGE_ERRORS[code].title;
  return redactPathsIn(detail.slice(0, DETAIL_CHARACTERS_MAX)).replace(/\?\S+/g, '?…');
}

/** On a cached route, the URL is spelled as in the list of top URLs. */
export function urlNameIn(ctx: RequestContext): string {
  const { cache } = ctx.state;
  const isKeyed = cache !== 'none' && cache !== 'method';
  return redactedUrl(isKeyed ? urlOf(ctx.keyedUrl.key) : ctx.forwarded.canonicalUrl, ctx.edge);
}

function redactedUrl(url: string, edge: Edge): string {
  return urlNameOf(url, edge.snapshots.peek()?.config.accessLog?.query ?? []);
}
