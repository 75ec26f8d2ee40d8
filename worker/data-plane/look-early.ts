// Routes a request by a configuration that may be outdated, only to start its lookup (request/early-lookup.ts). No rule is
// applied here, and nothing is counted or served.
import { asksForPart, withoutRange } from '../../core/cache/storing/whole-of-part.ts';
import { routeTableOf } from '../../core/config/routing/route-table.ts';
import { hasOwnCdnId } from '../../core/http/forwarding/cdn-loop.ts';
import type { Target } from '../../core/http/url/target.ts';
import { allowsCopies } from '../../core/replication/client/read-level.ts';
import { isOnCloudflare } from '../../runtime/on-cloudflare.ts';
import type { EdgeSnapshot } from '../isolate/edge.ts';
import { groupOfKey } from '../shards/group-of-key.ts';
import { sessionOf } from './cache/ask-shard.ts';
import { keyedLookupOf, refusalOf } from './cache/cache-lookup.ts';
import { recall } from './cache/memory-copies.ts';
import { takeCopy } from './cache/platform-copies.ts';
import { withRangeCodings } from './range-codings.ts';
import { askerOf } from './request/client-address.ts';
import { type EarlyAsked, EarlyLookup, questionOf } from './request/early-lookup.ts';
import { RequestContext, type RequestContextInit } from './request/request-context.ts';
import { withoutPassword } from './rules/apply-rules.ts';

type Arrival = Pick<RequestContextInit, 'request' | 'edge' | 'context' | 'startedAt' | 'received' | 'state'>;

/** Null if there is nothing to gain. */
export function lookEarly(arrival: Arrival, target: Target): EarlyLookup | null {
  const { request } = arrival;
  // Elsewhere the objects are on the same machine.
  const isWorthIt = isOnCloudflare(request) && (request.method === 'GET' || request.method === 'HEAD');
  return isWorthIt ? new EarlyLookup(ask(arrival, target)) : null;
}

async function ask(arrival: Arrival, target: Target): Promise<EarlyAsked | null> {
  const { request, edge, startedAt } = arrival;
  const guess = await edge.snapshots.guess(request);
  const ctx = guess && speculativeContext(guess, arrival, target);
  if (ctx === null || refusalOf(ctx) !== null) return null;
  const { method, snapshot, route } = ctx;
  const { consistency } = route.cache;
  const keyed = keyedLookupOf(ctx);
  // Pools and memory are built from the isolate's own snapshot only.
  const isOwn = snapshot === edge.snapshots.peek();
  const mayUseCopies = isOwn && allowsCopies(consistency);
  if (mayUseCopies && recall(ctx, keyed, startedAt) !== null) return null;
  if (edge.uncacheable.has(keyed.key) || !edge.earlyKeys.claim(keyed.key, startedAt)) return null;
  if (mayUseCopies && (await takeCopy(ctx, keyed)) !== null) return null;
  if (edge.invalidations.has(keyed.key)) return null;
  const wish = {
    ...keyed,
    fallback: isOwn ? ctx.fallbackNow() : null,
    method,
    fields: asksForPart(ctx) ? ctx.fields : withoutRange(ctx.fields),
    wish: { level: consistency, bookmark: consistency === 'session' ? sessionOf(ctx) : {} },
    wantLease: false,
    isEarly: true,
    seenT: edge.renewals.seenIn(groupOfKey(snapshot.shardMap, keyed.key).groupId),
  };
  const askedAt = edge.now();
  const lookup = await edge.shards.cache.lookup(snapshot.shardMap, wish);
  return { lookup, askedAt, wish, question: questionOf(snapshot.shardMap, wish) };
}

/** Null if the cache would not be asked. */
function speculativeContext(snapshot: EdgeSnapshot, arrival: Arrival, asked: Target): RequestContext | null {
  const { request, received, state } = arrival;
  const { method } = request;
  const client = askerOf(request, withRangeCodings(request, received), arrival.edge.env);
  const routed = routeTableOf(snapshot.config).route(asked, method, client);
  if (!routed?.guards || hasOwnCdnId(received, snapshot.deployment ?? null)) return null;
  const { route, target, guards, bodyBytesMax } = routed;
  if (!route.cache.enabled || route.respond !== undefined) return null;
  const asker = withoutPassword(client, route, guards);
  const own = { received: asker.received, lines: received, state: { ...state, record: null } };
  return new RequestContext({
    ...arrival,
    ...own,
    asked,
    target,
    snapshot,
    route,
    asker,
    method,
    bodyBytesMax,
  });
}
