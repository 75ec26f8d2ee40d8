// Keeps a request with `only-if-cached` from the origin when it bypasses the shard, which otherwise does that.
import { requestControlOf } from '../../../../core/cache/serving/reuse.ts';
import { namesDirective } from '../../../../core/http/caching/cache-control.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheResult } from '../cache-result.ts';

/** Returns null if the request may go to the origin. */
export function refusalOfBypass(ctx: RequestContext): CacheResult | null {
  const control = requestControlOf(ctx, ctx.route.cache.requestDirectives);
  return namesDirective(control, 'only-if-cached') ? { type: 'not-cached', detail: 'bypass' } : null;
}
