// Decides whether a request that waits for a backend, or for its response, is still wanted.
import type { RequestContext } from '../request/request-context.ts';

/** True if the client has left and the fetch is for nobody else. The request then counts as aborted by its client. */
export function checkAbandoned(ctx: RequestContext): boolean {
  const { edge, request, state } = ctx;
  if (state.isBackground || ctx.isFetchShared) return false;
  state.client.hasGivenUp ||=
    request.signal.aborted || edge.closedClients.has(request, ctx.startedAt, ctx.executionCtx, edge.now());
  return state.client.hasGivenUp;
}

/**
 * Aborts an attempt once its client has closed the connection, unless it fetches for the cache. An auth service is
 * left to respond, since its failure may admit the request. Returns the function that ends the watch, if there is one.
 */
export function abortIfAbandoned(ctx: RequestContext, attempt: AbortController): (() => void) | null {
  const { edge, request, state } = ctx;
  if (state.isBackground || ctx.isFetchForCache || ctx.isAuthRequest) return null;
  return edge.closedClients.watch(request, ctx.startedAt, ctx.executionCtx, () => {
    state.client.hasGivenUp = true;
    attempt.abort();
  });
}
