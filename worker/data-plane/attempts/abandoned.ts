// Decides whether a request that waits for a backend is still wanted.
import type { RequestContext } from '../request/request-context.ts';

/** True if the client has left and the fetch is for nobody else. The request then counts as aborted by its client. */
export function checkAbandoned(ctx: RequestContext): boolean {
  const { edge, request, state } = ctx;
  if (state.isBackground || ctx.isFetchShared) return false;
  state.client.hasGivenUp ||=
    request.signal.aborted || edge.closedClients.has(request, ctx.startedAt, ctx.executionCtx, edge.now());
  return state.client.hasGivenUp;
}
