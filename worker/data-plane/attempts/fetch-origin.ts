// Fetches a response from an origin, with retries and backend failover: makes one attempt after another in the pool's
// order, then in its fallback pool, until one succeeds or no more are allowed. Each attempt needs a permit, a slot
// under its backend's concurrency limit. A refusal is a response by which a backend sheds load without processing the
// request. core/ decides whether another attempt follows (retry-decision.ts).
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { retryAfterMs } from '../../../core/http/retry-after.ts';
import type { NotRepeatable } from '../../../core/load-balancing/attempts/repeatable.ts';
import {
  type AttemptResult,
  decideRetry,
  isFinalStatus,
  NEVER_REFUSED,
  type Retry,
  type RetryDecision,
  type RetryFacts,
} from '../../../core/load-balancing/attempts/retry-decision.ts';
import { StreamStalled } from '../../../runtime/read-stream.ts';
import { sleep } from '../../../runtime/waiting.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { isLocalError } from '../origin/attempt.ts';
import { cancelBody } from '../origin/first-bytes.ts';
import type { OriginBody } from '../origin/origin-message.ts';
import { withSecrets } from '../origin/secret-headers.ts';
import { type FallbackRoute, fallbackAfter } from '../pools/choose-pool.ts';
import { bodyTooLarge, type EdgeError, internalError } from '../request/edge-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import { reprobeUnreachable } from './connect-probe.ts';
import { hedgeDelayMs, makeHedgedAttempt } from './hedge.ts';
import {
  makeAttempt,
  type OriginAttempt,
  type OriginResult,
  type OutboundRequest,
  recordAttempt,
} from './make-attempt.ts';
import { acquirePermit, acquirePermitAfterRefusal, acquireRetryPermit, type Permit } from './permit.ts';
import { reportFallback } from './pool-events.ts';
import { isFull, mustWait, noPermitError, waitForPermit } from './pool-queue.ts';
import { failIfRedirectLoop } from './redirect-loop.ts';
import { bodyToSend, canResend, notRepeatable } from './repetition.ts';

export type OriginOutcome = OriginResult | { readonly type: 'failed'; readonly error: EdgeError };

const BODY_BROKEN = 'Cannot read the request body: its stream failed, or differs from its Content-Length';

/** Never rejects. */
export async function fetchOrigin(
  ctx: RequestContext,
  pool: RuntimePool,
  fieldsWithoutSecrets: Fields,
): Promise<OriginOutcome> {
  const { edge } = ctx;
  const fields = withSecrets(ctx, fieldsWithoutSecrets);
  if ('code' in fields) return { type: 'failed', error: fields };
  const notRepeatableReason = notRepeatable(ctx, pool);
  let body: OriginBody;
  try {
    body = await bodyToSend(ctx, pool);
  } catch (error) {
    if (isLocalError(error) && !ctx.request.signal.aborted)
      return { type: 'failed', error: internalError(error) };
    const detail = `Cannot read the request body: ${error instanceof Error ? error.message : error}`;
    const code = error instanceof StreamStalled ? 'request-timeout' : 'internal';
    ctx.state.client.upload = 'aborted';
    ctx.state.fault = ctx.faultOf('closed');
    return { type: 'failed', error: { code, detail } };
  }
  const startedAt = edge.now();
  const outbound: OutboundRequest = {
    fields: ctx.isUpgrade ? [...fields, ['upgrade', 'websocket']] : fields,
    body,
    isOnce: notRepeatableReason !== null,
    deadlineAt: startedAt + pool.config.timeouts.totalMs,
  };
  let permit = mustWait(pool, startedAt) ? null : acquirePermit(ctx, pool, [], startedAt);
  if (permit === null || isFull(pool, permit)) {
    const waited = await waitForPermit(ctx, pool);
    if (waited.type === 'overloaded') return { type: 'failed', error: noPermitError(ctx, pool, waited) };
    permit = waited;
  }
  if (permit.type === 'no-backend') return { type: 'failed', error: noPermitError(ctx, pool, permit) };
  pool.state.retryBudget.recordRequest(permit.acquiredAt);
  reprobeUnreachable(ctx, pool, permit.acquiredAt);

  const attempts = new Attempts(ctx, pool, outbound, notRepeatableReason);
  for (;;) {
    let attempt: OriginAttempt | null;
    try {
      attempt = await attempts.send(permit);
      if (attempt === null) throw new Error('An attempt that cannot be cancelled was cancelled');
    } catch (error) {
      permit.release();
      // The edge itself has failed, so neither the metrics nor the log may name a backend.
      ctx.state.backend = '';
      return { type: 'failed', error: internalError(error) };
    }
    const { end } = attempt;
    if (end.type === 'failed' && end.isUploadTooLarge) {
      recordAttempt(ctx, attempt, { type: 'last', because: 'body-too-large' });
      return { type: 'failed', error: bodyTooLarge(null, ctx.bodyBytesMax ?? 0) };
    }
    // A body that is streamed from the client cannot be replayed, so the client gets the refusal.
    const isRefused = end.type === 'responded' && end.isRefused === true && !(body instanceof ReadableStream);
    const isFinalResponse =
      !isRefused && end.type === 'responded' && isFinalStatus(pool.config.retry, end.response.status);
    if (isFinalResponse && ctx.attempts === null && ctx.state.record === null)
      return failIfRedirectLoop(ctx, end);

    const plan = attempts.planAfter(attempt, isRefused);
    const { step } = plan;
    const next = step.type === 'retry' ? await attempts.prepareRetry(step, plan, attempt) : null;
    if (next === null) {
      recordAttempt(ctx, attempt, step.type === 'last' ? step : { type: 'last', because: 'no-backend' });
      return isRefused
        ? failAsOverloaded(ctx, attempts.pool, attempt)
        : outcomeOf(ctx, attempts.pool, attempt);
    }
    permit = next;
  }
}

