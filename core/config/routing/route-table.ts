// The compiled routes of a configuration. The first route whose hosts, paths, methods and conditions all match wins.
//
// Behind a proxy that a route trusts, the host is the one that the client asked that proxy for. The Host header of
// the request counts too, since it may be the name by which the proxy knows the edge.
import type { Fields } from '../../http/fields.ts';
import { upperEscapes } from '../../http/path-readings.ts';
import type { Target } from '../../http/target.ts';
import { usualSpelling } from '../../http/url-spelling.ts';
import { mayTellUrl, type Peer, targetOfVisitor } from '../../http/visitor.ts';
import type { Config, Route } from '../schema/schema.ts';
import { compileGuards } from './route-guards.ts';
import { compileMatcher, type RouteMatcher } from './route-matcher.ts';

export interface RouteTable {
  /** `host` is in lower case with its port, if any; `path` is raw, without the query. O(routes × length). */
  match(host: string, path: string, method: string, received?: Fields, query?: string): Route | null;
  /** The route of a request, and the URL that the client asked for. O(routes × length). */
  route(target: Target, method: string, asker: Asker): Routed | null;
  /** Why each route before the one that takes the request does not: `host`, `path`, `method`, or a condition. */
  passedOver(target: Target, method: string, asker: Asker): readonly PassedOver[];
  /** Every route that may get a client's request for this URL. Several, if proxies are trusted. */
  candidates(visited: Target, method: string): readonly Route[];
}

export interface Asker {
  /** The headers as received. */
  readonly received: Fields;
  /** Expensive to determine, and rarely needed. */
  readonly peer: Peer;
}

export interface Routed {
  readonly route: Route;
  readonly target: Target;
  /** Other routes whose access rules the request must pass (route-guards.ts). Null: they cannot be determined. */
  readonly guards: readonly Route[] | null;
}

export interface PassedOver {
  readonly route: string;
  readonly because: string;
}

const tables = new WeakMap<Config, RouteTable>();

/** Compiled at the first call for each configuration. */
export function routeTableOf(config: Config): RouteTable {
  let table = tables.get(config);
  if (!table) {
    table = compileRoutes(config.routes);
    tables.set(config, table);
  }
  return table;
}

export function compileRoutes(routes: readonly Route[]): RouteTable {
  const sameLists = listsAsOne();
  const compiled = routes.map((route) => ({
    ...compileMatcher(route),
    trusted: sameLists(route.request.trustedProxies),
  }));
  const trustsAny = compiled.some(({ trusted }) => trusted.length > 0);
  const guardsOf = compileGuards(compiled);
  return {
    match(host, path, method, received = [], query = '') {
      const isPath = pathTest(path);
      const found = compiled.find(
        ({ hosts, paths, methods, conditions }) =>
          isPath(paths) &&
          methods(method) &&
          hosts({ scheme: 'http', host }) &&
          !conditions?.(received, query),
      );
      return found?.route ?? null;
    },
    route(target, method, asker) {
      const { received } = asker;
      const isPath = pathTest(target.path);
      const seenBy = trustsAny && mayTellUrl(received) ? visitorsTargets(target, asker) : null;
      for (const matcher of compiled) {
        const { route, hosts, paths, methods, conditions, trusted } = matcher;
        if (!isPath(paths) || !methods(method)) continue;
        const seen = seenBy?.(trusted) ?? target;
        if (!hosts(seen) && (seen === target || !hosts(target))) continue;
        if (conditions?.(received, target.query)) continue;
        const guards = guardsOf(matcher, seen, method, received);
        // The cache settings of this route were not meant for a guard's pages.
        return { route, guards, target: guards?.length ? { ...seen, mayBeMisread: true } : seen };
      }
      return null;
    },
    passedOver(target, method, asker) {
      const { path, query } = target;
      const isPath = pathTest(path);
      const seenBy = visitorsTargets(target, asker);
      const reasons: PassedOver[] = [];
      for (const { route, hosts, paths, methods, conditions, trusted } of compiled) {
        const because =
          (!hosts(seenBy(trusted)) && !hosts(target) && 'host') ||
          (!isPath(paths) && 'path') ||
          (!methods(method) && 'method') ||
          (conditions?.(asker.received, query) ?? null);
        if (because === null) break;
        reasons.push({ route: route.id, because });
      }
      return reasons;
    },
    candidates(visited, method) {
      const isPath = pathTest(visited.path);
      const found: Route[] = [];
      for (const { route, hosts, paths, methods, conditions, trusted } of compiled) {
        if (!isPath(paths) || !methods(method)) continue;
        const isHost = hosts(visited);
        if (isHost || trusted.length > 0) found.push(route);
        if (isHost && conditions === null) break;
      }
      return found;
    },
  };
}

/** The URL that the client asked for, by whom a route trusts. Each list of proxies is looked at once. */
function visitorsTargets(target: Target, { received, peer }: Asker): (trusted: readonly string[]) => Target {
  const told = new Map<readonly string[], Target>();
  return (trusted) => {
    if (trusted.length === 0) return target;
    const seen = told.get(trusted) ?? targetOfVisitor(target, received, peer, trusted);
    told.set(trusted, seen);
    return seen;
  };
}

/** Returns the same list object for equal lists, because thousands of routes may trust the same few proxies. */
function listsAsOne(): (list: readonly string[]) => readonly string[] {
  const known = new Map<string, readonly string[]>();
  return (list) => {
    const text = list.join();
    const first = known.get(text) ?? list;
    known.set(text, first);
    return first;
  };
}

/** A path matches as it was sent, or without needless escapes, as in its cache key. */
function pathTest(path: string): (paths: RouteMatcher['paths']) => boolean {
  const literal = upperEscapes(path);
  const usual = usualSpelling(path);
  return (paths) => paths(literal) || (usual !== literal && paths(usual));
}
