// What `cors` promises: which origins may read a response, and how preflights are handled.
import type { Case, Faults } from './cases.ts';
import { isAddressRefused, matches, named, takes } from './route-meaning.ts';
import type { ClientRequest, Cors, Period, Route } from './types.ts';

const ALLOW_ORIGIN = 'access-control-allow-origin';
/** The CORS headers that the origin servers send themselves. */
export const OWN_CORS = { [ALLOW_ORIGIN]: 'https://own.test' };
const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];

const allowsOrigin = ({ origins }: Cors, origin: string | undefined): boolean =>
  origins.includes('*') || (origin !== undefined && origins.some((pattern) => matches(pattern, origin)));

const hasRules = ({ allow, deny, basicAuth, forwardAuth, rateLimit, respond }: Route) =>
  allow ?? deny?.[0] ?? basicAuth ?? forwardAuth ?? rateLimit ?? respond;

export function* cors(one: Case): Faults {
  const { request, route, guards, possibleGuards, source, status, headers } = one;
  const { origin } = request.headers;
  const granted = headers[ALLOW_ORIGIN];
  const surely = request.method === 'OPTIONS' && preflightRoutes(one.period, request);
  if (surely && surely.length === 1 && surely[0]?.cors) yield `preflight not handled: ${status}`;
  if (status === 400) return;
  if (!route.cors) {
    if (granted !== undefined && granted !== (source && OWN_CORS[ALLOW_ORIGIN]))
      yield `CORS without cors: ${granted}`;
    return;
  }
  // A route that rewrites has no say: it does not supply the body.
  const isRefusedBy = (other: Route) => !other.rewrite && (!other.cors || !allowsOrigin(other.cors, origin));
  if (granted === undefined) {
    if (!possibleGuards.some(isRefusedBy)) yield `origin not allowed: ${origin} on ${route.id}`;
  } else if ([route, ...guards.filter(hasRules)].some(isRefusedBy)) {
    yield `origin allowed: ${granted} on ${route.id}`;
  } else yield* grant(one, route.cors);
  if (granted !== '*' && !/\borigin\b/i.test(headers.vary ?? '')) yield `no Vary for Origin: ${headers.vary}`;
}

function* grant({ request, headers, possibleGuards }: Case, { origins, credentials = false }: Cors): Faults {
  const granted = headers[ALLOW_ORIGIN];
  const right = origins.includes('*') ? ['*'] : [request.headers.origin];
  // A guard may narrow `*`.
  if (possibleGuards.some((guard) => guard.cors && guard.cors.origins !== origins))
    right.push(request.headers.origin);
  if (!right.includes(granted)) yield `wrong origin: ${granted}`;
  const withCredentials = headers['access-control-allow-credentials'] === 'true';
  const mayLack = !credentials || possibleGuards.some((guard) => !guard.cors?.credentials);
  if (withCredentials ? !credentials : !mayLack) yield `wrong credentials: ${withCredentials}`;
}

/** The routes that may take the announced request, of which only the names of headers are known. The last one surely does. */
function preflightRoutes({ routes }: Period, request: ClientRequest): Route[] {
  const { 'access-control-request-method': method = '', 'access-control-request-headers': name } =
    request.headers;
  const names = name === undefined ? [] : [[name]];
  const possible = routes.filter(
    ({ match: { headers = {}, cookies: _, ...match } }) =>
      takes(match, { ...request, method }) &&
      Object.entries(headers).every(
        ([pattern, wanted]) => (wanted === null) === (named(names, [pattern]).length === 0),
      ),
  );
  const isSure = ({ match: { headers = {}, cookies } }: Route) =>
    !cookies && Object.values(headers).every((wanted) => wanted === null || wanted === '*');
  return possible.slice(0, possible.findIndex(isSure) + 1);
}

function allowsPreflight(cors: Cors, { headers }: ClientRequest): boolean {
  const { methods = METHODS, headers: names = ['*'] } = cors;
  const wanted = headers['access-control-request-headers'];
  return (
    allowsOrigin(cors, headers.origin) &&
    methods.includes(headers['access-control-request-method'] ?? '') &&
    (wanted === undefined || names.some((name) => matches(name.toLowerCase(), wanted)))
  );
}

export function* preflight(one: Case): Faults {
  const { period, request, status, headers, deliveries } = one;
  if (deliveries.length > 0) yield `preflight forwarded: to ${deliveries[0]?.pool}`;
  const route = preflightRoutes(period, request).find(({ id }) => id === headers['x-route']);
  const isAllowed = route?.cors && allowsPreflight(route.cors, request) && !isAddressRefused(route, request);
  if (status !== (isAllowed ? 204 : 403)) yield `wrong response to a preflight: ${status}`;
  if (status !== 204 || !route?.cors) return;
  yield* grant(one, route.cors);
  const maxAge = headers['access-control-max-age'];
  if (maxAge !== `${route.cors.maxAgeSeconds ?? 600}`) yield `wrong lifetime of a preflight: ${maxAge}`;
}
