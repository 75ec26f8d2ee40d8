// Follows a route's `rewrite`, once the request has passed that route's rules. Each new path makes a pass of its own
// through the whole pipeline (handle-request.ts), with its own state, so its rules, cache entry and headers are those
// of a request for that path.
import type { RewritePlan } from '../../core/config/routing/rewrite-plan.ts';
import type { ParsedTarget, Target } from '../../core/http/url/target.ts';
import { asErrorPage, type PassResult, triggers, wins } from '../../core/site-rules/rewrite.ts';
import { discard } from '../../runtime/discard.ts';
import { thenSync, within } from '../../runtime/waiting.ts';
import { shownPath } from './decisions/explanation.ts';
import { EDGE_ERRORS, type EdgeError } from './request/edge-error.ts';
import type { RequestContext, RequestState } from './request/request-context.ts';

type HandlerResult = Response | EdgeError;

/** What a rewrite needs of the pipeline. */
interface Pipeline {
  newState(): RequestState;
  /** Serves the request on the route whose rules it has passed. */
  serve(ctx: RequestContext): HandlerResult | Promise<HandlerResult>;
  route(target: Target, state: RequestState): HandlerResult | Promise<HandlerResult>;
  /** Names the pass by which the response is finished and counted. */
  answerBy(state: RequestState): void;
}

export function followRewrite(
  ctx: RequestContext,
  plan: RewritePlan,
  pipeline: Pipeline,
): HandlerResult | Promise<HandlerResult> {
  if (plan.rewrite.onStatus !== undefined) {
    return thenSync(pipeline.serve(ctx), (first) =>
      triggers(plan.rewrite, passResultOf(first, ctx.state)) ? fallBack(ctx, plan, pipeline, first) : first,
    );
  }
  const [{ target }] = plan.candidates as [RewritePlan['candidates'][number]];
  if (target.type !== 'target') return refusalOf(target);
  const state = nextState(ctx, plan, target, ctx.state, pipeline);
  pipeline.answerBy(state);
  return pipeline.route(target, state);
}

async function fallBack(
  ctx: RequestContext,
  plan: RewritePlan,
  pipeline: Pipeline,
  first: HandlerResult,
): Promise<HandlerResult> {
  if (first instanceof Response && ctx.state.cache !== 'hit') await readAhead(first);
  let latest = ctx.state;
  let isReplaced = true;
  try {
    for (const { target } of plan.candidates) {
      if (target.type !== 'target') return refusalOf(target);
      const state = nextState(ctx, plan, target, latest, pipeline);
      const result = await pipeline.route(target, state);
      state.attempts += latest.attempts;
      latest = state;
      if (!wins(plan.rewrite, passResultOf(result, state))) {
        if (result instanceof Response) discard(result.body);
        continue;
      }
      if (state.rewritten && !(first instanceof Response)) state.rewritten.replacedError = first;
      pipeline.answerBy(state);
      return plan.rewrite.keepStatus && result instanceof Response
        ? withStatusOf(first, result, state)
        : result;
    }
    ctx.state.attempts = latest.attempts;
    isReplaced = false;
    return first;
  } finally {
    if (isReplaced && first instanceof Response) discard(first.body);
  }
}

function nextState(
  ctx: RequestContext,
  plan: RewritePlan,
  target: Target,
  latest: RequestState,
  pipeline: Pipeline,
): RequestState {
  ctx.state.speculativeLookup?.drop();
  const state = pipeline.newState();
  state.id = ctx.requestId;
  // The origin of the new path learns who has signed in, and its response is as private as the first route's.
  state.admission = ctx.state.admission;
  state.record = ctx.state.record?.forRewrite(shownPath(target)) ?? null;
  const earlier = latest.ruled ?? latest.rewritten?.earlier ?? null;
  state.rewritten = { plan, path: target.path, earlier, hasPassedRules: false, replacedError: null };
  return state;
}

function refusalOf(target: Exclude<ParsedTarget, Target>): EdgeError {
  const action = 'Cannot rewrite the request target';
  if (target.type === 'too-long')
    return { code: 'target-too-long', detail: `${action}: it would be over 16 KiB` };
  return { code: 'bad-target', detail: `${action}: ${target.reason}` };
}

const statusOf = (result: HandlerResult): number =>
  result instanceof Response ? result.status : (result.status ?? EDGE_ERRORS[result.code].status);

function passResultOf(result: HandlerResult, { rewritten, ruled, ctx }: RequestState): PassResult {
  const status = statusOf(result);
  if (!(result instanceof Response) && result.code === 'no-route') return { status, kind: 'no-route' };
  const isStatic = ruled?.isFixed === true && ctx?.route.respond !== undefined;
  if (rewritten?.hasPassedRules === false && !isStatic) return { status, kind: 'rejection' };
  return { status, kind: result instanceof Response ? 'response' : 'error' };
}

function withStatusOf(first: HandlerResult, page: Response, state: RequestState): Response {
  const init = { status: statusOf(first), headers: page.headers, encodeBody: 'manual' } as const;
  const response = new Response(page.body, init);
  const retryAfter =
    first instanceof Response ? first.headers.get('retry-after') : first.retryAfterSeconds?.toString();
  asErrorPage(response.headers, retryAfter ?? null);
  // The route's headers are applied again, as to an error, and its `errorPages` leave the page alone.
  state.isPrepared = false;
  if (state.ruled) state.ruled.isFixed = true;
  return response;
}

/** Error bodies are short and follow their headers at once. For any other, the fallback does not wait. */
const AHEAD_BYTES_MAX = 262_144;
const AHEAD_MS_MAX = 1_000;

/**
 * Receives the body of a response that the client may still get. Until its end it is not cached, and it takes up a
 * connection and a place in `maxInFlight`, which a candidate may need.
 */
async function readAhead(response: Response): Promise<void> {
  const reader = response.body && response.clone().body?.getReader();
  if (!reader) return;
  const read = async (): Promise<void> => {
    for (let bytes = 0; bytes <= AHEAD_BYTES_MAX; ) {
      const { done, value } = await reader.read();
      if (done) return;
      bytes += value.byteLength;
    }
  };
  // A body that breaks off does so for the client too.
  await within(
    read().catch(() => {}),
    AHEAD_MS_MAX,
  );
  discard(reader);
}
