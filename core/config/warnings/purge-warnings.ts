// Warns if a route's `cache.purgeAllow` (the IP addresses that may purge without a token) admits everybody, or is
// missing although another route of the same host has it.

import type { Route } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

/** O(size of the routes). */
export function warnAboutPurgeAllow(routes: readonly Route[], warn: ReportIssue): void {
  const hostsOf = ({ match }: Route) =>
    match.hosts.length === 0 ? ['*'] : match.hosts.map((host) => host.toLowerCase());
  const listingByHost = new Map(
    routes.flatMap((route) =>
      route.cache.purgeAllow?.length ? hostsOf(route).map((host) => [host, route.id]) : [],
    ),
  );
  for (const [index, route] of routes.entries()) {
    const { enabled, purgeAllow } = route.cache;
    const path = ['routes', index, 'cache', 'purgeAllow'];
    const everybody = purgeAllow?.findIndex((range) => range.endsWith('/0')) ?? -1;
    if (everybody !== -1) warn([...path, everybody], 'lets anyone purge the cache');
    if (!enabled || route.respond || purgeAllow !== undefined) continue;
    const other = hostsOf(route)
      .map((host) => listingByHost.get(host))
      .find(Boolean);
    if (other === undefined) continue;
    warn(
      path,
      `is not set, but is on route "${other}": without a token, purges of tags or of the whole site get 403`,
    );
  }
}
