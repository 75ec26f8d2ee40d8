// Hedged requests: makes an attempt, and starts further ones in parallel if it is slow. The first good response wins,
// and the other attempts are cancelled. Hedges use the retry budget and count toward `attemptsMax`. A cancelled attempt
// counts as load on its backend, not as a failure.
import { isFinalStatus } from '../../../core/load-balancing/attempts/retry-decision.ts';
import { within } from '../../../runtime/waiting.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { cancelBody } from '../origin/first-bytes.ts';
import type { RequestContext } from '../request/request-context.ts';
import {
  type CancelHandle,
  makeAttempt,
  type OriginAttempt,
  type OutboundRequest,
  recordAttempt,
} from './make-attempt.ts';
import { acquireAlternativePermit, type Permit } from './permit.ts';

interface Runner {
  readonly cancelHandle: CancelHandle;
  /** Resolves when the attempt has ended. `attempt` is null if it was cancelled. */
  readonly ended: Promise<{ readonly runner: Runner; readonly attempt: OriginAttempt | null }>;
}

/**
 * Returns the configured delay, or else one derived from latencies. Null while too few are known: no hedge is sent
 * then.
 */
export function hedgeDelayMs({ config, state }: RuntimePool, nowMs: number): number | null {
  const { afterMs } = config.hedge;
  return afterMs > 0 ? afterMs : state.hedgeDelay.delayMs(nowMs);
}

/** `tried`: indexes of the backends that this request has tried, that of `first` included. Hedges are added. */
export async function makeHedgedAttempt(
  ctx: RequestContext,
  pool: RuntimePool,
  first: Permit,
  outbound: OutboundRequest,
  kind: 'first' | 'retry',
  tried: number[],
  delayMs: number | null,
): Promise<OriginAttempt> {
  const running = new Set<Runner>();
  const cancelRunning = (): void => {
    for (const { cancelHandle } of running) cancelHandle.cancel();
  };
  const start = (permit: Permit, as: OriginAttempt['kind']): void => {
    const cancelHandle: CancelHandle = { cancel() {} };
    const attempt = makeAttempt(ctx, pool, permit, outbound, as, cancelHandle);
    const runner: Runner = { cancelHandle, ended: attempt.then((ended) => ({ runner, attempt: ended })) };
    running.add(runner);
    attempt.catch(cancelRunning);
  };
  const { hedge, retry } = pool.config;
  let hedgesLeft = delayMs === null ? 0 : Math.min(hedge.max, retry.attemptsMax - tried.length);
  let bestSoFar: OriginAttempt | null = null;
  start(first, kind);
  for (;;) {
    const next = Promise.race([...running].map(({ ended }) => ended));
    const end = hedgesLeft > 0 && delayMs !== null ? await within(next, delayMs) : await next;
    if (end === null) {
      const permit = acquireHedgePermit(ctx, pool, tried, outbound.deadlineAt);
      if (permit === null) hedgesLeft = 0;
      else {
        hedgesLeft--;
        start(permit, 'hedge');
      }
      continue;
    }
    running.delete(end.runner);
    const { attempt } = end;
    if (attempt === null) throw new Error('makeAttempt returned null for an attempt that was not cancelled');
    const isGood =
      attempt.end.type === 'responded' &&
      !attempt.end.isRefused &&
      isFinalStatus(retry, attempt.end.response.status);
    const best: OriginAttempt =
      isGood || bestSoFar === null || bestSoFar.end.type === 'failed' ? attempt : bestSoFar;
    const worse: OriginAttempt | null = best === attempt ? bestSoFar : attempt;
    if (worse !== null) discardAttempt(ctx, worse);
    if (isGood || running.size === 0) {
      cancelRunning();
      ctx.state.backend = best.backend.id;
      return best;
    }
    bestSoFar = best;
  }
}

/** Returns null if the deadline has passed, no other backend may be tried, or the retry budget is used up. */
function acquireHedgePermit(
  ctx: RequestContext,
  pool: RuntimePool,
  tried: number[],
  deadlineAt: number,
): Permit | null {
  const nowMs = ctx.edge.now();
  if (nowMs >= deadlineAt) {
    ctx.state.record?.hedgeHeldBack('deadline');
    return null;
  }
  return acquireAlternativePermit(ctx, pool, tried, nowMs, () => pool.state.retryBudget.tryAcquire(nowMs));
}

/** Discards a finished attempt whose response is not used. */
function discardAttempt(ctx: RequestContext, attempt: OriginAttempt): void {
  recordAttempt(ctx, attempt, { type: 'last', because: 'other-better' });
  if (attempt.end.type === 'failed') return;
  attempt.end.done();
  cancelBody(attempt.end.response, attempt.end.first);
}
