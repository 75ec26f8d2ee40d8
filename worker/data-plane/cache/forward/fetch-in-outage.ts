// Forwards a request whose shard is unreachable, on a route with a grace. If the origin fails too, an expired copy in
// the isolate's memory may be served (stale-if-error).

import type { OriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import type { RuntimePool } from '../../../isolate/runtime-pool.ts';
import { fetchOrigin, type OriginOutcome } from '../../attempts/fetch-origin.ts';
import { cancelBody } from '../../origin/first-bytes.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheForward, Outage } from '../cache-result.ts';
import { servedInGrace } from '../copies/copy-rule.ts';
import { copyOnOriginFailure } from '../copies/outage-copies.ts';
import { type FromStale, ON_ERROR } from './from-stale.ts';

const UNREACHABLE: OriginFailure = { type: 'unreachable' };
/** What a shard would have replied, without a lease or anything to store. */
const STALE: Omit<CacheForward, 'key'> = {
  type: 'forward',
  forward: 'stale',
  reason: 'stale',
  lease: null,
  stale: null,
  hasFreshVariant: false,
};

export async function fetchInOutage(
  ctx: RequestContext,
  outage: Outage,
  pool: RuntimePool,
  fields: Fields,
): Promise<OriginOutcome | FromStale> {
  // A visitor who can have the copy does not wait for a backend's restart.
  const mayWait = copyOnOriginFailure(ctx, outage, UNREACHABLE) === null;
  const outcome = await fetchOrigin(ctx, pool, fields, mayWait);
  const origin = outcome.type === 'responded' ? outcome : null;
  const failure: OriginFailure = origin ? { type: 'status', status: origin.response.status } : UNREACHABLE;
  // A purge may have come during the fetch, so the copy is looked up again.
  const copy = copyOnOriginFailure(ctx, outage, failure);
  if (copy === null) return outcome;
  if (origin !== null) {
    origin.done();
    cancelBody(origin.response, origin.first);
  }
  servedInGrace.set(ctx.state, true);
  const { stored, body, bodyBytes } = copy;
  const cached = { ...STALE, key: outage.keyed.key };
  return { type: 'from-stale', cached, stored, body, bodyBytes, buffered: null, origin, ...ON_ERROR };
}
