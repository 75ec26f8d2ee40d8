// The one rule for copies, in memory and in the data center's cache: a copy is usable while a recent reply of its shard
// shows no purge of it, and HTTP alone decides its freshness. A route's grace stretches "recent" after a pause on
// Cloudflare, and in an outage of the shard (outage-copies.ts).

import { isRangeRequest } from '../../../../core/cache/bypass.ts';
import { datacenterSeconds, staleWindowMs } from '../../../../core/cache/memory/copy-lifetime.ts';
import type { MemoryHit } from '../../../../core/cache/memory/memory-tier.ts';
import {
  type GraceCheck,
  mayBeUsed,
  type ValidityExtension,
} from '../../../../core/cache/memory/reply-cache.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { hasRules, isProtected } from '../../../../core/config/routing/rule-order.ts';
import type { CopySource } from '../../../../core/replication/client/copy-freshness.ts';
import { isOnCloudflare } from '../../../../runtime/on-cloudflare.ts';
import type { Edge } from '../../../isolate/edge.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { stageState } from '../../request/stage-state.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { canServeCachedBody, hitOfCopy } from './large-copies.ts';

/** The copy that a request is served in its route's grace, before the configuration has been checked. */
export const graceHits = stageState<CacheHit>();

/** The response may have been purged, so browsers get no TTL for it. */
export const servedInGrace = stageState<true>();

export type CopyValidity = ValidityExtension & { readonly source: CopySource };

export function validityOf({ copyFreshness }: Edge, source: CopySource, expiresAt: number): CopyValidity {
  return { source, expiresAt, renewedUntil: () => copyFreshness.usableUntil(source) };
}

/** The end of a response's TTL and stale window, by the times that it states. */
export function lifetimeEndOf({ route }: RequestContext, stored: StoredResponse): number {
  return stored.freshUntilAt + staleWindowMs(stored, route.cache);
}

export function keepSecondsOf(
  ctx: RequestContext,
  stored: StoredResponse,
  expiresAt = lifetimeEndOf(ctx, stored),
): number {
  const { edge, route, guards, rewritePlan, credentials } = ctx;
  const routes = [route, ...guards, ...(rewritePlan?.routes ?? [])];
  return datacenterSeconds(
    stored,
    routes.some(isProtected) || credentials.query !== 'none',
    expiresAt - edge.now(),
  );
}

/** Turns a usable copy that HTTP permits into a hit. Returns null if this request needs the shard all the same. */
export function serveCopy(
  ctx: RequestContext,
  keyed: KeyedLookup,
  { held, ttlSeconds }: MemoryHit,
  nowMs: number,
): CacheHit | null {
  // A copy that cannot be revalidated was fetched while the shard was unreachable, so the shard cannot send its body.
  const isOnlyInMemory = held.renewal === undefined && held.body instanceof Uint8Array;
  if (!isOnlyInMemory && !canServeCachedBody(ctx, keyed, held.body)) return null;
  const hit = hitOfCopy(held, ttlSeconds);
  const isInGrace = Boolean(ctx.route.cache.graceSeconds) && !mayBeUsed(held, nowMs);
  if (ttlSeconds >= 0 && !isInGrace) return hit;
  // Only a full GET can refresh a response, and during an outage the fallback pool's may be preferred.
  const canCheck = isFullGet(ctx) && ctx.currentFallbackPool() === null;
  return canCheck && isSelfContained(hit) ? { ...hit, check: { isInGrace } } : null;
}

/** False if the body is in chunks or slices, which may be gone halfway through once the response is replaced. */
export function isSelfContained({ chunks, stored }: CacheHit): boolean {
  return chunks === undefined && stored.sliced === undefined;
}

function isFullGet({ method, ownFields: fields }: RequestContext): boolean {
  return method === 'GET' && !isRangeRequest({ method, fields });
}

/** The route's grace after a pause, or 0 if this request gets none. */
export function graceMsOf(ctx: RequestContext): number {
  const { edge, route, guards, rewritePlan, ownFields } = ctx;
  const graceMs = 1_000 * (route.cache.graceSeconds ?? 0);
  // Outside Cloudflare the shard is near, so a late purge would save no time.
  if (graceMs === 0 || !isOnCloudflare(ctx.incoming.request)) return 0;
  if (isProtected(route) || hasRules(route) || guards.length > 0) return 0;
  // These choose the response in steps of their own.
  if (rewritePlan !== null || route.split !== undefined) return 0;
  const isReload = ownFields.some(([name]) => name === 'cache-control' || name === 'pragma');
  // The grace may have been removed since the last check, and strict purges count on its end.
  const isCurrent = edge.now() < edge.snapshots.trustedUntil + graceMs;
  return isCurrent && !isReload && isFullGet(ctx) ? graceMs : 0;
}

/** Undefined if the request gets no grace. */
export function graceCheckOf(ctx: RequestContext, key: string): GraceCheck | undefined {
  const graceMs = graceMsOf(ctx);
  if (graceMs === 0) return undefined;
  const { grace, copyFreshness, shards, now } = ctx.edge;
  const since = grace.knownSince(ctx.route, now());
  return ({ source, renewedUntil }) => {
    // After a resize, purges go to another group.
    const { groupId } = groupOfKey(shards.router.newest(ctx.snapshot.shardMap), key);
    if (source.groupId !== groupId || !copyFreshness.isUnchanged(source)) return false;
    const lapsedAt = renewedUntil();
    return lapsedAt > since && grace.allows(groupId, lapsedAt, graceMs, now());
  };
}
