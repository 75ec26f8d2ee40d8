// How long the manual lets a stored response be used, and when the origin last vouched for it.
import type { Case } from './cases.ts';
import type { Delivery, Reply, Route } from './types.ts';

const DAY = 86_400;

/** Undefined if the directive is absent, and unlimited if it has no value. */
export function directive(
  name: string,
  { 'cache-control': list = '' }: Reply['headers'],
): number | undefined {
  const found = new RegExp(`(?:^|, )${name}(?:=(\\d+))?(?:,|$)`).exec(list);
  return found ? Number(found[1] ?? Number.POSITIVE_INFINITY) : undefined;
}

export const explicitTtl = ({ headers }: Reply): number | undefined =>
  directive('s-maxage', headers) ?? directive('max-age', headers);

export const routeTtl = ({ cache }: Route, { status }: Reply): number | undefined =>
  cache.statusTtlSeconds?.[status] ?? cache.defaultTtlSeconds;

/** The longest that a response may be fresh after its arrival. Negative if it was stale before. */
export function freshSeconds(route: Route, reply: Reply): number {
  const { minTtlSeconds = Number.NEGATIVE_INFINITY, maxTtlSeconds = DAY } = route.cache;
  const guessed = route.cache.heuristics && reply.headers['last-modified'] ? DAY : 0;
  const ttl = explicitTtl(reply) ?? routeTtl(route, reply) ?? guessed;
  return Math.min(Math.max(ttl - Number(reply.headers.age ?? 0), minTtlSeconds), maxTtlSeconds);
}

/** The seconds after expiry for which it may be served. */
export function staleWindows({ cache }: Route, { headers }: Reply) {
  const isAllowed = !directive('must-revalidate', headers) && !directive('no-cache', headers);
  const byDefault = directive('s-maxage', headers) === undefined ? DAY : 0;
  return {
    isAllowed,
    whileRevalidating: directive('stale-while-revalidate', headers) ?? cache.staleWhileRevalidateSeconds ?? 0,
    ifError: directive('stale-if-error', headers) ?? cache.staleIfErrorSeconds ?? byDefault,
  };
}

/** The 304s and responses to HEAD that may have renewed the response, up to the period of this request. */
export const confirmationsOf = (source: Delivery, { period, history }: Case): Delivery[] =>
  history.deliveries.filter(
    ({ reply, method, resource, period: at }) =>
      (reply.status === 304 || (method === 'HEAD' && reply.status === source.reply.status)) &&
      resource === source.resource &&
      reply.headers.etag === source.reply.headers.etag &&
      at <= period.number,
  );

/** The last period in which the origin sent or confirmed it. */
export const confirmedIn = (source: Delivery, one: Case): number =>
  Math.max(source.period, ...confirmationsOf(source, one).map(({ period }) => period));
