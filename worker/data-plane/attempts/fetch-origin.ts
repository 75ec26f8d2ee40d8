// Gets a response from an origin: makes one attempt after the other in the pool's order, then in its fallback pool,
// until one succeeds or no more are allowed. core/ decides whether another attempt follows (retry-decision.ts).
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { retryAfterMs } from '../../../core/http/retry-after.ts';
import {
  type AttemptResult,
  decideRetry,
  isPlainAnswer,
} from '../../../core/load-balancing/attempts/retry-decision.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { StreamStalled } from '../../runtime/read-stream.ts';
import { sleep } from '../../runtime/waiting.ts';
import { cancelBody } from '../origin/first-bytes.ts';
import type { OriginBody } from '../origin/origin-message.ts';
import { type FallBack, fallbackAfter } from '../pools/choose-pool.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { Visit } from '../request/visit.ts';
import { hedgeDelayMs, makeHedgedAttempt } from './hedge.ts';
import { lookAgain } from './look-at-backend.ts';
import { type Answered, type Attempt, makeAttempt, noteAttempt, type Sending } from './make-attempt.ts';
import { type Place, type Taken, takePlace, takePlaceAgain } from './place.ts';
import { tellFallBack } from './pool-events.ts';
import { Refusals } from './refusals.ts';
import { bodyToSend, notRepeatable } from './repetition.ts';
import { isFull, mustWait, noPlace, waitForPlace } from './wait-for-place.ts';

export type OriginOutcome = Answered | { readonly type: 'failed'; readonly error: EdgeError };

/** Never rejects. */
export async function fetchOrigin(visit: Visit, pool: RuntimePool, fields: Fields): Promise<OriginOutcome> {
  const { edge } = visit;
  const { retry: policy, timeouts } = pool.config;
  const whyOnce = notRepeatable(visit, pool);
  let body: OriginBody;
  try {
    body = await bodyToSend(visit, pool);
  } catch (error) {
    const detail = `Cannot read the request's body: ${error instanceof Error ? error.message : error}`;
    const code = error instanceof StreamStalled ? 'request-timeout' : 'origin-unreachable';
    return { type: 'failed', error: { code, detail } };
  }
  const startedAt = edge.now();
  const sending: Sending = {
    fields: visit.isUpgrade ? [...fields, ['upgrade', 'websocket']] : fields,
    body,
    isOnce: whyOnce !== null,
    deadlineAt: startedAt + timeouts.totalMs,
  };
  let place = mustWait(pool, startedAt) ? null : takePlace(visit, pool, [], startedAt);
  if (place === null || isFull(pool, place)) {
    const waited = await waitForPlace(visit, pool);
    if (waited.type === 'overloaded') return { type: 'failed', error: noPlace(visit, pool, waited) };
    place = waited;
  }
  if (place.type === 'no-backend') return { type: 'failed', error: noPlace(visit, pool, place) };
  pool.state.retryBudget.request(place.takenAt);
  lookAgain(visit, pool, place.takenAt);
  const refusals = new Refusals();
  let tried: number[] = [];
  /** The pool that is being tried, and the attempts made in pools before it. */
  let current = pool;
  let sentBefore = 0;

  for (;;) {
    tried.push(place.index);
    const mayHedge = current === pool && whyOnce === null;
    const kind = sentBefore + tried.length === 1 ? 'first' : 'retry';
    const attempt = await attemptAt(visit, current, place, sending, tried, kind, mayHedge);
    if (attempt === null)
      throw new Error('makeAttempt returned null for an attempt that cannot be cancelled');
    const { end } = attempt;
    // A body that is streamed from the client is gone, so the client gets the refusal.
    const isRefused = end.type === 'answered' && end.isRefused === true && !(body instanceof ReadableStream);
    const isPlain = !isRefused && end.type === 'answered' && isPlainAnswer(policy, end.response.status);
    if (isPlain && visit.attempts === null && visit.tally.record === null) return end;

    const nowMs = edge.now();
    const reach = end.type === 'failed' ? end.reach : undefined;
    const isFree = reach !== undefined || (end.type === 'failed' && end.isPassedOver === true);
    const onwards: { fallBack: FallBack | null } = { fallBack: null };
    const refused = isRefused
      ? refusals.after(visit, current, attempt.backend, tried, sending.deadlineAt, nowMs)
      : null;
    const next =
      refused?.next ??
      decideRetry(
        {
          policy,
          sent: sentBefore + tried.length - refusals.count,
          notRepeatable: whyOnce,
          isUnsent: reach === 'unsent' && !(body instanceof ReadableStream),
          nowMs,
          deadlineAt: sending.deadlineAt,
          random: edge.random,
          takeFromBudget() {
            // A first attempt in another pool, or after a backend that takes no requests, adds no load, so it needs no
            // budget.
            onwards.fallBack = fallbackAfter(edge, visit, current, tried, nowMs);
            return onwards.fallBack !== null || isFree || pool.state.retryBudget.take(nowMs);
          },
        },
        resultOf(attempt, nowMs),
      );
    if (next.type === 'last') {
      noteAttempt(visit, attempt, next);
      return isRefused ? refusedByAll(visit, current, attempt) : outcomeOf(current, attempt);
    }
    // The place is free for others during the pause. The response is kept: it may still be the answer.
    if (end.type === 'answered') end.done();
    if (next.waitMs > 0) await sleep(next.waitMs);
    const triedAt = edge.now();
    const { fallBack } = refused ?? onwards;
    let again: Taken | null = refused?.place ?? null;
    if (fallBack !== null) again = takePlace(visit, fallBack.pool, [], triedAt);
    // After a pause, those that refused may have room.
    else if (refused !== null) again ??= takePlace(visit, current, [], triedAt);
    else again = takePlaceAgain(visit, current, tried, triedAt);
    if (again.type === 'no-backend') {
      noteAttempt(visit, attempt, { type: 'last', because: 'no-backend' });
      return isRefused ? refusedByAll(visit, current, attempt) : outcomeOf(current, attempt);
    }
    noteAttempt(visit, attempt, next);
    if (end.type === 'answered') cancelBody(end.response, end.first);
    place = again;
    if (fallBack === null) continue;
    tellFallBack(visit, fallBack);
    fallBack.pool.state.retryBudget.request(triedAt);
    visit.tally.pool = fallBack.pool.name;
    // The client keeps the cookie that leads back to the first pool.
    visit.affinity = null;
    sentBefore += tried.length;
    tried = [];
    current = fallBack.pool;
  }
}

