// Puts some routes of a site behind `forwardAuth`, and is their auth service.
import { IDENTITY_HEADER } from './credential-names.ts';
import { diceOf } from './dice.ts';
import type { ClientRequest, HeaderMap, Reply, Route, Site } from './types.ts';

export const AUTH_POOL = 'auth';
/** Nothing else in the model has this status. */
export const DENIED_STATUS = 402;
/** Clients sign in with this header. The edge does not know it as a credential, so only the identity keeps pages apart. */
const LOGIN_HEADER = 'x-login';
export const FORGED_HEADERS = [IDENTITY_HEADER, IDENTITY_HEADER.replace('-', '_')];

/**
 * All of these sites have a sign-in, and a quarter of the later ones. Earlier ones have none: it prevents many hits, and
 * some controls occur in only one of them.
 */
const SIGN_IN_SEEDS = [121, 140] as const;

/** By the path at the service. */
const ADMITTED: Record<string, readonly string[]> = {
  '/members': ['user1', 'user2', 'user3'],
  '/staff': ['user1', 'user3'],
};

export const admits = (path: string, headers: HeaderMap): boolean =>
  ADMITTED[path]?.includes(headers[LOGIN_HEADER] ?? '') ?? false;

export const authReply = (path: string, headers: HeaderMap): Reply =>
  admits(path, headers)
    ? { status: 200, headers: { [IDENTITY_HEADER]: headers[LOGIN_HEADER] ?? '' } }
    : { status: DENIED_STATUS, headers: {} };

/** Changes the routes in place, so that one that lasts through several periods stays the same object. */
export function withSignIn(site: Site): Site {
  // With dice of its own, a site stays the same in all other respects.
  const { chance, pick } = diceOf(site.seed + 2_000_000_011);
  const [first, last] = SIGN_IN_SEEDS;
  if (site.seed < first || (site.seed > last && !chance(0.25))) return site;
  const routes: Route[] = [...site.periods.flatMap((period) => period.routes), ...(site.rewriting ?? [])];
  const pathById = new Map(routes.map(({ id }) => [id, pick(['/members', '/members', '/staff', null])]));
  // With one such route at all times, the header is never a client's own.
  pathById.set(pick(site.periods[0]?.routes ?? []).id, '/members');
  for (const route of routes) {
    const path = pathById.get(route.id);
    if (path) route.forwardAuth = { pool: AUTH_POOL, path, copyHeaders: [IDENTITY_HEADER] };
  }
  const signIn = (request: ClientRequest): ClientRequest => {
    const { name } = request.user;
    const forged = name === 'user3' ? [] : FORGED_HEADERS.map((header) => [header, 'user3']);
    return {
      ...request,
      headers: { ...request.headers, [LOGIN_HEADER]: name, ...Object.fromEntries(forged) },
    };
  };
  const periods = site.periods.map((period) => ({
    ...period,
    steps: period.steps.map((step) => ({ ...step, requests: step.requests.map(signIn) })),
  }));
  return { ...site, periods };
}
