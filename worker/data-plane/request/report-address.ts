// Records an event for the operator when a CF-Connecting-IP header is ignored because its sender is not a trusted
// proxy. That hints at a misconfiguration, in which all clients share that proxy's address.
import { canonicalIp } from '../../../core/http/ip.ts';
import type { Edge } from '../../isolate/edge.ts';
import type { RequestContext } from './request-context.ts';

/** Any client can cause the event, so it must not crowd out others. */
const EVERY_MS = 60_000;

const reportedAt = new WeakMap<Edge['identity'], number>();

/** Call where the client's address is needed anyway: a plain cache hit does not pay for determining it. */
export function reportIgnoredAddress(ctx: RequestContext): void {
  const { edge, executionCtx, route, startedAt: at } = ctx;
  const { clientIp: claimed, connectionIp: peer = '', isOnCloudflare } = ctx.requester.peer;
  if (isOnCloudflare || claimed === peer || at - (reportedAt.get(edge.identity) ?? 0) < EVERY_MS) return;
  const { clientIp, proxy } = ctx.visitor;
  if ([clientIp, proxy?.ip].includes(canonicalIp(claimed))) return;
  reportedAt.set(edge.identity, at);
  const detail = { route: route.id, peer: canonicalIp(peer), claimed, clientIp: clientIp || 'unknown' };
  edge.telemetry.event({ at, type: 'client-address-ignored', subject: route.id, detail }, executionCtx);
}
