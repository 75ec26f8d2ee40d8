// The properties that every exchange must have. Nothing here imports the product, even indirectly.
import {
  forwardedHeaders,
  guardOf,
  keyOf,
  named,
  normalHost,
  normalPath,
  refusalOf,
  routeOf,
  withoutDotSegments,
} from './route-meaning.ts';
import type { Delivery, Exchange, HeaderMap, History, Purge, Route, Site } from './types.ts';

/** An exchange in its context. */
export interface Case extends Exchange {
  readonly site: Site;
  readonly route: Route;
  /** The serving route, and the route of the resource that the request reached. Empty if it reached no origin or cache. */
  readonly guards: readonly Route[];
  /** The routes whose rules the edge may apply. To an odd spelling it may apply more than this site's server needs. */
  readonly possibleGuards: readonly Route[];
  /** What origins received because of it, mirrors and background refreshes included. */
  readonly deliveries: readonly Delivery[];
  readonly isHit: boolean;
}

export function casesOf({ site, exchanges, deliveries: all }: History): Case[] {
  return exchanges.map((exchange) => {
    const { request, source, headers } = exchange;
    const route = routeOf(site, request);
    const deliveries = all.filter(({ requestId }) => requestId === request.id);
    // Origins answer HEAD with their handler for GET.
    const asGet = request.method === 'HEAD' ? { ...request, method: 'GET' } : request;
    const reached = source ? [source, ...deliveries] : deliveries;
    const guards = [
      ...new Set(
        reached.flatMap(({ resource }) => [
          route,
          guardOf(site, request, resource),
          guardOf(site, asGet, resource),
        ]),
      ),
    ];
    const possibleGuards = request.isOrdinary ? [route, routeOf(site, asGet)] : site.routes;
    const isHit = /; hit/.test(headers['cache-status'] ?? '');
    return { ...exchange, site, route, guards, possibleGuards, deliveries, isHit };
  });
}

type Faults = Generator<string>;

function* access(one: Case, all: readonly Case[]): Faults {
  const { request, guards } = one;
  for (const guard of guards) {
    const refusal = refusalOf(guard, request);
    if (refusal) yield `got past a rule: ${guard.id} answers ${refusal}`;
    if (!guard.rateLimit) continue;
    const { requests, scope } = guard.rateLimit;
    const passed = all
      .slice(0, all.indexOf(one) + 1)
      .filter(
        (other) =>
          other.request.user === request.user &&
          other.request.edge === request.edge &&
          other.guards.includes(guard),
      );
    // While a shard is slow, an edge counts by itself on top of what it was granted.
    if (passed.length > (scope === 'global' ? 2 : 1) * requests) yield `got past a rate limit: ${guard.id}`;
  }
}

function* privacy({ request, route, source, status, headers }: Case): Faults {
  if (!source) return;
  if (source.user && source.user !== request.user.name) {
    const { vary, 'cache-control': directives } = source.resource?.headers ?? {};
    const isOptedIn = route.cache.shareWithCookies && !vary && !directives && !source.headers.authorization;
    if (!isOptedIn) yield `got another user's page: ${source.user}`;
  }
  const cookie = headers['set-cookie'];
  if (cookie && cookie !== `visit=${request.id}`) yield `got another request's cookie: ${cookie}`;
  if (status === 301 && source.target !== withoutDotSegments(request.path) + request.query) {
    yield `got another URL's redirect: ${source.target}`;
  }
}

/** Headers that the edge, the cache, the transport or the platform writes. */
const WRITTEN_EN_ROUTE =
  /^(host|via|cdn-loop|forwarded|x-forwarded-.*|x-real-ip|cf-.*|connection|upgrade|sec-websocket-.*|content-length|accept-encoding|if-none-match|if-modified-since|roundel-mirror)$/;
const endToEnd = (headers: HeaderMap) =>
  JSON.stringify(
    Object.entries(headers)
      .filter(([name]) => !WRITTEN_EN_ROUTE.test(name))
      .sort(),
  );

/** A background refresh may leave out the cookies that are not in the cache key. */
function withKeyedCookies(route: Route, { cookie = '', ...others }: HeaderMap): HeaderMap {
  const key = (headers: HeaderMap) => JSON.stringify(keyOf(route, '', headers));
  const keyed = cookie.split('; ').filter((one) => key({ cookie: one }) !== key({}));
  return keyed.length === 0 ? others : { ...others, cookie: keyed.join('; ') };
}

