// A FIFO queue for a pool whose backends are all at their concurrency limit, bounded in length and time, and the errors
// for requests that get no backend. The release of a permit (a slot at a backend) wakes the head of the queue.
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import type { Choice } from '../pools/choose-backend.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import { checkAbandoned } from './abandoned.ts';
import { acquirePermit, type PermitResult } from './permit.ts';
import { reportOverloaded } from './pool-events.ts';

/** Nothing wakes a request when a permit expires, a backend returns or its client leaves. */
const POLL_MS = 50;

export type QueueResult =
  | PermitResult
  /** `queue-full` at once, or `waited-in-vain` after the time limit or when the client has left. */
  | { readonly type: 'overloaded'; readonly reason: 'queue-full' | 'waited-in-vain' };

/** True if other requests wait already: a new one must not pass them. */
export function mustWait({ edge }: RequestContext, { config, state }: RuntimePool): boolean {
  return config.queue.max > 0 && edge.waits.count(state.permits) > 0;
}

/** True if the pool has a queue and all backends are at capacity, so that the request should wait for a permit. */
export function isFull({ config }: RuntimePool, choice: Choice): boolean {
  return (
    config.queue.max > 0 &&
    choice.type === 'no-backend' &&
    choice.reason === 'all-limited' &&
    choice.limit === 'at-capacity'
  );
}

export async function waitForPermit(ctx: RequestContext, pool: RuntimePool): Promise<QueueResult> {
  const { edge } = ctx;
  const { max, timeoutMs } = pool.config.queue;
  const { permits } = pool.state;
  const joinedAt = edge.now();
  const ahead = edge.waits.count(permits);
  const finish = <T extends QueueResult>(waited: T): T => {
    const end =
      waited.type === 'backend' ? 'got-place' : waited.type === 'overloaded' ? waited.reason : waited.type;
    ctx.state.record?.recordQueueWait({ ahead, ms: edge.now() - joinedAt, end });
    return waited;
  };
  if (ahead >= max) return finish({ type: 'overloaded', reason: 'queue-full' });
  const wait = edge.waits.join(permits, ctx.isFetchShared ? null : ctx.request);
  try {
    while (!checkAbandoned(ctx)) {
      const nowMs = edge.now();
      const choice = wait.isHead() ? acquirePermit(ctx, pool, [], nowMs) : null;
      if (choice !== null && !isFull(pool, choice)) return finish(choice);
      if (nowMs >= joinedAt + timeoutMs) break;
      await wait.pause(POLL_MS, joinedAt + timeoutMs);
    }
    return finish({ type: 'overloaded', reason: 'waited-in-vain' });
  } finally {
    wait.leave();
  }
}

const RETRY_AFTER_SECONDS = 1;

export function noPermitError(
  ctx: RequestContext,
  pool: RuntimePool,
  why:
    | Extract<Choice, { type: 'no-backend' }>
    | Extract<QueueResult, { type: 'overloaded' }>
    | { readonly type: 'overloaded'; readonly reason: 'refused-by-all' },
): EdgeError {
  const { queue } = pool.config;
  if (why.type === 'overloaded') {
    if (!ctx.state.client.hasGivenUp) reportOverloaded(ctx, pool, why.reason);
    if (why.reason === 'refused-by-all') {
      const detail = `Pool "${pool.name}" is overloaded: every backend that was tried shed the request`;
      return { code: 'overloaded', detail, retryAfterSeconds: RETRY_AFTER_SECONDS };
    }
    const waits =
      why.reason === 'queue-full' ? `${queue.max} requests are already queued` : `${queue.timeoutMs} ms`;
    const detail = `Pool "${pool.name}" is overloaded: all backends are at their concurrency limit (${waits})`;
    return { code: 'overloaded', detail, retryAfterSeconds: Math.ceil(queue.timeoutMs / 1_000) };
  }
  const opensInMs =
    why.reason === 'all-limited' && why.limit === 'circuit-open' ? msUntilFirstTrial(ctx, pool) : 0;
  const retryAfterSeconds = Math.max(RETRY_AFTER_SECONDS, Math.ceil(opensInMs / 1_000));
  return { code: 'no-backend', detail: why.detail, retryAfterSeconds };
}

/** The time until the first open circuit breaker allows a trial request. */
function msUntilFirstTrial({ edge }: RequestContext, { backends }: RuntimePool): number {
  const nowMs = edge.now();
  const waits = backends.flatMap((backend) => {
    const ms = (backend.record().circuit?.until ?? nowMs) - nowMs;
    return ms > 0 ? [ms] : [];
  });
  return waits.length === 0 ? 0 : Math.min(...waits);
}
