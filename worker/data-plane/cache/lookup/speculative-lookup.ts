// Speculative lookup: while a request waits for the isolate's configuration to be checked, routes it by the one that
// may be outdated, only to send its cache lookup in parallel and save a round trip (speculative-result.ts holds
// the result). No rule is applied here. Only a copy in its route's grace ends the wait early.

import { hasRules } from '../../../../core/config/routing/rule-order.ts';
import type { Target } from '../../../../core/http/url/target.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { isUnconditional } from '../../../../core/site-rules/rewrite.ts';
import { isOnCloudflare } from '../../../../runtime/on-cloudflare.ts';
import type { EdgeSnapshot } from '../../../isolate/edge.ts';
import { type IncomingRequest, RequestContext } from '../../request/request-context.ts';
import { newState } from '../../request/request-state.ts';
import { routeRequest } from '../../request/route-request.ts';
import {
  type CompletedSpeculativeLookup,
  lookupSignature,
  SpeculativeLookup,
  speculativeLookups,
} from '../../request/speculative-result.ts';
import type { CacheHit } from '../cache-result.ts';
import { holdsLease } from '../coalescing/lease.ts';
import { graceHits, graceMsOf, isSelfContained } from '../copies/copy-rule.ts';
import { contestedVary, lookUpInDatacenter } from '../copies/datacenter-lookup.ts';
import { lookUpInMemory } from '../copies/memory-lookup.ts';
import { sendLookup } from '../shard/send-lookup.ts';
import { ShardQuery } from './shard-query.ts';
import { bypassOf, keyedLookupOf } from './tiered-lookup.ts';

const WITHOUT_LEASE = { wantLease: false, storesFromSecond: false, crawlThreshold: 0 };

interface GraceHit {
  readonly snapshot: EdgeSnapshot;
  readonly hit: CacheHit;
}

/** Returns the snapshot to route by: the `checked` one, unless a copy may be served before that arrives. */
export function speculateUntil(
  checked: Promise<EdgeSnapshot | null>,
  incoming: IncomingRequest,
  target: Target,
): Promise<EdgeSnapshot | null> {
  const { request, method, state, executionCtx } = incoming;
  // Outside Cloudflare the objects are on the same machine, so there is no round trip to save.
  if (!isOnCloudflare(request) || (method !== 'GET' && method !== 'HEAD')) return checked;
  const inGrace = new Promise<GraceHit>((resolve) => {
    const early = new SpeculativeLookup(lookUpSpeculatively(incoming, target, resolve));
    speculativeLookups.set(state, early);
    executionCtx.waitUntil(early.expireLease());
  });
  return Promise.race([checked, inGrace]).then((first) => {
    if (first === null || !('hit' in first)) return first;
    // The request holds on to the copy, so it cannot miss and go to an origin by the unchecked configuration.
    graceHits.set(state, first.hit);
    executionCtx.waitUntil(checked);
    return first.snapshot;
  });
}

async function lookUpSpeculatively(
  incoming: IncomingRequest,
  target: Target,
  onGrace: (found: GraceHit) => void,
): Promise<CompletedSpeculativeLookup | null> {
  const { request, edge, startedAt } = incoming;
  const guess = await edge.snapshots.guess(request);
  const ctx = guess && routeRequest(incoming, newState(true), target, guess);
  if (!(ctx instanceof RequestContext) || !reachesCache(ctx) || bypassOf(ctx) !== null) return null;
  const { snapshot, route } = ctx;
  const { consistency } = route.cache;
  const keyed = keyedLookupOf(ctx);
  // Pools and memory are built from the isolate's own snapshot only.
  const isInstalledSnapshot = snapshot === edge.snapshots.peek();
  const mayUseCopies = isInstalledSnapshot && allowsCopies(consistency);
  const isFound = (hit: CacheHit | null): boolean => {
    if (hit !== null && isSelfContained(hit) && isConfigInGrace(ctx)) onGrace({ snapshot, hit });
    return hit !== null;
  };
  if (mayUseCopies && isFound(lookUpInMemory(ctx, keyed, startedAt))) return null;
  // The data center makes one call for such a response, and confirms the configuration sooner than a shard.
  if (mayUseCopies && contestedVary(ctx, keyed.key)) return null;
  // Finding the URL's verdict needs the pools, which a guessed snapshot lacks.
  if (!isInstalledSnapshot && edge.urls.peek(keyed.key)) return null;
  if (!edge.speculativeLookups.claim(keyed.key, startedAt)) return null;
  if (mayUseCopies && isFound(await lookUpInDatacenter(ctx, keyed))) return null;
  if (edge.invalidations.has(keyed.key)) return null;
  // A client that a rule may refuse must not hold up others, nor decide what is stored.
  const wantLease = holdsLease(ctx) && !hasRules(route) && ctx.guards.length === 0;
  const usual = new ShardQuery(ctx, keyed).options(undefined, isInstalledSnapshot ? undefined : null);
  const options = { ...usual, isEarly: true, ...(!wantLease && WITHOUT_LEASE) };
  const sentAt = edge.now();
  const lookup = await sendLookup(ctx, options);
  const lease = lookup.type === 'decision' ? lookup.lease : null;
  return {
    lookup,
    sentAt,
    options,
    signature: lookupSignature(snapshot.shardMap, usual),
    releaseLease: () =>
      lease && ctx.executionCtx.waitUntil(edge.shards.cache.release(snapshot.shardMap, keyed.key, lease)),
  };
}

function isConfigInGrace(ctx: RequestContext): boolean {
  const { grace, snapshots, now } = ctx.edge;
  const graceMs = graceMsOf(ctx);
  const lapsedAt = snapshots.trustedUntil;
  // If the check has ended meanwhile, the request goes by its result.
  if (graceMs === 0 || lapsedAt > now() || ctx.snapshot !== snapshots.peek()) return false;
  return grace.allows('configuration', lapsedAt, graceMs, now());
}

/** False also if the lookup depends on an auth service's response. */
function reachesCache({ route, guards }: RequestContext): boolean {
  if (!route.cache.enabled || route.respond !== undefined || isUnconditional(route.rewrite)) return false;
  return ![route, ...guards].some(({ forwardAuth }) => forwardAuth);
}
