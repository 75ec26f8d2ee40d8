// Finds the guards of a request: routes with access rules that it does not take, but would take if its URL were spelt
// as an origin may read it. The request keeps its route and its bytes, and must pass the rules of its guards as well.
// Sending it to another route instead would be wrong for every origin that reads the URL literally.
import { anyGlob, type Glob } from '../glob.ts';
import type { Fields } from '../http/fields.ts';
import { foldedCase, pathReadings, withoutTrailingSlash } from '../http/path-readings.ts';
import type { Target } from '../http/target.ts';
import { usualSpelling } from '../http/url-spelling.ts';
import { locationOf } from '../site-rules/fixed-answer.ts';
import { hasRules } from '../site-rules/order.ts';
import { hostPatternsOf, type RouteMatcher, splitHost } from './route-matcher.ts';
import type { Route } from './schema.ts';

/** Null: the path has too many readings to check. O(readings × routes × length). */
export type FindGuards = (
  taken: RouteMatcher,
  target: Target,
  method: string,
  received: Fields,
) => readonly Route[] | null;

const NONE: readonly Route[] = [];

export function compileGuards(matchers: readonly RouteMatcher[]): FindGuards {
  const all = matchers.map((matcher) => ({ matcher, guard: compileGuard(matcher.route) }));
  const routes = all.slice(0, all.findLastIndex(({ guard }) => guard !== null) + 1);
  return (taken, target, method, received) => {
    if (routes.length === 0 || taken.route.respond !== undefined) return NONE;
    const readings = pathReadings(target.path);
    if (readings === null) return null;
    const fits = ({ methods, conditions }: RouteMatcher, readAs = method): boolean =>
      methods(readAs) && (conditions === null || conditions(received, target.query) === null);
    const { name } = splitHost(target.host);
    const found: Route[] = [];
    for (const reading of readings) {
      const folded = foldedCase(reading);
      // The route was taken by the Host that a trusted proxy sent, but the origin is told the forwarded host.
      let isHostLeft = false;
      for (const { matcher, guard } of routes) {
        const { route } = matcher;
        if (isHostLeft && route.match.hosts.length === 0) continue;
        const isHost = matcher.hosts(target);
        if (matcher === taken) {
          isHostLeft = matcher.paths(reading) || readPatternsOf(route)(reading);
          if (isHostLeft && isHost) break;
          continue;
        }
        const isGuard = guard?.paths(folded) && (isHost || guard.hostOnAnyPort(name, taken.route));
        // Origins answer HEAD with their handler for GET.
        const applies = isGuard && (fits(matcher) || (method === 'HEAD' && fits(matcher, 'GET')));
        if (applies && !found.includes(route)) found.push(route);
        if (isHost && matcher.paths(reading) && fits(matcher)) break;
      }
    }
    return found;
  };
}

interface Guard {
  /** Takes a path in folded case. */
  readonly paths: Glob;
  hostOnAnyPort(name: string, taken: Route): boolean;
}

function compileGuard(route: Route): Guard | null {
  if (!hasRules(route)) return null;
  const matches = anyGlob([...new Set(route.match.paths.flatMap(loosePatterns))]);
  const paths: Glob = (path) => matches(path) || (path.endsWith('/') && matches(withoutTrailingSlash(path)));
  if (isMove(route, paths)) return null;
  const names = hostPatternsOf(route)
    .filter(({ name, port }) => port !== null && name !== '*')
    .map(({ name }) => name);
  const isNamed = anyGlob(names);
  // Origins choose a virtual host by its name, and the client chooses the port in Host. But a configuration may have
  // a whole other site on another port.
  const isOtherSite = (taken: Route): boolean =>
    route.match.paths.length === 0 &&
    ((route.pool !== undefined && taken.pool !== undefined && route.pool !== taken.pool) ||
      hostPatternsOf(taken).some(({ name }) => names.includes(name)));
  return { paths, hostOnAnyPort: (name, taken) => names.length > 0 && isNamed(name) && !isOtherSite(taken) };
}

function loosePatterns(pattern: string): string[] {
  const decoded = pattern
    .split('*')
    // "*%2e*" looks for the escape itself, not for every dot.
    .map((piece) => (/^(?:%[\da-f]{2}|\W)*$|%2a/i.test(piece) ? piece : usualSpelling(piece)))
    .join('*');
  // Express and Rails read "/admin" as "/admin/".
  const directory = /^(\/[^*]*[^*/])\/\*?$/.exec(decoded)?.[1] ?? decoded;
  return [pattern, decoded, directory].map(foldedCase);
}

/**
 * True for a redirect that moves or canonicalizes URLs, which would loop or mislead if it took other spellings. One that
 * sends a whole area to a single page elsewhere blocks that area.
 */
function isMove({ match, respond }: Route, paths: Glob): boolean {
  const location = locationOf(respond?.headers ?? {})?.split(/[?#]/, 1)[0];
  if (location === undefined) return false;
  if (/\{(?:path|url)/.test(location) || match.paths.some((path) => path.endsWith('/index.php'))) return true;
  const readings = pathReadings(location.replace(/^[^/]*\/\/[^/]*/, '') || '/');
  return readings?.some((reading) => paths(foldedCase(reading))) ?? true;
}

const readPatterns = new WeakMap<Route, Glob>();

/** A route for "/repos/a%2Fb/*" or "/index.php/blog/*" means whatever its origin reads in that. */
function readPatternsOf(route: Route): Glob {
  let glob = readPatterns.get(route);
  if (glob === undefined) {
    glob = anyGlob(route.match.paths.flatMap((pattern) => pathReadings(pattern) ?? [pattern]));
    readPatterns.set(route, glob);
  }
  return glob;
}