/** `tried` includes the backend of `place`. */
function attemptAt(
  visit: Visit,
  pool: RuntimePool,
  place: Place,
  sending: Sending,
  tried: number[],
  kind: 'first' | 'retry',
  mayHedge: boolean,
): Promise<Attempt | null> {
  if (pool.config.hedge.enabled && mayHedge && !visit.isUpgrade) {
    const delayMs = hedgeDelayMs(pool, visit.edge.now());
    return makeHedgedAttempt(visit, pool, place, sending, kind, tried, delayMs);
  }
  return makeAttempt(visit, pool, place, sending, kind, null);
}

function outcomeOf(pool: RuntimePool, { backend, end }: Attempt): OriginOutcome {
  if (end.type === 'answered') return end;
  if (end.isUploadStalled) return { type: 'failed', error: { code: 'request-timeout', detail: end.detail } };
  const detail = `${pool.name}/${backend.id}: ${end.detail}`;
  return { type: 'failed', error: { code: end.code, detail } };
}

/** Lets go of the last refusal: its status means something only between the backends and this edge. */
function refusedByAll(visit: Visit, pool: RuntimePool, { end }: Attempt): OriginOutcome {
  if (end.type === 'answered') {
    end.done();
    cancelBody(end.response, end.first);
  }
  return { type: 'failed', error: noPlace(visit, pool, { type: 'overloaded', reason: 'refused-by-all' }) };
}

function resultOf({ end }: Attempt, nowMs: number): AttemptResult {
  if (end.type === 'failed') {
    // Cloudflare reports some failures with a 403 or 404, which would count as good answers.
    const saysSo = end.status !== undefined && end.status >= 500;
    return saysSo ? { type: 'answered', status: end.status, retryAfterMs: null } : end;
  }
  const { status, fields } = end.response;
  const retryAfter = retryAfterMs(fieldValue(fields, 'retry-after'), nowMs);
  return { type: 'answered', status, retryAfterMs: retryAfter, isOwn: true };
}
