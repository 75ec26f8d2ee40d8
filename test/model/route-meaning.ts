// What a configuration means by the manual, for the oracle. It knows nothing of how the product reads odd paths:
// the origins tell which resource a request reached.
import type { Resource } from './resources.ts';
import type { ClientRequest, Conditions, HeaderMap, Route, Site } from './types.ts';

export type Pairs = readonly (readonly string[])[];

export function matches(pattern: string, text = ''): boolean {
  return new RegExp(`^${pattern.replace(/[^\w*]/g, '\\$&').replaceAll('*', '.*')}$`).test(text);
}

/** RFC 3986 §5.2.4. `URL` changes nothing else in the paths that are generated and accepted. */
export const withoutDotSegments = (path: string): string => new URL(`http://any${path}`).pathname;

/** RFC 3986 §6.2.2. Routes and cache keys also take the other characters of a segment (§3.3) for their escapes. */
export const normalPath = (path: string): string =>
  withoutDotSegments(path).replace(/%([0-9a-f]{2})/gi, (found, hex: string) => {
    const character = String.fromCharCode(Number.parseInt(hex, 16));
    return /[\w.~!$&'()*+,;=:@-]/.test(character) ? character : found.toUpperCase();
  });

export const normalHost = (host: string): string => host.toLowerCase().replace(/\.(?=:|$)|:80$/g, '');

export const cookiesOf = ({ cookie }: HeaderMap): Pairs =>
  cookie?.split('; ').map((pair) => pair.split('=')) ?? [];

export const named = (pairs: Pairs, patterns: readonly string[] = []): Pairs =>
  pairs.filter(([name]) => patterns.some((pattern) => matches(pattern.toLowerCase(), name)));

function meets(pairs: Pairs, conditions: Conditions = {}): boolean {
  return Object.entries(conditions).every(([name, wanted]) => {
    const found = named(pairs, [name]);
    if (wanted === null) return found.length === 0;
    return found.some(([, value]) => [wanted].flat().some((pattern) => matches(pattern, value)));
  });
}

/** The route that serves the request. */
export function routeOf({ routes }: Site, request: ClientRequest): Route {
  const path = normalPath(request.path);
  const [name, port = 80] = normalHost(request.host).split(':');
  const route = routes.find(
    ({ match }) =>
      match.hosts.some((pattern) => matches(pattern, name) || pattern === `${name}:${port}`) &&
      (match.paths?.some((pattern) => matches(pattern, path)) ?? true) &&
      (match.methods?.includes(request.method) ?? true) &&
      meets(Object.entries(request.headers), match.headers) &&
      meets(cookiesOf(request.headers), match.cookies) &&
      meets([...new URLSearchParams(request.query)], match.query),
  );
  if (!route) throw new Error('A generated site must end in a catch-all route');
  return route;
}

/** The route that the request would take by the site's own link to the resource. Origins ignore the port in `Host`. */
export const guardOf = (site: Site, request: ClientRequest, resource: Resource | undefined): Route =>
  routeOf(site, resource ? { ...request, host: site.host, path: resource.path } : request);

/** The status with which a route refuses the request or answers it itself, rate limits aside. */
export function refusalOf(route: Route, { user, hasPassword }: ClientRequest): number | undefined {
  const { allow, deny, basicAuth, respond } = route;
  const isIn = (list: string[]) => list.includes(user.address) || list.includes(user.network);
  if ((deny && isIn(deny)) || (allow && !isIn(allow))) return 403;
  if (basicAuth && !(hasPassword && user.name in basicAuth.users)) return 401;
  return respond?.status;
}

/** The client's headers as an origin must get them. */
export function forwardedHeaders(
  route: Route,
  { headers }: ClientRequest,
  isPasswordChecked: boolean,
): HeaderMap {
  const { removeHeaders = [], setHeaders } = route.request;
  const removed = [...removeHeaders, 'proxy-authorization', 'roundel-explain', headers.connection ?? ''];
  if (isPasswordChecked) removed.push('authorization');
  const kept = Object.entries(headers).filter((header) => named([header], removed).length === 0);
  return { ...Object.fromEntries(kept), ...setHeaders };
}

/** What a route's cache key holds of a request to an origin, beside host and path. */
export function keyOf({ cache: { key } }: Route, query: string, headers: HeaderMap): Pairs {
  const ignored = key.query === 'none' ? ['*'] : key.query?.exclude;
  const parameters = [...new URLSearchParams(query)].filter((pair) => named([pair], ignored).length === 0);
  if (key.sortQuery) parameters.sort();
  return [
    ...parameters,
    ...named(Object.entries(headers), key.headers),
    ...named(cookiesOf(headers), key.cookies),
  ];
}
