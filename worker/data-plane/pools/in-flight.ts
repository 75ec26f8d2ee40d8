// Counts a request as in flight at a backend, for the concurrency limit and load-aware strategies. The runtime can stop
// a request's code without running `finally`: when its client disconnects, and on Cloudflare 30 s into `waitUntil`. So
// the request holds a permit that expires, unless a timer that stops with the request renews it.
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';

export interface InFlightHandle {
  /** Stops counting the request. Further calls do nothing. */
  release(): void;
  /** Starts the renewals. Call it after two seconds at the latest. Most requests end sooner, and need no timer. */
  markLongRunning(): void;
}

const PERMIT_TTL_MS = 5_000;
const RENEWAL_INTERVAL_MS = 1_500;

/** `signal` aborts when the client disconnects (compatibility flag enable_request_signal). */
export function trackInFlight(
  { state: { inFlight }, isLoadUsed }: Pick<RuntimeBackend, 'state' | 'isLoadUsed'>,
  client: { readonly signal: AbortSignal },
  nowMs: number,
  now: () => number,
): InFlightHandle {
  let releasePermit = inFlight.acquire(nowMs, PERMIT_TTL_MS);
  let isReleased = false;
  let timer: ReturnType<typeof setInterval> | null = null;
  const release = (): void => {
    if (isReleased) return;
    isReleased = true;
    if (timer !== null) clearInterval(timer);
    releasePermit();
  };
  // A listener frees the slot at once, but takes a twentieth of a short request's time.
  if (isLoadUsed) {
    // The client may have left during the cache lookup.
    if (client.signal.aborted) release();
    else client.signal.addEventListener('abort', release);
  }
  return {
    release,
    markLongRunning() {
      if (isReleased) return;
      timer ??= setInterval(() => {
        releasePermit();
        if (client.signal.aborted) release();
        else releasePermit = inFlight.acquire(now(), PERMIT_TTL_MS);
      }, RENEWAL_INTERVAL_MS);
    },
  };
}
