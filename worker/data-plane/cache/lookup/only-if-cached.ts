// Keeps a request with `only-if-cached` from the origin when it bypasses the shard, which otherwise does that.
import { isOnlyIfCached } from '../../../../core/cache/serving/reuse.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheResult } from '../cache-result.ts';

/** Returns null if the request may go to the origin. */
export function refusalOfBypass(ctx: RequestContext): CacheResult | null {
  return isOnlyIfCached(ctx, ctx.route.cache) ? { type: 'not-cached', detail: 'bypass' } : null;
}
