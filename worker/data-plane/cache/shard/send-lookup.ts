// Builds and sends every lookup that a request makes in its shard.
import type { Bookmark } from '../../../../core/replication/client/bookmark.ts';
import type { Consistency } from '../../../../core/replication/client/read-level.ts';
import type { Lookup, LookupOptions } from '../../../shards/cache-client.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { reusePolicyOf } from './reuse-policy.ts';

/** What is left out is the request's own. With `fallback: null`, only responses with exactly `keyParts` are found. */
export interface LookupQuery extends Partial<Omit<LookupOptions, 'readOptions'>> {
  readonly level: Consistency;
  readonly bookmark?: Bookmark;
}

export function lookupOptionsOf(
  ctx: RequestContext,
  {
    level,
    bookmark = {},
    key = ctx.keyedUrl.key,
    isAlias = ctx.keyedUrl.isAlias,
    method = ctx.method,
    fields = ctx.fields,
    keyParts = ctx.keyPartsBy(ctx.fields),
    fallback = ctx.currentFallbackPool(),
    policy = reusePolicyOf(ctx),
    wantLease = false,
    ...more
  }: LookupQuery,
): LookupOptions {
  const readOptions = { level, bookmark };
  return { key, isAlias, method, fields, keyParts, fallback, policy, wantLease, readOptions, ...more };
}

export function lookUp(ctx: RequestContext, query: LookupQuery): Promise<Lookup | ShardFailure> {
  return sendLookup(ctx, lookupOptionsOf(ctx, query));
}

/** For a caller that needs the options again. */
export function sendLookup(
  { edge, snapshot }: RequestContext,
  options: LookupOptions,
): Promise<Lookup | ShardFailure> {
  return edge.shards.cache.lookup(snapshot.shardMap, options);
}
