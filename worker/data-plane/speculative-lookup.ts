// Speculative lookup: while a request waits for the isolate's configuration to be checked, routes it by the one that
// may be outdated, only to send its cache lookup in parallel and save a round trip (request/speculative-result.ts holds
// the result). No rule is applied here, and nothing is counted or served.
import { isPartialRequest, withoutRange } from '../../core/cache/storing/range-fill.ts';
import { routeTableOf } from '../../core/config/routing/route-table.ts';
import { hasOwnCdnId } from '../../core/http/forwarding/cdn-loop.ts';
import type { Target } from '../../core/http/url/target.ts';
import { allowsCopies } from '../../core/replication/client/read-level.ts';
import { withoutIdentityHeaders } from '../../core/site-rules/identity-headers.ts';
import { isUnconditional } from '../../core/site-rules/rewrite.ts';
import { isOnCloudflare } from '../../runtime/on-cloudflare.ts';
import type { EdgeSnapshot } from '../isolate/edge.ts';
import { groupOfKey } from '../shards/group-of-key.ts';
import { bypassOf, keyedLookupOf } from './cache/cache-lookup.ts';
import { lookUpInDatacenter } from './cache/datacenter-lookup.ts';
import { lookUpInMemory } from './cache/memory-lookup.ts';
import { sessionOf } from './cache/shard-lookup.ts';
import { withRangeCodings } from './range-codings.ts';
import { requesterOf } from './request/client-address.ts';
import { RequestContext, type RequestContextInit } from './request/request-context.ts';
import {
  type CompletedSpeculativeLookup,
  lookupSignature,
  SpeculativeLookup,
} from './request/speculative-result.ts';
import { withoutPassword } from './rules/apply-rules.ts';

type IncomingRequest = Pick<
  RequestContextInit,
  'request' | 'edge' | 'executionCtx' | 'startedAt' | 'received' | 'state'
>;

/** Returns null if there is nothing to gain. */
export function startSpeculativeLookup(incoming: IncomingRequest, target: Target): SpeculativeLookup | null {
  const { request } = incoming;
  // Outside Cloudflare the objects are on the same machine, so there is no round trip to save.
  const isWorthIt = isOnCloudflare(request) && (request.method === 'GET' || request.method === 'HEAD');
  return isWorthIt ? new SpeculativeLookup(lookUpSpeculatively(incoming, target)) : null;
}

async function lookUpSpeculatively(
  incoming: IncomingRequest,
  target: Target,
): Promise<CompletedSpeculativeLookup | null> {
  const { request, edge, startedAt } = incoming;
  const guess = await edge.snapshots.guess(request);
  const ctx = guess && speculativeContext(guess, incoming, target);
  if (ctx === null || bypassOf(ctx) !== null) return null;
  const { method, snapshot, route } = ctx;
  const { consistency } = route.cache;
  const keyed = keyedLookupOf(ctx);
  // Pools and memory are built from the isolate's own snapshot only.
  const isInstalledSnapshot = snapshot === edge.snapshots.peek();
  const mayUseCopies = isInstalledSnapshot && allowsCopies(consistency);
  if (mayUseCopies && lookUpInMemory(ctx, keyed, startedAt) !== null) return null;
  if (edge.uncacheable.has(keyed.key) || !edge.speculativeLookups.claim(keyed.key, startedAt)) return null;
  if (mayUseCopies && (await lookUpInDatacenter(ctx, keyed)) !== null) return null;
  if (edge.invalidations.has(keyed.key)) return null;
  const options = {
    ...keyed,
    fallback: isInstalledSnapshot ? ctx.currentFallbackPool() : null,
    method,
    fields: isPartialRequest(ctx) ? ctx.fields : withoutRange(ctx.fields),
    readOptions: { level: consistency, bookmark: consistency === 'session' ? sessionOf(ctx) : {} },
    wantLease: false,
    isEarly: true,
    seenT: edge.copyFreshness.lastSeenChangeAt(groupOfKey(snapshot.shardMap, keyed.key).groupId),
  };
  const sentAt = edge.now();
  const lookup = await edge.shards.cache.lookup(snapshot.shardMap, options);
  return { lookup, sentAt, options, signature: lookupSignature(snapshot.shardMap, options) };
}

/** Returns null if the request would not be looked up in the cache. */
function speculativeContext(
  snapshot: EdgeSnapshot,
  incoming: IncomingRequest,
  requestedTarget: Target,
): RequestContext | null {
  const { request, received, state } = incoming;
  const { method } = request;
  const own = withoutIdentityHeaders(snapshot.config, received);
  const client = requesterOf(request, withRangeCodings(request, own), incoming.edge.env);
  const routed = routeTableOf(snapshot.config).route(requestedTarget, method, client);
  if (!routed?.guards || hasOwnCdnId(received, snapshot.deployment ?? null)) return null;
  const { route, target, guards, bodyBytesMax } = routed;
  if (!route.cache.enabled || route.respond !== undefined || isUnconditional(route.rewrite)) return null;
  // The lookup depends on the auth service's response.
  if ([route, ...guards].some(({ forwardAuth }) => forwardAuth)) return null;
  const requester = withoutPassword(client, route, guards);
  const overrides = { received: requester.received, lines: received, state: { ...state, record: null } };
  return new RequestContext({
    ...incoming,
    ...overrides,
    requestedTarget,
    target,
    snapshot,
    route,
    requester,
    method,
    bodyBytesMax,
  });
}
