// Decides whether a request that waits for a backend, or for its response, is still wanted.
import { WATCH_MS } from '../../isolate/closed-clients.ts';
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';
import type { RequestContext } from '../request/request-context.ts';
import { isCacheEmpty } from './is-cache-empty.ts';
import type { Permit } from './permit.ts';

/** After this many clients have left a backend that has responded to nobody since, it may be frozen. */
const ABANDONED_MAX = 3;

/** Further writes are cancelled, or a crowd that has left would keep the server full and the backend busy. */
const ABANDONED_WRITES_MAX = 8;
/** In case the runtime ends a request without notice. */
const ABANDONED_WRITE_TTL_MS = 600_000;

function abandonedInSilence(backend: RuntimeBackend): number {
  const { count, at } = backend.state.abandoned;
  return backend.record().respondedAt < at ? count : 0;
}

/** True if the client has left and the fetch is for nobody else. The request then counts as aborted by its client. */
export function checkAbandoned(ctx: RequestContext): boolean {
  const { edge, request, state } = ctx;
  if (state.isBackground || ctx.isFetchShared) return false;
  state.client.hasGivenUp ||=
    request.signal.aborted || edge.closedClients.has(request, ctx.startedAt, ctx.executionCtx, edge.now());
  return state.client.hasGivenUp;
}

/**
 * Aborts an attempt once its client has left, unless it fetches for the cache. An auth service is
 * left to respond, since its failure may admit the request. So is a write while anything is cached, since only its
 * response names the pages to purge. Returns the function that ends the watch, if there is one.
 */
export function abortIfAbandoned(
  ctx: RequestContext,
  { backend, acquiredAt }: Permit,
  attempt: AbortController,
  hasResponded = false,
): (() => void) | null {
  const { edge, request, state } = ctx;
  if (state.isBackground || ctx.isFetchForCache || ctx.isAuthRequest) return null;
  const mayBeFrozen = abandonedInSilence(backend) >= ABANDONED_MAX;
  const abort = (): void => {
    if (backend.record().respondedAt < acquiredAt) {
      // Only a timeout shows that a backend is frozen, and visitors rarely wait for one.
      if (mayBeFrozen) return;
      backend.state.abandoned = { count: abandonedInSilence(backend) + 1, at: edge.now() };
    }
    state.client.hasGivenUp = true;
    attempt.abort();
  };
  const { abandonedWrites } = backend.state;
  let isStopped = false;
  let hasLeft = false;
  let release = (): void => {};
  const onLeft = (): void => {
    // A reset may follow a close.
    if (isStopped || hasLeft) return;
    hasLeft = true;
    if (hasResponded || !ctx.mayPurge || abandonedWrites.count(edge.now()) >= ABANDONED_WRITES_MAX) abort();
    else {
      release = abandonedWrites.acquire(edge.now(), ABANDONED_WRITE_TTL_MS);
      void isCacheEmpty(ctx).then((isEmpty) => isEmpty && !isStopped && abort());
    }
  };
  const stopWatching = edge.closedClients.watch(request, ctx.startedAt, ctx.executionCtx, onLeft);
  // A reset aborts the signal instead, as does any disconnect on Cloudflare, and only a write outlives that. It gets the
  // time that a close takes to notice, or the first cancellations of a crowd would spare the rest as `mayBeFrozen`.
  const watchSignal = () =>
    request.signal.aborted ? onLeft() : request.signal.addEventListener('abort', onLeft);
  const timer = ctx.mayPurge ? setTimeout(watchSignal, WATCH_MS) : null;
  return () => {
    isStopped = true;
    if (timer !== null) clearTimeout(timer);
    stopWatching();
    release();
  };
}
