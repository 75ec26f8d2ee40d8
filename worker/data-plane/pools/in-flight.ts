// Counts a request as in flight at a backend, for the concurrency limit and load-aware strategies. The runtime can stop
// a request's code without running `finally`: when its client disconnects, and on Cloudflare 30 s into `waitUntil`. So
// the request holds a permit that expires, unless a heartbeat that stops with the request renews it.

import type { Background } from '../../../runtime/waiting.ts';
import type { Edge } from '../../isolate/edge.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';

export interface InFlightHandle {
  /** Stops counting the request. Further calls do nothing. */
  release(): void;
  /** Starts the renewals. Call it after two seconds at the latest. Most requests end sooner, and need no timer. */
  markLongRunning(): void;
}

const PERMIT_TTL_MS = 5_000;

interface Holder {
  readonly edge: Pick<Edge, 'now' | 'waits' | 'renewals'>;
  /** `signal` aborts when the client disconnects (compatibility flag enable_request_signal). */
  readonly request: { readonly signal: AbortSignal };
  readonly executionCtx: Background;
  /** Such a write goes on without its client, so it keeps its slot. Default false. */
  readonly mayPurge?: boolean;
}

export function trackInFlight(
  { edge, request, executionCtx, mayPurge }: Holder,
  pool: RuntimePool,
  { state: { inFlight }, isLoadUsed }: RuntimeBackend,
  nowMs: number,
): InFlightHandle {
  let releasePermit = inFlight.acquire(nowMs, PERMIT_TTL_MS);
  let isReleased = false;
  let stopRenewing: (() => void) | null = null;
  const release = (): void => {
    if (isReleased) return;
    isReleased = true;
    stopRenewing?.();
    releasePermit();
    edge.waits.wakeHead(pool.state.permits);
  };
  // A listener frees the slot at once, but takes a twentieth of a short request's time.
  if (isLoadUsed && !mayPurge) {
    // The client may have left during the cache lookup.
    if (request.signal.aborted) release();
    else request.signal.addEventListener('abort', release);
  }
  return {
    release,
    markLongRunning() {
      if (isReleased || stopRenewing !== null) return;
      const renew = (other?: Background): void => {
        releasePermit();
        if (other === undefined && !mayPurge && request.signal.aborted) release();
        else releasePermit = inFlight.acquire(edge.now(), PERMIT_TTL_MS);
      };
      stopRenewing = edge.renewals.start(executionCtx, renew, mayPurge ? undefined : request);
    },
  };
}
