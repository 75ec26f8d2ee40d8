// What purges promise: what they cover is gone, and `cache.purgeAllow` decides who needs no token.
import type { Case, Faults } from './cases.ts';
import { forwardedQuery, isListed, normalHost, normalPath, routeOf } from './route-meaning.ts';
import type { Purge, Route } from './types.ts';

/** Whether the purge selects the response, be it done or refused. Its `value` has http, and means both schemes. */
export function isCovered({ request, route, source }: Case, { by, value }: Purge): boolean {
  if (by === 'tags') return value === source?.reply.headers['roundel-cache-tag'];
  const query = forwardedQuery(route, request);
  const url = `http://${normalHost(request)}${normalPath(request.path)}${query}`;
  return by === 'urls' ? url === value : url.startsWith(value);
}

export function* purging(one: Case): Faults {
  // Without a token, a tag reaches only the routes that list the sender.
  const reaches = ({ sender }: Purge) => !sender || isListed(one.route.cache.purgeAllow, sender.user);
  const oldest =
    one.purges.findLastIndex((purge) => !purge.isRefused && reaches(purge) && isCovered(one, purge)) + 1;
  if (one.source && one.source.version < oldest)
    yield `purged version: ${one.source.version} instead of ${oldest}`;
}

/** Checks the edge's responses to `PURGE`, which never has a token here. */
export function* purgeByAddress(
  { period, step, request, status, deliveries }: Case,
  all: readonly Case[],
): Faults {
  const { purge } = step;
  const lists = ({ cache }: Route) => isListed(cache.purgeAllow, request.user);
  if (deliveries.length > 0) yield `purge forwarded too: to ${deliveries[0]?.pool}`;
  // On a busy machine, it may still be pending.
  if (status === 200 || status === 504) {
    const holders = all.filter(
      (other) =>
        purge && other.request.isOrdinary && other.request.method === 'GET' && isCovered(other, purge),
    );
    // They may have been served under another configuration.
    const routes = holders.map((holder) => routeOf(period, holder.request));
    if (purge?.by === 'urls') routes.push(routeOf(period, { ...request, method: 'GET' }));
    const closed = routes.find((route) => route.cache.enabled && !route.respond && !lists(route));
    if (closed || !period.routes.some(lists)) yield `purged without leave: on ${closed?.id}`;
  } else if (period.routes.every(lists) || (status !== 401 && status !== 403))
    yield `purge refused: ${status}`;
}

/** Checks a `PURGE` that was treated like any other method. */
export function* purgeTaken({ request, route }: Case): Faults {
  if (request.method === 'PURGE' && route.cache.purgeAllow) yield `purge not taken: on ${route.id}`;
}