interface RetryPlan {
  readonly step: RetryDecision;
  /** The targets of a retry: the permit for a step to `other`, and the pool for a step to `fallback`. */
  readonly other: Permit | null;
  readonly fallBack: FallbackRoute | null;
}

/** The attempts of one request. The first pool's retry policy and budget hold for all of them. */
class Attempts {
  /** The pool that is being tried. */
  pool: RuntimePool;
  readonly #ctx: RequestContext;
  readonly #firstPool: RuntimePool;
  readonly #outbound: OutboundRequest;
  readonly #notRepeatableReason: NotRepeatable | null;
  /** Indexes of the backends tried in `pool`, and how many of them before the last pause for refusals. */
  #tried: number[] = [];
  #triedBeforePause = 0;
  #sentToEarlierPools = 0;
  #refusals = 0;
  #refused = NEVER_REFUSED;

  constructor(
    ctx: RequestContext,
    pool: RuntimePool,
    outbound: OutboundRequest,
    notRepeatableReason: NotRepeatable | null,
  ) {
    this.pool = pool;
    this.#ctx = ctx;
    this.#firstPool = pool;
    this.#outbound = outbound;
    this.#notRepeatableReason = notRepeatableReason;
  }

  send(permit: Permit): Promise<OriginAttempt | null> {
    const { pool } = this;
    const ctx = this.#ctx;
    this.#tried.push(permit.index);
    const kind = this.#sentToEarlierPools + this.#tried.length === 1 ? 'first' : 'retry';
    if (pool.config.hedge.enabled && pool === this.#firstPool && !this.#outbound.isOnce && !ctx.isUpgrade) {
      const delayMs = hedgeDelayMs(pool, ctx.edge.now());
      return makeHedgedAttempt(ctx, pool, permit, this.#outbound, kind, this.#tried, delayMs);
    }
    return makeAttempt(ctx, pool, permit, this.#outbound, kind, null);
  }

  planAfter(attempt: OriginAttempt, isRefused: boolean): RetryPlan {
    const { pool } = this;
    const ctx = this.#ctx;
    const { edge } = ctx;
    const nowMs = edge.now();
    const result: AttemptResult = isRefused ? { type: 'refused' } : resultOf(attempt, nowMs);
    const failure = attempt.end.type === 'failed' ? attempt.end : null;
    // A refused request leaves a pool whose backends are healthy but busy, so all count as tried.
    const tried = isRefused ? [...pool.backends.keys()] : this.#tried;
    const fallBack = fallbackAfter(edge, ctx, pool, tried, nowMs);
    const facts: RetryFacts = {
      policy: this.#firstPool.config.retry,
      sent: this.#sentToEarlierPools + this.#tried.length - this.#refusals,
      notRepeatable: this.#notRepeatableReason,
      isUnsent: failure?.reach === 'unsent' && canResend(this.#outbound.body),
      isBackendOut: failure?.reach !== undefined || failure?.isPassedOver === true,
      budgetLeft: this.#firstPool.state.retryBudget.remaining(nowMs),
      refusalPolicy: pool.config.refusals,
      refused: this.#refused,
      mayHaveOther: true,
      hasFallback: fallBack !== null,
      latencyMs: attempt.backend.state.meter.latencyMs(nowMs),
      leftMs: this.#outbound.deadlineAt - nowMs,
    };
    let step = decideRetry(facts, result, edge.random);
    let other: Permit | null = null;
    if (step.type === 'retry' && step.to === 'other') {
      other = acquirePermitAfterRefusal(ctx, pool, this.#tried.slice(this.#triedBeforePause), nowMs);
      if (other === null) step = decideRetry({ ...facts, mayHaveOther: false }, result, edge.random);
    }
    return { step, other, fallBack: step.type === 'retry' && step.to === 'fallback' ? fallBack : null };
  }

  /**
   * Backs off, acquires the next permit and discards `attempt`. Returns null if there is no permit, so that `attempt`
   * is the last.
   */
  async prepareRetry(
    step: Retry,
    { other, fallBack }: RetryPlan,
    attempt: OriginAttempt,
  ): Promise<Permit | null> {
    const ctx = this.#ctx;
    const { because, waitMs, to } = step;
    const { end } = attempt;
    if (step.usesBudget) this.#firstPool.state.retryBudget.tryAcquire(ctx.edge.now());
    if (because === 'refused') this.#refusals++;
    if (to === 'any') this.#triedBeforePause = this.#tried.length;
    this.#refused = step.refused;
    // The permit is released during the backoff. The response is kept, because it may still be the final one.
    if (end.type === 'responded') end.done();
    if (waitMs > 0) await sleep(waitMs);
    const nowMs = ctx.edge.now();
    const permit =
      to === 'untried'
        ? acquireRetryPermit(ctx, this.pool, this.#tried, nowMs)
        : (other ?? acquirePermit(ctx, fallBack?.pool ?? this.pool, [], nowMs));
    if (permit?.type !== 'backend') return null;
    recordAttempt(ctx, attempt, { type: 'retry', because, waitMs });
    if (end.type === 'responded') cancelBody(end.response, end.first);
    if (fallBack !== null) this.#enterFallback(fallBack, nowMs);
    return permit;
  }

  #enterFallback(fallBack: FallbackRoute, nowMs: number): void {
    const ctx = this.#ctx;
    reportFallback(ctx, fallBack);
    this.pool = fallBack.pool;
    this.pool.state.retryBudget.recordRequest(nowMs);
    ctx.state.pool = this.pool.name;
    // The client keeps the cookie that leads back to the first pool.
    ctx.affinity = null;
    this.#sentToEarlierPools += this.#tried.length;
    this.#tried = [];
    this.#triedBeforePause = 0;
  }
}

function outcomeOf(ctx: RequestContext, pool: RuntimePool, { backend, end }: OriginAttempt): OriginOutcome {
  if (end.type === 'responded') return failIfRedirectLoop(ctx, end);
  const { fault, client } = ctx.state;
  // A client that has aborted reads no response, so this one is for a stream of the Worker's own code.
  if (client.upload === 'aborted')
    return { type: 'failed', error: { code: 'internal', detail: BODY_BROKEN } };
  if (fault === 'client' && client.upload === 'running' && !ctx.request.signal.aborted)
    return { type: 'failed', error: { code: 'request-timeout', detail: end.detail } };
  const detail = `${pool.name}/${backend.id}: ${end.detail}`;
  return { type: 'failed', error: { code: end.code, detail } };
}

/** Discards the last refusal: its status is meaningful only between the backends and this edge. */
function failAsOverloaded(ctx: RequestContext, pool: RuntimePool, { end }: OriginAttempt): OriginOutcome {
  if (end.type === 'responded') {
    end.done();
    cancelBody(end.response, end.first);
  }
  return {
    type: 'failed',
    error: noPermitError(ctx, pool, { type: 'overloaded', reason: 'refused-by-all' }),
  };
}

function resultOf({ end }: OriginAttempt, nowMs: number): AttemptResult {
  if (end.type === 'failed') {
    // Cloudflare reports some failures with a 403 or 404, which would otherwise count as successful responses.
    const isServerError = end.status !== undefined && end.status >= 500;
    return isServerError ? { type: 'responded', status: end.status, retryAfterMs: null } : end;
  }
  const { status, fields } = end.response;
  const retryAfter = retryAfterMs(fieldValue(fields, 'retry-after'), nowMs);
  return { type: 'responded', status, retryAfterMs: retryAfter, isOwn: true };
}
