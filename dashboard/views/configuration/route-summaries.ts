// Describes each route in a few words: which requests it takes, and what it does with them. Conditions appear by name
// only, since their values may be secrets.
import type { Route as ParsedRoute } from '../../../core/config/schema/schema.ts';
import { listed, plain } from '../../../core/support/text/plain-text.ts';
import { sentence } from '../../../core/support/text/sentences.ts';

/** With `routeDefaults` merged, but without the schema's defaults. */
export type Route = Partial<Omit<ParsedRoute, 'match'>> & {
  readonly id: string;
  readonly match?: Partial<ParsedRoute['match']>;
};

export const routeSummaries = (routes: readonly Route[]) =>
  routes.map((route) => ({ id: route.id, matches: matchText(route), does: actionText(route) }));

function matchText({ match = {} }: Route): string {
  const { methods = [], schemes = [], hosts = [], paths = [], clients, headers, cookies, query } = match;
  const conditions = Object.entries({ header: headers, cookie: cookies, parameter: query }).flatMap(
    ([kind, byName]) =>
      Object.entries(byName ?? {}).map(
        ([name, value]) => `${value === null ? 'without' : 'by'} ${kind} ${plain(name)}`,
      ),
  );
  const parts = [
    ...[methods, schemes, hosts, paths].map((list) => listed(list, 3)),
    clients && 'by client IP',
    ...conditions,
  ];
  return parts.filter(Boolean).join(' · ') || 'every request';
}

function actionText(route: Route): string {
  const { pool, split = [], respond, rewrite, forwardAuth, rateLimit, mirror } = route;
  const location = Object.entries(respond?.headers ?? {}).find(([name]) => /^location$/i.test(name))?.[1];
  const isProxied = !respond && (!rewrite || rewrite.onStatus !== undefined);
  const pools = [...split.map((part) => `${part.pool} (${part.weight} %)`), ...(pool ? [pool] : [])];
  const steps = [
    (route.allow || route.deny) && 'checks the client IP',
    route.cors && 'handles CORS',
    rateLimit && 'limits the rate',
    route.basicAuth && 'asks for a password',
    forwardAuth && `authenticates with pool ${forwardAuth.pool}`,
    respond && (location ? `redirects to ${location}` : `responds with ${respond.status ?? 200}`),
    isProxied && route.cache?.enabled && 'caches',
    isProxied && `proxies to pool ${listed(pools)}`,
    isProxied && mirror && `mirrors to pool ${mirror.pool}`,
    rewrite &&
      `rewrites to ${listed(rewrite.paths)}${rewrite.onStatus ? ` on ${listed(rewrite.onStatus.map(String))}` : ''}`,
  ];
  return sentence(plain(steps.filter(Boolean).join(', ')));
}
