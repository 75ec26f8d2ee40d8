// The request path of the data plane. Every stage returns its result itself instead of a promise where it can, because
// an `await` would be the largest cost of a hit in the isolate's memory.

import type { Target } from '../../core/http/url/target.ts';
import { BODY_USED, isBodyUsed } from '../../runtime/handed-request.ts';
import { thenSync } from '../../runtime/waiting.ts';
import type { Edge, EdgeSnapshot } from '../isolate/edge.ts';
import { keepWarm } from './cache/copies/keep-warm.ts';
import { speculateUntil } from './cache/lookup/speculative-lookup.ts';
import { recordRequest } from './diagnostics/record-request.ts';
import { explainToken, recordByToken } from './explain/start-explanation.ts';
import { afterUpload, finishResponse } from './finish-response.ts';
import { acceptTarget } from './request/accept-target.ts';
import { type EdgeError, internalError } from './request/edge-error.ts';
import { fieldsOf } from './request/headers.ts';
import {
  hasBody,
  type IncomingRequest,
  RequestContext,
  type RequestState,
} from './request/request-context.ts';
import { newState } from './request/request-state.ts';
import { routeRequest } from './request/route-request.ts';
import { chain, type HandlerResult, type Stage } from './request/stage.ts';
import { accessRules } from './rules/apply-rules.ts';
import { bodyLimit } from './rules/check-body-size.ts';
import { rangeCodings } from './rules/range-codings.ts';
import { rewrite } from './rules/rewrite-request.ts';
import { serveFromCache } from './serve-from-cache.ts';
import { serveFromOrigin } from './serve-from-origin.ts';

/** The cache keeps the pools of a traffic split apart, so the client's pool must be known before the lookup. */
const splitAffinity: Stage = (ctx, next) => ctx.followAffinity()?.then(() => next(ctx)) ?? next(ctx);

const unreadBody: Stage = (ctx, next) =>
  hasBody(ctx.incoming) && isBodyUsed(ctx.request) ? { code: 'internal', detail: BODY_USED } : next(ctx);

/**
 * What happens to a request, in order; the functions below only join these steps. Up to `balance`, a step that has a
 * result skips ahead to `finish`.
 */
const PATH = {
  // Checks the URL and the headers, and gets the configuration.
  accept,
  // Finds the route, and builds the context that all later steps receive.
  route: routeRequest,
  stages: [
    // Starts background work, so that the next request need not wait for the home region.
    keepWarm,
    // Address lists, CORS preflight, rate limit, sign-in and fixed responses.
    accessRules,
    // Starts over at `route` with another path, at once or after certain statuses.
    rewrite(servePass),
    bodyLimit,
    unreadBody,
    splitAffinity,
    rangeCodings,
  ],
  // Serves a hit from memory, the data center's cache or the shard, or from another request's fetch.
  cache: serveFromCache,
  // After a miss, or without a cache: picks a backend, fetches with retries, and stores the response.
  balance: serveFromOrigin,
  // Turns an error into a response, and applies error pages, header rules, cookies and CORS.
  finish: finishResponse,
  // Metrics, diagnostics, the access log and the explanation.
  record: recordRequest,
};

const serve = chain(PATH.stages, (ctx) => PATH.cache(ctx, PATH.balance));

export function handleRequest(
  request: Request,
  edge: Edge,
  executionCtx: ExecutionContext,
): Response | Promise<Response> {
  const startedAt = edge.now();
  const { url, method } = request;
  const received = fieldsOf(request.headers);
  const incoming: IncomingRequest = {
    request,
    url,
    method,
    edge,
    executionCtx,
    startedAt,
    received,
    state: newState(),
  };
  let result: HandlerResult | Promise<HandlerResult>;
  try {
    result = PATH.accept(incoming, (target, snapshot) =>
      servePass(incoming, incoming.state, target, snapshot),
    );
  } catch (cause) {
    result = internalError(cause);
  }
  // The clock stands still until the next `await`.
  if (!(result instanceof Promise)) return finish(incoming, result, startedAt);
  return result.catch(internalError).then((settled) => finish(incoming, settled, edge.now()));
}

/** Waits for a configuration only if this isolate has none that is recent enough. */
function accept(
  incoming: IncomingRequest,
  next: (target: Target, snapshot: EdgeSnapshot) => HandlerResult | Promise<HandlerResult>,
): HandlerResult | Promise<HandlerResult> {
  const { request, url, edge, executionCtx, startedAt, received, state } = incoming;
  const token = explainToken(received);
  const recording = token === undefined ? null : recordByToken(edge, request, token, startedAt);
  return thenSync(recording, (record) => {
    state.record = record;
    const target = acceptTarget(url, received, edge.targetOf);
    if (target.type !== 'target') return target.error;
    const checked = edge.snapshots.forRouting(request, executionCtx, startedAt);
    const current = checked instanceof Promise ? speculateUntil(checked, incoming, target) : checked;
    return thenSync(current, (snapshot) => (snapshot === null ? noConfig(edge) : next(target, snapshot)));
  });
}

/** Takes one path from `route` to `balance`. A request makes one such pass, and one more for each rewritten path. */
function servePass(
  incoming: IncomingRequest,
  state: RequestState,
  target: Target,
  snapshot: EdgeSnapshot,
): HandlerResult | Promise<HandlerResult> {
  const routed = PATH.route(incoming, state, target, snapshot);
  return routed instanceof RequestContext ? serve(routed) : routed;
}

function finish(
  incoming: IncomingRequest,
  result: HandlerResult,
  endedAt: number,
): Response | Promise<Response> {
  const response = PATH.finish(incoming, result, endedAt);
  PATH.record(incoming, result, response, endedAt);
  const { state, request } = incoming;
  if (state.client.hasGivenUp && response.status >= 500 && !request.signal.aborted) return closeUnanswered();
  return afterUpload(incoming, result, response);
}

/** For a client that has closed only its sending side, as in nginx. The runtime drops the head if the body has failed already. */
function closeUnanswered(): Response {
  const { readable, writable } = new IdentityTransformStream();
  writable.abort(new Error('Response body aborted: the client has disconnected')).catch(() => {});
  return new Response(readable, { status: 499 });
}

function noConfig({ missingBindings, snapshots }: Edge): EdgeError {
  const { missingVersion } = snapshots;
  const cause =
    missingVersion === null
      ? (missingBindings ?? snapshots.refusal() ?? 'the Directory has not responded yet')
      : `version ${missingVersion} of the configuration exists, but the Directory does not respond`;
  return { code: 'no-config', detail: `Cannot route: ${cause}` };
}