function* forwarding({ isHit, request, route, guards, possibleGuards, deliveries, source }: Case): Faults {
  const expected = [guards, possibleGuards].map((routes) =>
    forwardedHeaders(
      route,
      request,
      routes.some(({ basicAuth }) => basicAuth),
    ),
  );
  const allowed = isHit
    ? expected.flatMap((headers) => [headers, withKeyedCookies(route, headers)])
    : expected;
  for (const { pool, target, headers } of deliveries) {
    if (!allowed.map(endToEnd).includes(endToEnd(headers)))
      yield `wrong headers: ${pool} got ${endToEnd(headers)}`;
    if (target !== withoutDotSegments(request.path) + request.query)
      yield `wrong target: ${pool} got ${target}`;
    // Cloudflare removes this header from fetches.
    const address = headers['x-real-ip'];
    const isKnown = [request.user.address, ...route.request.trustedProxies].includes(request.peer);
    if (isKnown && address && address !== request.user.address)
      yield `wrong client address: ${pool} got ${address}`;
  }
  if (!source) return;
  const vary = source.resource?.headers.vary?.split(', ');
  const variantOf = (query: string, headers: HeaderMap) =>
    JSON.stringify([keyOf(route, query, headers), named(Object.entries(headers).sort(), vary)]);
  const [path = '', query = ''] = source.target.split('?');
  const variant = variantOf(query, source.headers);
  if (normalPath(path) !== normalPath(request.path)) yield `response for another path: ${path}`;
  if (!expected.some((headers) => variantOf(request.query, headers) === variant))
    yield `wrong variant: ${variant}`;
}

export function isCovered({ site, request, source }: Case, { by, value }: Purge): boolean {
  if (by === 'tags') return value === `${site.host}/${source?.resource?.name}`;
  const url = `http://${normalHost(request.host)}${normalPath(request.path)}${request.query}`;
  return by === 'urls' ? url === value : url.startsWith(value);
}

function* purging(one: Case): Faults {
  const oldest = one.purges.findLastIndex((purge) => isCovered(one, purge)) + 1;
  if (one.source && one.source.version < oldest)
    yield `purged version: ${one.source.version} instead of ${oldest}`;
}

const REFUSALS: Record<string, number> = { addresses: 403, 'basic-auth': 401, 'bad-target': 400 };

/** `explain` does not count requests, so it foresees no 429. */
function* explain({ explanation, request, status, headers, source, isHit }: Case): Faults {
  if (!explanation || status === 429) return;
  const { route, pool, cache } = explanation;
  const said = JSON.stringify({ route, pool, cache });
  if ((cache.decision === 'refused') === (source !== undefined)) yield `other outcome: ${said}`;
  else if (!source && status !== (REFUSALS[cache.reason] ?? status)) yield `other refusal: ${said}`;
  if (!source) return;
  if (route !== headers['x-route']) yield `other route: ${said}`;
  if (source.requestId === request.id && source.pool !== pool) yield `other pool: ${said}`;
  const cacheStatus = headers['cache-status'];
  if ((cache.decision === 'off') === (cacheStatus !== undefined)) yield `other use of the cache: ${said}`;
  // The reverse can happen: an earlier response may be stored in between.
  if (cache.decision === 'hit' && !isHit && !cacheStatus?.includes('shard-unavailable'))
    yield `no hit: ${said}`;
}

/** A backslash, or `..` next to an encoded separator or a parameter. */
const BAD_TARGET = /\\|%(2f|5c)(\.|%2e){2}|(\.|%2e){2}(%2f|%5c|;|%3b)/i;

/** Without this, an edge that refuses everything would pass. */
function* service(
  { request, route, possibleGuards, source, status, headers }: Case,
  all: readonly Case[],
): Faults {
  if (source) {
    if (headers['x-route'] !== route.id) yield `wrong route: ${headers['x-route']} instead of ${route.id}`;
    if (source.pool.endsWith('mirror')) yield `response of a mirror: ${source.pool}`;
    return;
  }
  const statuses = possibleGuards.map((guard) => refusalOf(guard, request));
  const mayBeLimited = possibleGuards.some((guard) => {
    const counted = all.filter(
      (other) => other.request.user === request.user && other.possibleGuards.includes(guard),
    );
    // Under a global limit, another edge may hold unused grants.
    return (
      guard.rateLimit && counted.length > (guard.rateLimit.scope === 'global' ? 1 : guard.rateLimit.requests)
    );
  });
  // Wrong passwords have a budget.
  if (mayBeLimited || (statuses.includes(401) && request.headers.authorization)) statuses.push(429);
  if (BAD_TARGET.test(request.path)) statuses.push(400);
  if (!statuses.includes(status)) yield `refused without reason: ${status} on ${route.id}`;
}

export const PROPERTIES = {
  'a protected resource reaches only a client that passed its rules': access,
  'a response made for one user reaches no other': privacy,
  'origins get the headers that the cache judged, and no credential of the edge': forwarding,
  'no older version is served after a purge and the staleness bound': purging,
  'explain agrees with what happens': explain,
  'the right route serves every request that no rule refuses': service,
};

export interface Violation {
  readonly property: string;
  readonly requestId: string;
  /** `KIND: DETAIL`. */
  readonly message: string;
}

export function violationsOf(cases: readonly Case[]): Violation[] {
  return cases.flatMap((one) =>
    Object.entries(PROPERTIES).flatMap(([property, check]) =>
      [...check(one, cases)].map((message) => ({ property, requestId: one.request.id, message })),
    ),
  );
}
