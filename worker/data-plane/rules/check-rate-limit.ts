// The `rateLimit` rule of a route.
import type { Route } from '../../../core/config/schema/schema.ts';
import { rateFields } from '../../../core/site-rules/rate-fields.ts';
import { rateKey } from '../../../core/site-rules/rate-key.ts';
import type { GlobalCounter } from '../../isolate/rate-limits.ts';
import { shardOfRateKey, spendAtShard } from '../../shards/spend-at-shard.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { Visit } from '../request/visit.ts';

/** Counts the request against the limit of `route`. Null: it passes. */
export async function checkRateLimit(
  visit: Visit,
  route: Route,
  clientIp: string,
): Promise<EdgeError | null> {
  const { rateLimit } = route;
  if (rateLimit === undefined) return null;
  const {
    edge,
    snapshot,
    target,
    received,
    tally: { ruled },
  } = visit;
  const { requests, windowSeconds, scope, status } = rateLimit;
  const key = rateKey(route.id, { target, received, clientIp }, rateLimit.key);
  const rule = { requests, windowMs: windowSeconds * 1_000, version: snapshot.version };
  const standing =
    scope === 'edge'
      ? edge.rateLimits.take(key, rule)
      : await edge.rateLimits.takeShared(key, rule, counterOf(visit, route, key));
  if (ruled) {
    const own = rateFields(rule, standing);
    // Clients that read one policy must see the exhausted one.
    ruled.rateFields = standing.remaining > 0 ? [...ruled.rateFields, ...own] : [...own, ...ruled.rateFields];
  }
  if (standing.isAllowed) return null;
  const retryAfterSeconds = Math.ceil(standing.resetMs / 1_000);
  const detail = `At most ${requests} requests in ${windowSeconds} s are served; try again in ${retryAfterSeconds} s`;
  return { code: 'rate-limited', status, retryAfterSeconds, detail };
}

function counterOf({ edge, snapshot, context }: Visit, { id }: Route, key: string): GlobalCounter {
  return {
    shard: shardOfRateKey(snapshot.shardMap, key),
    background: context,
    async spend(request) {
      edge.telemetry.shardOperation();
      const grant = await spendAtShard(edge.env.SHARD_REPLICA, snapshot.shardMap, request);
      if (grant.work) edge.telemetry.shardWork(grant.work);
      return grant;
    },
    reportUnreachable() {
      const detail = { route: id };
      edge.telemetry.event({ at: edge.now(), type: 'rate-limit-unchecked', subject: id, detail }, context);
    },
  };
}
