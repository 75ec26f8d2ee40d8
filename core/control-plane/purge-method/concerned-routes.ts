// Finds the routes that an HTTP PURGE or BAN request affects: those that a GET for the purged URLs may take, whatever
// its scheme, headers and client.
import { rewrittenUnder, rewrittenUrls } from '../../config/routing/rewritten-urls.ts';
import type { RouteMatcher } from '../../config/routing/route-matcher.ts';
import { routeTableOf } from '../../config/routing/route-table.ts';
import { plainRedirectOf } from '../../config/routing/self-redirect.ts';
import type { Config, Route } from '../../config/schema/schema.ts';
import { upperEscapes } from '../../http/url/path-readings.ts';
import { canonicalHost, inBothSchemes, type Target, targetAs } from '../../http/url/target.ts';
import { usualSpelling } from '../../http/url/url-spelling.ts';

export interface PurgedSite {
  /** As the visitor knows it. */
  readonly target: Target;
  /** As the request names it. A trusted proxy may know the edge by another host. */
  readonly requested: Target;
}

/** The routes of a URL or a directory, and those from which rewrites serve it. */
export function routesServing(config: Config, site: PurgedSite, directory?: string): Route[] {
  const at = (target: Target): PurgedSite => ({
    target,
    requested: site.requested === site.target ? target : site.requested,
  });
  const ofPages = (pages: readonly Target[]) => pages.flatMap((page) => routesOfUrl(config, at(page)));
  if (directory === undefined) {
    const pages = inBothSchemes(site.target).flatMap((target) => rewrittenUrls(config, target, 'own-pages'));
    return [...routesOfUrl(config, site), ...ofPages(pages)];
  }
  const routes = routesUnder(config, site, directory);
  const prefix = { ...site.target, path: directory, query: '' };
  const { pages, directories, unmapped } = rewrittenUnder(config, prefix, routes, 'own-pages');
  const under = [...directories, ...unmapped.map(({ directory }) => directory)];
  return [...routes, ...ofPages(pages), ...under.flatMap(({ path }) => routesUnder(config, site, path))];
}

/** O(size of the host's routes). */
function routesOfUrl(config: Config, site: PurgedSite): Route[] {
  const { path } = site.target;
  const spellings = [upperEscapes(path), usualSpelling(path)];
  return routesOf(config, site, ({ paths }) => (spellings.some(paths) ? 'all' : 'none'));
}

/** `directory` ends with "/". May include a route that earlier ones leave nothing to. O(size of the host's routes). */
export function routesUnder(config: Config, site: PurgedSite, directory: string): Route[] {
  const prefix = usualSpelling(directory);
  return routesOf(config, site, ({ route: { match } }) => {
    const patterns = match.paths.length === 0 ? ['*'] : match.paths.map(usualSpelling);
    if (patterns.some((pattern) => pattern.endsWith('*') && prefix.startsWith(pattern.slice(0, -1))))
      return 'all';
    return patterns.some((pattern) => mayMatchUnder(pattern, prefix)) ? 'some' : 'none';
  });
}

/**
 * The routes that serve a host together with one of `routes`. Each pattern of a host is tried with one name, and
 * `unnamed` is a target whose host no route names. O(hosts × size of a host's routes).
 */
export function routesBeside(config: Config, routes: readonly Route[], unnamed: Target): Set<Route> {
  const patterns = new Set(config.routes.flatMap(({ match }) => match.hosts));
  const names = [...patterns].map((pattern) => pattern.replace(/:\*$/, '').replaceAll('*', 'x'));
  const sites = [unnamed.host, ...names].map((name) => {
    const target = targetAs(unnamed, unnamed.scheme, canonicalHost(name, unnamed.scheme) ?? name);
    return routesUnder(config, { target, requested: target }, '/');
  });
  const given = new Set(routes);
  return new Set(sites.filter((site) => site.some((route) => given.has(route))).flat());
}

function mayMatchUnder(pattern: string, prefix: string): boolean {
  const [head = ''] = pattern.split('*', 1);
  return head.startsWith(prefix) || (head !== pattern && prefix.startsWith(head));
}

/** `shareOf`: whether a route matches all, some or none of the selected paths. */
function routesOf(
  config: Config,
  site: PurgedSite,
  shareOf: (matcher: RouteMatcher) => 'all' | 'some' | 'none',
): Route[] {
  const found = new Set<Route>();
  for (const target of inBothSchemes(site.target)) {
    for (const matcher of routeTableOf(config).matchersOfHosts([target.host, site.requested.host])) {
      const { route, hosts, methods } = matcher;
      const isHost =
        hosts(target) ||
        (route.request.trustedProxies.length > 0 && site.requested !== site.target && hosts(site.requested));
      if (!isHost || !methods('GET') || route.match.schemes?.includes(target.scheme) === false) continue;
      const share = shareOf(matcher);
      if (share !== 'none') found.add(route);
      if (share === 'all' && takesEveryClient(route, target.scheme)) break;
    }
  }
  return [...found];
}

function takesEveryClient(route: Route, scheme: Target['scheme']): boolean {
  const { clients, headers, cookies, query } = route.match;
  const location = plainRedirectOf(route);
  // A redirect is skipped for its own URL, which one to the other scheme never has.
  const maySkip = location !== null && !location.startsWith(scheme === 'http' ? 'https:' : 'http:');
  return !maySkip && [clients, headers, cookies, query].every((condition) => condition === undefined);
}
