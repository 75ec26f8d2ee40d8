// Uses the copies in the isolate's memory while their shard is unreachable, for as long as the route's grace allows
// (core/cache/memory/outage-grace.ts). The request has passed the access rules by then, so no kind of route or request
// is excluded, unlike in the grace after a pause.

import { HEAD_PART } from '../../../../core/cache/head-part.ts';
import type { MemoryEntry } from '../../../../core/cache/memory/memory-tier.ts';
import { outageGraceMs } from '../../../../core/cache/memory/outage-grace.ts';
import {
  decideOnOriginFailure,
  isOriginFailure,
  type OriginFailure,
} from '../../../../core/cache/serving/origin-failure.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import type { Exchange, Storable } from '../../../../core/cache/storing/storable.ts';
import { decideStorableOver, decideSuperseding } from '../../../../core/cache/storing/supersede.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup, Outage } from '../cache-result.ts';

const groupIdOf = ({ edge, snapshot }: RequestContext, key: string): string =>
  groupOfKey(edge.shards.router.newest(snapshot.shardMap), key).groupId;

/** Call it when the shard has failed a lookup. Returns undefined if the route has no grace. */
export function beginOutage(ctx: RequestContext, keyed: KeyedLookup): Outage | undefined {
  if (outageGraceMs(ctx.route.cache) === 0) return undefined;
  const groupId = groupIdOf(ctx, keyed.key);
  return { keyed, newestChange: { groupId, changedT: ctx.edge.copyFreshness.newestChangeAt(groupId) } };
}

/**
 * Call it when the shard has replied to a lookup. The shard never had what was fetched during an outage, so it would
 * report neither a newer version nor a withdrawal, and the next outage would bring that copy back.
 */
export function endOutage({ edge, snapshot }: RequestContext, key: string): void {
  edge.memory(snapshot.config.l1.bytesMax).deleteWhere(key, isFromOutage);
}

const isFromOutage = ({ fetchedAfter }: MemoryEntry): boolean => fetchedAfter !== undefined;

interface Match {
  readonly stored: StoredResponse;
  readonly body: MemoryEntry['body'];
  /** `now`: HTTP lets it serve the request. `while-refreshed`: under stale-while-revalidate. */
  readonly serves: 'now' | 'while-refreshed' | 'after-validation';
}

function findMatch(ctx: RequestContext, { key, keyParts, isAlias, policy }: KeyedLookup): Match | null {
  const { edge, snapshot, route, method, fields } = ctx;
  const [nowMs, groupId] = [edge.now(), groupIdOf(ctx, key)];
  const copies = edge
    .memory(snapshot.config.l1.bytesMax)
    .all(key)
    .filter((copy) => edge.outageGrace.allows(copy, route.id, groupId, nowMs));
  const responses = copies.map(({ stored }) => stored);
  const request = { method, fields, keyParts, isAlias, fallback: ctx.currentFallbackPool() };
  const { decision, index } = decideReuse(request, responses, nowMs, policy);
  const copy = index === null ? undefined : copies[index];
  if (copy === undefined) return null;
  const { stored, body } = copy;
  if (decision.type !== 'hit') return { stored, body, serves: 'after-validation' };
  return { stored, body, serves: decision.refresh ? 'while-refreshed' : 'now' };
}

/** A body in chunks or slices may need the shard halfway through. */
function hitOf({ edge }: RequestContext, { stored, body }: Match): CacheHit | null {
  if (!(body instanceof Uint8Array) || stored.sliced !== undefined) return null;
  const ttlSeconds = Math.floor((stored.freshUntilAt - edge.now()) / 1_000);
  const bodyBytes = body.byteLength;
  return { type: 'hit', stored, body, bodyBytes, span: null, ttlSeconds, refresh: null, isInOutage: true };
}

/** An expired copy is no hit even under stale-while-revalidate, because its refresh needs a lease from the shard. */
export function freshCopyInOutage(ctx: RequestContext, { keyed }: Outage): CacheHit | null {
  const find = (wanted: KeyedLookup) => {
    const match = findMatch(ctx, wanted);
    return match?.serves === 'now' ? hitOf(ctx, match) : null;
  };
  const hit = find(keyed);
  if (hit !== null || ctx.method !== 'HEAD') return hit;
  return find({ ...keyed, keyParts: [...keyed.keyParts, HEAD_PART] });
}

/** The copy that may be served after this result of the fetch. */
export function copyOnOriginFailure(
  ctx: RequestContext,
  { keyed }: Outage,
  failure: OriginFailure,
): CacheHit | null {
  const match = isOriginFailure(failure) ? findMatch(ctx, keyed) : null;
  if (match === null) return null;
  const mayServe =
    match.serves !== 'after-validation' ||
    decideOnOriginFailure(match.stored, ctx, failure, ctx.edge.now(), ctx.route.cache) === 'serve-stale';
  return mayServe ? hitOf(ctx, match) : null;
}

/**
 * Decides whether the origin's response may be kept, and drops the expired copies that it supersedes: a later failure of
 * the origin must not bring back a page that was withdrawn.
 */
export function supersedeCopies(ctx: RequestContext, { keyed }: Outage, exchange: Exchange): Storable {
  const { edge, snapshot, route } = ctx;
  const own = findMatch(ctx, keyed)?.stored;
  const storable = decideStorableOver(own ? { stored: own, isSibling: false } : null, exchange, route.cache);
  // A response without the whole body replaces nothing.
  const replaced = ctx.method === 'HEAD' || exchange.response.status === 206 ? undefined : own;
  const isSuperseded = ({ stored }: MemoryEntry) =>
    decideSuperseding({ stored, isSibling: stored !== replaced }, exchange, storable, route.cache) !==
    'unaffected';
  edge.memory(snapshot.config.l1.bytesMax).deleteWhere(keyed.key, isSuperseded);
  return storable;
}
