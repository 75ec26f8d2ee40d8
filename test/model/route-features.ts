// The features that generated routes combine. To add one: its field in types.ts, an entry here and in
// feature-pairs.ts, and a rule in oracle.ts if it changes who may get what.
import { TENANT_HEADER } from './credential-names.ts';
import type { Dice } from './dice.ts';
import { OBJECT_BYTES_MAX } from './page-states.ts';
import type { Route, SetHeaders } from './types.ts';
import { ACCOUNTS, USERS } from './users.ts';

/** These are about what happens to a cache entry over time. */
export const CACHE_THEMES = [
  'withdrawals',
  'outages',
  'sessions',
  'credentials',
  'proxies',
  'deployments',
  'writes',
] as const;

/** Each site has a theme, whose features most of its routes have. Otherwise rare ones would hardly ever meet. */
export const THEMES = [
  'access',
  'visitors',
  'removals',
  'bodies',
  'templates',
  'cors',
  'ttls',
  'purges',
  'pools',
  'affinity',
  ...CACHE_THEMES,
  // These two have the most cases.
  'access',
  'withdrawals',
] as const;
/**
 * In a site of `combinations`, each route has about half of all features, so that every pair of them meets.
 * In one of `cookies`, most visitors have some.
 */
export type Theme = (typeof THEMES)[number] | 'combinations' | 'cookies';

export type Feature = readonly [
  probability: number,
  add: (route: Route, dice: Dice) => unknown,
  theme?: Theme,
];

const of = (theme: Theme, [probability, add]: Feature): Feature => [probability, add, theme];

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
const inPools = (...pools: string[]) => pools.map((pool) => ({ pool }));
const template = (text: string) => ({ template: text });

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
  of(
    'visitors',
    oneOf(
      0.03,
      match,
      { schemes: ['https'] },
      { schemes: ['http'] },
      { clients: [user1.network] },
      { clients: [user2.address, user3.network] },
    ),
  ),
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
  oneOf(
    0.12,
    route,
    { respond: { status: 403 } },
    { respond: { status: 410 } },
    { respond: { status: 410 } },
    { respond: { status: 200 } },
  ),
  oneOf(0.1, route, { errorPages: { '4xx': { body: 'Refused: {status}' } } }),
];

/** For all routes. */
export const RESPONSE_FEATURES: readonly Feature[] = [
  of(
    'cors',
    oneOf(
      0.05,
      route,
      { cors: { origins: ['*'] } },
      { cors: { origins: ['https://app.test'], credentials: true, maxAgeSeconds: 60 } },
      {
        cors: {
          origins: ['https://*.app.test', 'https://app.test'],
          methods: ['GET', 'POST'],
          headers: ['X-La*'],
        },
      },
    ),
  ),
  of('templates', [
    0.05,
    ({ response }) =>
      Object.assign(response.setHeaders, {
        'x-id': template('{id}'),
        'x-cache': template('{cache}'),
        'x-visitor': template('{client-ip} at {scheme}://{host} ({hostname})'),
        'x-literal': '{host}',
      }),
  ]),
];

const FOR_CREDENTIALS: readonly ((route: Route) => unknown)[] = [
  ({ cache }) => Object.assign(cache, { shareWithCredentials: true, defaultTtlSeconds: 3_600 }),
  ({ cache }) => {
    cache.key = { headers: ['X-API-Key', 'X-Auth-Token'], query: { include: ['page', 'token'] } };
    cache.defaultTtlSeconds = 3_600;
  },
  ({ request }) => Object.assign(request, { setHeaders: { authorization: 'Bearer origin-key' } }),
  (route) => {
    const key = [`header:${TENANT_HEADER}`, 'client-ip'];
    route.rateLimit = { requests: 100, windowSeconds: 86_400, scope: 'edge', key };
  },
];

const OPTED_IN = { enabled: true, heuristics: true, requestDirectives: true };

