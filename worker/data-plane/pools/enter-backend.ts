// Counts a request among those that a backend has in flight, and takes it off in any case. If a client disconnects before
// the response headers arrive, the runtime stops the request's code without running `finally`, so an abort listener does
// it. A listener takes a twentieth of a short request's time. So where no choice depends on the count, only requests that
// take long have one, and others are taken off after a while by themselves.
import type { BackendState } from '../../isolate/backend-state.ts';
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';

export interface Entered {
  /** Takes the request off. Further calls do nothing. */
  leave(): void;
  /** Call it when the request turns out to take long. */
  stay(): void;
}

/** When a request that has not called `stay` is taken off. Most have ended by then. */
const BRIEF_MS = 2_000;

/** `signal` aborts when the client disconnects (compatibility flag enable_request_signal). */
export function enterBackend(
  { state, isLoadUsed }: Pick<RuntimeBackend, 'state' | 'isLoadUsed'>,
  client: { readonly signal: AbortSignal },
  nowMs: number,
): Entered {
  if (isLoadUsed) return { leave: enterForLong(state, client.signal), stay() {} };
  let leave = state.brief.take(nowMs, BRIEF_MS);
  let isBrief = true;
  return {
    leave() {
      isBrief = false;
      leave();
    },
    stay() {
      if (!isBrief) return;
      isBrief = false;
      leave();
      leave = enterForLong(state, client.signal);
    },
  };
}

function enterForLong(state: BackendState, signal: AbortSignal): () => void {
  let isIn = true;
  const leave = (): void => {
    if (isIn) state.inFlight--;
    isIn = false;
  };
  state.inFlight++;
  // The client may have left during the cache lookup.
  if (signal.aborted) leave();
  else signal.addEventListener('abort', leave);
  return leave;
}
