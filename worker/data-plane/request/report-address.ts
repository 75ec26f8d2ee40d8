// Records an event for the operator when what a proxy says of a request is ignored, which hints at a misconfiguration:
// its sender is not in `trustedProxies`, or its header is not in `trustedHeaders`.
import type { Route } from '../../../core/config/schema/schema.ts';
import { applyChanges } from '../../../core/http/forwarding/forward-fields.ts';
import { droppedClaims } from '../../../core/http/forwarding/forwarded.ts';
import { proxyFieldsIn } from '../../../core/http/forwarding/visitor.ts';
import { canonicalIp, isInNetworks, PRIVATE_NETWORKS, THIS_MACHINE } from '../../../core/http/ip.ts';
import { listed } from '../../../core/support/text/plain-text.ts';
import type { Edge } from '../../isolate/edge.ts';
import type { RequestContext } from './request-context.ts';

/** Any client can cause the event, so it must not crowd out others. */
const EVERY_MS = 60_000;

const NEARBY = [...THIS_MACHINE, ...PRIVATE_NETWORKS];

const unlistedAt = new WeakMap<Route, number>();
const reportedAt = new WeakMap<Edge['identity'], number>();

/** Call where the client's address is needed anyway: a plain cache hit does not pay for determining it. */
export function reportIgnoredAddress(ctx: RequestContext): void {
  const { edge, executionCtx, route, startedAt: at } = ctx;
  const { clientIp: claimed, connectionIp: peer = '', isOnCloudflare } = ctx.requester.peer;
  if (isOnCloudflare) return;
  const { clientIp, proxy } = ctx.visitor;
  // Only this case is shown in the status, since a stranger can cause the other on a site that is set up correctly.
  if (proxy === null && isInNetworks(peer, NEARBY)) {
    reportUnlistedProxy(ctx, peer);
    return;
  }
  if (claimed === peer || [clientIp, proxy?.ip].includes(canonicalIp(claimed))) return;
  if (at - (reportedAt.get(edge.identity) ?? 0) < EVERY_MS) return;
  reportedAt.set(edge.identity, at);
  const detail = { route: route.id, peer: canonicalIp(peer), claimed, clientIp: clientIp || 'unknown' };
  edge.telemetry.event({ at, type: 'client-address-ignored', subject: route.id, detail }, executionCtx);
}

function reportUnlistedProxy(ctx: RequestContext, peer: string): void {
  const { edge, executionCtx, route, startedAt: at } = ctx;
  if (at - (unlistedAt.get(route) ?? 0) < EVERY_MS / 2) return;
  const ignored = proxyFieldsIn(ctx.received);
  if (ignored.length === 0) return;
  unlistedAt.set(route, at);
  const detail = { headers: listed([...new Set(ignored)]), peer: canonicalIp(peer) };
  edge.telemetry.event({ at, type: 'local-proxy-unlisted', subject: route.id, detail }, executionCtx);
}

const droppedAt = new WeakMap<Route, number>();

/** Call for a request that goes to an origin. */
export function reportDroppedHeaders(ctx: RequestContext): void {
  const { edge, executionCtx, route, startedAt: at } = ctx;
  // The status shows an event for a minute, so the next one must come sooner.
  if (route.request.trustedProxies.length === 0 || at - (droppedAt.get(route) ?? 0) < EVERY_MS / 2) return;
  const dropped = droppedClaims(ctx.received, ctx.fields, ctx.target.host);
  if (dropped.length === 0 || ctx.visitor.proxy === null) return;
  // What the route removes or replaces is no loss.
  const lost = applyChanges(dropped, ctx.changes).filter((line) => dropped.includes(line));
  if (lost.length === 0) return;
  droppedAt.set(route, at);
  const detail = { headers: listed([...new Set(lost.map(([name]) => name))]), peer: ctx.visitor.proxy.ip };
  edge.telemetry.event({ at, type: 'forwarding-header-dropped', subject: route.id, detail }, executionCtx);
}
