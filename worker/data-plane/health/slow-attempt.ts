// Watches an attempt that is waiting for its response headers. A frozen process is as silent as a busy one, so the attempt
// goes on unless the host itself is down. It only lets other requests know that the backend has a backlog.
import { SLOW_MS, WAITING_MS } from '../../../core/load-balancing/backend/timers.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { AttemptFailure } from '../origin/attempt.ts';
import type { RequestContext } from '../request/request-context.ts';
import { probeIsUnresponsive } from './connect-probe.ts';
import { requestedOf } from './record-evidence.ts';
import { shareAttempt } from './share-evidence.ts';

/** A backend that returns from a shared ejection, and is silent for this long, has probably not recovered. */
const STALL_MS = 2_000;

/** How long an attempt waits before its host is probed. Most responses have arrived by then. */
export function connectProbeDelayMs(limitMs: number): number {
  return Math.min(SLOW_MS, Math.ceil(limitMs / 4));
}

const HOST_DOWN: AttemptFailure = {
  type: 'failed',
  code: 'origin-unreachable',
  detail: 'connection timed out',
  reach: 'unreachable',
  probe: 'silent',
};

export class SlowAttempt {
  readonly #ctx: RequestContext;
  readonly #pool: RuntimePool;
  readonly #backend: RuntimeBackend;
  readonly #startedAt: number;
  readonly #controller: AbortController;
  #failure: AttemptFailure | null = null;
  #hasEnded = false;
  #hasProbed = false;
  #stopReporting: (() => void) | null = null;

  constructor(
    ctx: RequestContext,
    pool: RuntimePool,
    backend: RuntimeBackend,
    startedAt: number,
    controller: AbortController,
  ) {
    this.#ctx = ctx;
    this.#pool = pool;
    this.#backend = backend;
    this.#startedAt = startedAt;
    this.#controller = controller;
  }

  /** Returns in how many ms to call it again. `isOnce`: the request may not be retried. */
  watch(limitMs: number, isOnce: boolean): number {
    if (this.#hasEnded) return Number.POSITIVE_INFINITY;
    const { edge, executionCtx, request } = this.#ctx;
    const waitedMs = edge.now() - this.#startedAt;
    const isSilent = this.#backend.record().respondedAt <= this.#startedAt;
    this.#reportWaiting();
    // The backend may have received the request over an older connection, so only one that may be retried is given up.
    if (isSilent && !isOnce && !this.#hasProbed && waitedMs >= connectProbeDelayMs(limitMs))
      void this.#probeHost(limitMs);
    if (isSilent && waitedMs < STALL_MS) return WAITING_MS;
    if (isSilent) this.#reportStall();
    this.#stopReporting = edge.backlogReports.start(executionCtx, () => this.#reportWaiting(), request);
    return Number.POSITIVE_INFINITY;
  }

  #reportWaiting(): void {
    const nowMs = this.#ctx.edge.now();
    const { waitingSeenAt, waitingSentAt } = this.#backend.record();
    // Another request of a crowd has just said as much.
    if (waitingSeenAt === nowMs && waitingSentAt >= this.#startedAt) return;
    this.#pool.state.records.apply(this.#backend.id, { type: 'waiting', sentAt: this.#startedAt }, nowMs);
    this.#pool.state.waitingAt = nowMs;
  }

  /** Call when the attempt has ended. Returns the failure if it was ended here. */
  end(): AttemptFailure | null {
    this.#hasEnded = true;
    this.#stopReporting?.();
    return this.#failure;
  }

  async #probeHost(limitMs: number): Promise<void> {
    const { request, edge } = this.#ctx;
    this.#hasProbed = true;
    // On Cloudflare, sockets reveal nothing.
    if (this.#backend.binding !== null || isOnCloudflare(request)) return;
    if (!(await probeIsUnresponsive(this.#backend, this.#startedAt, limitMs, edge.now)) || this.#hasEnded)
      return;
    this.#failure = HOST_DOWN;
    this.#controller.abort();
  }

  #reportStall(): void {
    const [ctx, pool, backend] = [this.#ctx, this.#pool, this.#backend];
    if (
      ctx.edge.reports.isWatched(pool.name, backend.id) &&
      ctx.snapshot.ejections?.[`${pool.name}/${backend.id}`]
    )
      shareAttempt(ctx, pool, backend, 'stalled', () => requestedOf(ctx, pool));
  }
}
