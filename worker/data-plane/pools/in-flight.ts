// Counts a request as in flight at a backend, for the concurrency limit and load-aware strategies, and makes sure that
// it is released. If a client disconnects before the response headers arrive, the runtime stops the request's code
// without running `finally`, so an abort listener releases it. A listener takes a twentieth of a short request's time.
// So where no selection depends on the count, only long-running requests get one, and the others are counted by an
// entry (a permit) that expires by itself.
import type { BackendState } from '../../isolate/backend-state.ts';
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';

export interface InFlightHandle {
  /** Stops counting the request. Further calls do nothing. */
  release(): void;
  /** Call it when the request turns out to take long. */
  markLongRunning(): void;
}

/** The permit of a request that has not called `markLongRunning` expires after this time. Most have ended by then. */
const PERMIT_TTL_MS = 2_000;

/** `signal` aborts when the client disconnects (compatibility flag enable_request_signal). */
export function trackInFlight(
  { state, isLoadUsed }: Pick<RuntimeBackend, 'state' | 'isLoadUsed'>,
  client: { readonly signal: AbortSignal },
  nowMs: number,
): InFlightHandle {
  if (isLoadUsed) return { release: trackUntilAbort(state, client.signal), markLongRunning() {} };
  let release = state.expiringPermits.acquire(nowMs, PERMIT_TTL_MS);
  let isExpiring = true;
  return {
    release() {
      isExpiring = false;
      release();
    },
    markLongRunning() {
      if (!isExpiring) return;
      isExpiring = false;
      release();
      release = trackUntilAbort(state, client.signal);
    },
  };
}

function trackUntilAbort(state: BackendState, signal: AbortSignal): () => void {
  let isCounted = true;
  const release = (): void => {
    if (isCounted) state.inFlight--;
    isCounted = false;
  };
  state.inFlight++;
  // The client may have left during the cache lookup.
  if (signal.aborted) release();
  else signal.addEventListener('abort', release);
  return release;
}
