// The features that generated routes combine. To add one: its field in types.ts, an entry here, and a rule in
// oracle.ts if it changes who may get what.
import type { Dice } from './dice.ts';
import type { Route } from './types.ts';
import { ACCOUNTS, USERS } from './users.ts';

export type Feature = readonly [probability: number, add: (route: Route, dice: Dice) => unknown];

/** Sets one of the alternatives in a part of the route. */
function oneOf<Part extends object>(
  probability: number,
  partOf: (route: Route) => Part,
  ...alternatives: NoInfer<Partial<Part>>[]
): Feature {
  return [probability, (route, { pick }) => Object.assign(partOf(route), pick(alternatives))];
}

const route = (whole: Route) => whole;
const match = (whole: Route) => whole.match;
const request = (whole: Route) => whole.request;
const response = (whole: Route) => whole.response;
const cache = (whole: Route) => whole.cache;
const key = (whole: Route) => whole.cache.key;

const [user1, user2, user3, user4] = USERS;
const POOLS = ['fetch', 'socket', 'disabled'];

export const CONDITIONS: readonly Feature[] = [
  oneOf(0.1, match, { methods: ['GET', 'HEAD'] }, { methods: ['GET'] }, { methods: ['POST'] }),
  oneOf(
    0.12,
    match,
    { headers: { 'X-Lang': ['de', 'f*'] } },
    { headers: { 'X-La*': '*' } },
    { headers: { Authorization: null } },
  ),
  oneOf(
    0.2,
    match,
    { cookies: { 'session_*': '*' } },
    { cookies: { 'session_*': null } },
    { cookies: { theme: 'dark' } },
  ),
  oneOf(0.1, match, { query: { page: '2' } }, { query: { 'utm_*': '*' } }, { query: { 'utm_*': null } }),
];

export const ACCESS_RULES: readonly Feature[] = [
  oneOf(
    0.4,
    route,
    { basicAuth: { users: ACCOUNTS } },
    { basicAuth: { users: { user1: ACCOUNTS.user1, user3: ACCOUNTS.user3 } } },
  ),
  oneOf(
    0.25,
    route,
    { allow: [user1.network] },
    { allow: [user1.address, user3.network] },
    { allow: [user1.network, user3.address] },
    { allow: [] },
  ),
  oneOf(0.2, route, { deny: [user4.network] }, { deny: [user2.address, user3.network] }, { deny: [] }),
  [
    0.2,
    (route, { pick }) => {
      route.rateLimit = { requests: pick([1, 2, 5]), windowSeconds: 86_400, scope: pick(['edge', 'global']) };
    },
  ],
  oneOf(0.1, route, { respond: { status: 403 } }, { respond: { status: 410 } }, { respond: { status: 200 } }),
  oneOf(0.1, route, { errorPages: { '4xx': { body: 'Refused: {status}' } } }),
];

/** For routes without `respond`. origins.ts describes the pools. */
export const FORWARDING: readonly Feature[] = [
  oneOf(1, route, ...POOLS.map((pool) => ({ pool }))),
  oneOf(0.2, route, { split: [{ pool: 'canary', weight: 50 }] }),
  oneOf(
    0.25,
    route,
    { mirror: { pool: 'mirror', unsafeMethods: true } },
    { mirror: { pool: 'socket-mirror', unsafeMethods: false } },
  ),
  oneOf(
    0.25,
    request,
    { setHeaders: { 'x-lang': 'en' } },
    { setHeaders: { 'x-site': 'shop' } },
    { setHeaders: { authorization: 'Bearer origin-key' } },
  ),
  oneOf(
    0.25,
    request,
    { removeHeaders: ['Cookie'] },
    { removeHeaders: ['Authorization'] },
    { removeHeaders: ['X-La*'] },
  ),
  oneOf(0.1, response, { removeHeaders: ['Vary', 'Cache-Control'] }),
  oneOf(0.85, cache, { enabled: true }),
  oneOf(
    0.6,
    cache,
    { defaultTtlSeconds: 3_600 },
    { statusTtlSeconds: { 200: 3_600, 404: 3_600 } },
    { statusTtlSeconds: { 200: 0 }, staleWhileRevalidateSeconds: 3_600 },
  ),
  oneOf(0.1, cache, { shareWithCookies: true }),
  oneOf(0.2, cache, { setCookie: 'strip' }, { setCookie: 'bypass' }),
  oneOf(0.3, cache, { consistency: 'linearizable' }, { consistency: 'session' }),
  oneOf(0.4, key, { query: 'none' }, { query: { exclude: ['utm_*'] } }),
  oneOf(0.2, key, { sortQuery: true }),
  oneOf(0.2, key, { headers: ['X-Lang'] }, { headers: ['X-La*'] }, { headers: ['Cookie'] }),
  oneOf(0.3, key, { cookies: ['theme'] }, { cookies: ['session_*'] }, { cookies: ['session_0a1b', 'theme'] }),
];
