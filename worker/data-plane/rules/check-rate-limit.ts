// The `rateLimit` rule of a route.
import type { Route } from '../../../core/config/schema.ts';
import { rateFields } from '../../../core/site-rules/rate-fields.ts';
import { rateKey } from '../../../core/site-rules/rate-key.ts';
import type { RateRule, RateStanding } from '../../../core/site-rules/rate-windows.ts';
import type { SpendRequest } from '../../../durable-objects/interfaces/shard-replica.ts';
import { spendAtShard } from '../../shards/spend-at-shard.ts';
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
  const standing = await standingOf(visit, route, clientIp, rateLimit);
  if (visit.tally.ruled) visit.tally.ruled.rateFields = rateFields(rateRuleOf(rateLimit), standing);
  if (standing.isAllowed) return null;
  const retryAfterSeconds = Math.ceil(standing.resetMs / 1_000);
  const { requests, windowSeconds, status } = rateLimit;
  const detail = `At most ${requests} requests in ${windowSeconds} s are served; try again in ${retryAfterSeconds} s`;
  return { code: 'rate-limited', status, retryAfterSeconds, detail };
}

type RateLimit = NonNullable<Route['rateLimit']>;

const rateRuleOf = ({ requests, windowSeconds }: RateLimit): RateRule => ({
  requests,
  windowMs: windowSeconds * 1_000,
});

async function standingOf(
  visit: Visit,
  route: Route,
  clientIp: string,
  limit: RateLimit,
): Promise<RateStanding> {
  const { edge, snapshot, context, target, received } = visit;
  const key = `${route.id}\n${rateKey({ target, received, clientIp }, limit.key)}`;
  const rule = rateRuleOf(limit);
  if (limit.scope === 'edge') return edge.rateLimits.take(key, rule);
  const spend = (request: SpendRequest) => {
    edge.telemetry.shardOperation();
    return spendAtShard(edge.env.SHARD_REPLICA, snapshot.shardMap, request);
  };
  return edge.rateLimits.takeShared(key, rule, spend, () => {
    const detail = { route: route.id };
    edge.telemetry.event(
      { at: edge.now(), type: 'rate-limit-unchecked', subject: route.id, detail },
      context,
    );
  });
}