/** For routes without `respond`. pools.ts describes the pools. */
export const FORWARDING: readonly Feature[] = [
  oneOf(1, route, ...inPools('fetch', 'socket', 'disabled')),
  of('pools', oneOf(0.08, route, ...inPools('bound', 'bound', 'unbound', 'healthy', 'unhealthy'))),
  oneOf(0.2, route, { split: [{ pool: 'canary', weight: 50 }] }),
  of('affinity', oneOf(0.03, route, { pool: 'sticky', split: [{ pool: 'sticky-canary', weight: 50 }] })),
  oneOf(
    0.25,
    route,
    { mirror: { pool: 'mirror', unsafeMethods: true } },
    { mirror: { pool: 'socket-mirror', unsafeMethods: false } },
    { mirror: { pool: 'bound', unsafeMethods: true } },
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
    { removeHeaders: ['X-Lang', 'X-Site'] },
  ),
  oneOf(0.08, request, { setHeaders: { 'x-client': template('{client-ip}') } }),
  of('templates', [
    0.03,
    ({ request, response }, { pick }) => {
      request.setHeaders = pick<SetHeaders>([
        { 'x-request-id': template('{id}'), 'x-literal': '{id}' },
        // Some pages vary by this header, and some cache keys have it.
        { 'x-lang': template('{client-ip}'), 'x-site': template('{scheme}://{host}') },
      ]);
      response.setHeaders['x-id'] = template('{id}');
    },
  ]),
  of(
    'removals',
    oneOf(
      0.06,
      request,
      { removeCookies: ['session_*'] },
      { removeCookies: ['theme'] },
      { keepCookies: ['theme'] },
      { keepCookies: [] },
      { keepCookies: ['*'], removeCookies: ['theme'] },
    ),
  ),
  of('removals', oneOf(0.06, request, { removeQuery: ['utm_*'] }, { removeQuery: ['page', 'utm_id'] })),
  of('bodies', oneOf(0.05, request, { bodyBytesMax: 10 }, { bodyBytesMax: 10 }, { bodyBytesMax: 0 })),
  oneOf(0.1, response, { removeHeaders: ['Vary', 'Cache-Control'] }),
  oneOf(0.85, cache, { enabled: true }, OPTED_IN, OPTED_IN),
  oneOf(
    0.6,
    cache,
    { defaultTtlSeconds: 3_600 },
    { statusTtlSeconds: { 200: 3_600, 404: 3_600 } },
    { statusTtlSeconds: { 200: 0 }, staleWhileRevalidateSeconds: 3_600 },
  ),
  of(
    'ttls',
    oneOf(
      0.05,
      cache,
      { minTtlSeconds: 7_200 },
      { minTtlSeconds: 7_200 },
      { maxTtlSeconds: 600 },
      { maxTtlSeconds: 0 },
    ),
  ),
  of(
    'purges',
    oneOf(0.03, cache, { purgeAllow: [user1.network] }, { purgeAllow: [user1.address, user3.network] }),
  ),
  oneOf(0.1, cache, { shareWithCookies: true }),
  ...(['withdrawals', 'sessions'] as const).map((theme) =>
    of(theme, oneOf(0.03, cache, { staleWhileRevalidateSeconds: 3_600 }, {})),
  ),
  of('withdrawals', oneOf(0.1, cache, { maxObjectBytes: OBJECT_BYTES_MAX })),
  of(
    'outages',
    oneOf(0.1, cache, {}, ...[0, 60, 3_600, 3_600].map((staleIfErrorSeconds) => ({ staleIfErrorSeconds }))),
  ),
  of(
    'outages',
    oneOf(0.3, cache, ...[true, true, false].map((requestDirectives) => ({ requestDirectives }))),
  ),
  oneOf(0.2, cache, { setCookie: 'strip' }, { setCookie: 'bypass' }),
  oneOf(0.3, cache, { consistency: 'linearizable' }, { consistency: 'session' }),
  oneOf(0.4, key, { query: 'none' }, { query: { exclude: ['utm_*'] } }),
  oneOf(0.2, key, { sortQuery: true }),
  oneOf(0.2, key, { headers: ['X-Lang'] }, { headers: ['X-La*'] }, { headers: ['Cookie'] }),
  oneOf(0.3, key, { cookies: ['theme'] }, { cookies: ['session_*'] }, { cookies: ['session_0a1b', 'theme'] }),
  of('credentials', [0.03, (route, { pick }) => pick(FOR_CREDENTIALS)(route)]),
];

/** For sites of `combinations`, after `FORWARDING`: what would be too rare otherwise. */
export const COMBINED: readonly Feature[] = [
  oneOf(
    1,
    route,
    ...inPools('roaming', 'roaming', 'bound-sticky', 'bound-sticky', 'deserted', 'unhealthy', 'unbound'),
    {},
  ),
  oneOf(0.5, cache, { shareWithCredentials: true }),
  oneOf(0.5, cache, { requestDirectives: false }),
];
