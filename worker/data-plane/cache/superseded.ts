// Decides whether an origin's response supersedes the stored one, by replacing it or by showing that it is withdrawn
// (gone or protected), and purges the stored one if nothing is stored in its place.
import type { CachePolicy } from '../../../core/cache/policy.ts';
import type { Exchange, Storable } from '../../../core/cache/storing/storable.ts';
import {
  decideSuperseding,
  type Superseding,
  withdrawsSibling,
} from '../../../core/cache/storing/supersede.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { CacheForward } from './cache-result.ts';
import { releaseLeaseInBackground } from './lease.ts';
import { purgeKeys } from './purge-keys.ts';

export function supersedingOf(
  { revalidates, stale, part, sibling, forward }: CacheForward,
  exchange: Exchange,
  storable: Storable,
  policy: CachePolicy,
): Superseding {
  if (sibling) return withdrawsSibling(sibling, exchange, policy) ? 'withdrawn' : 'unaffected';
  // Fetching more of a fresh part is no revalidation, unless it shows that the resource is gone or protected.
  const revalidatesPart = forward === 'stale' || exchange.response.status >= 300;
  const revalidated = revalidates ?? stale?.stored ?? (revalidatesPart ? part?.stored : undefined);
  return revalidated ? decideSuperseding(revalidated, exchange, storable, policy) : 'unaffected';
}

/**
 * Ends a fetch that stores nothing. A superseded response is purged, which also revokes the lease: if that were
 * released first, a waiting request would revalidate the same response again.
 */
export function abandonFill(
  ctx: RequestContext,
  leased: Pick<CacheForward, 'key' | 'lease'>,
  isSuperseded: boolean,
): Promise<unknown> | undefined {
  if (!isSuperseded) return void releaseLeaseInBackground(ctx, leased);
  const removal = purgeKeys(ctx, new Set([leased.key]));
  ctx.executionCtx.waitUntil(removal);
  return removal;
}
