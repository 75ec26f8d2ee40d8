// What the limits of a route promise: those of request bodies, and those of TTLs.
import type { Case, Faults } from './cases.ts';
import { credentialsOf } from './credentials.ts';
import { isTooLarge, normalPath } from './route-meaning.ts';

export function* bodies({ request, guards, deliveries, source }: Case): Faults {
  const limit = Math.min(...guards.map((guard) => guard.request.bodyBytesMax ?? Number.POSITIVE_INFINITY));
  const isOver = guards.some((guard) => isTooLarge(guard, request));
  for (const { pool, body } of deliveries) {
    if (body.bytes > limit || (isOver && (body.isComplete || request.headers['content-length']))) {
      yield `body over the limit: ${pool} got ${body.bytes} bytes`;
    }
    if (body.isComplete && body.bytes !== request.body.length)
      yield `wrong body: ${pool} got ${body.bytes} bytes`;
  }
  if (isOver && source) yield `body not refused: ${request.body.length} bytes`;
}

/** No origin or route of the model states a longer TTL. `minTtlSeconds` gives twice as much. */
const TTL_MAX = 3_600;

export const ttlOf = ({ headers }: Case): number =>
  Number(/ttl=(-?\d+)/.exec(headers['cache-status'] ?? '')?.[1]);

export function* ttls(one: Case, all: readonly Case[]): Faults {
  const { request, route, source, status, isHit } = one;
  if (!isHit || !source) return;
  const ttl = ttlOf(one);
  if (ttl > (route.cache.maxTtlSeconds ?? ttl)) yield `TTL above the maximum: ${ttl}`;
  // The minimum is that of the route which stored or revalidated the response.
  const storers = all.filter((other) => normalPath(other.request.path) === normalPath(request.path));
  const hasMinimum = (other: Case) => other.route.cache.minTtlSeconds && !other.route.cache.maxTtlSeconds;
  const directives = source.reply.headers['cache-control'] ?? '';
  const isRaisable =
    status < 400 &&
    !credentialsOf(route, source).some(([name]) => name === 'authorization') &&
    /max-?age/.test(directives);
  const isEstimated = source.reply.headers['last-modified'] !== undefined;
  if (
    ttl > TTL_MAX &&
    !isEstimated &&
    !(isRaisable && storers.some((other) => other.route.cache.minTtlSeconds))
  ) {
    yield `TTL raised: ${ttl}`;
  }
  // A response that is stale on arrival may be personal if its request had cookies.
  const isStale = source.reply.headers.age !== undefined;
  const isPlain = (other: Case) =>
    !other.deliveries.some(
      (sent) => credentialsOf(route, sent).length > 0 || (isStale && sent.headers.cookie),
    );
  const mustBeRaised =
    isRaisable && /max-age=[1-9]/.test(directives) && storers.every(hasMinimum) && storers.every(isPlain);
  if (mustBeRaised && ttl <= TTL_MAX) yield `TTL below the minimum: ${ttl}`;
}
