// Scenarios with a history or with steady traffic: what the cache has learned of a URL, stale copies, frequent purges.
import type { Scenario, Visit } from '../scenario.ts';
import {
  anonymous,
  authorized,
  type Client,
  crowd,
  english,
  german,
  head,
  isGerman,
  isSignedIn,
  NEVER_MS,
  one,
  PATIENCE_MS,
  PUBLIC,
  page,
  personal,
  RENDER_MS,
  redirect,
  reload,
  signedIn,
  TIMEOUT_MS,
  times,
  tracked,
} from './site.ts';

const BY_LANGUAGE = { vary: 'Accept-Language' };
const BY_COOKIE = { vary: 'Cookie' };
/** A copy from a minute ago is stale. */
const BRIEF = { 'cache-control': 'max-age=30' };
const IGNORED = { isIgnored: true };

/** What this visit teaches can reach the others only through the shard. */
const aMinuteAgo = (client: Client): Visit => one(client, -60_000, { isElsewhere: true });

const forEach = (clients: Record<string, Client>, scenarioOf: (client: Client) => Scenario): Scenario[] =>
  Object.entries(clients).map(([kind, client]) => {
    const scenario = scenarioOf(client);
    return { ...scenario, name: `${scenario.name}: ${kind}` };
  });

const CROWDS: Scenario[] = [
  ...forEach({ anonymous, analytics: tracked, HEAD: head }, (client) => ({
    name: 'twenty on a cold 1 s page',
    origin: () => page(1_000),
    visits: crowd(20, client),
    acrossIsolates: { fetches: client === head ? 20 : 1 },
    limits: { fetches: 1, waitMs: 1_000 },
  })),
  {
    name: 'a crowd on an expired 1 s page',
    origin: () => page(1_000, BRIEF),
    visits: [aMinuteAgo(anonymous), ...crowd(8, tracked)],
    limits: { fetches: 1, waitMs: 1_000 },
  },
  {
    name: 'a crowd on a cold 18 s page',
    origin: () => page(18_000),
    visits: crowd(6, anonymous, 0, 500),
    limits: { fetches: 1, waitMs: 18_000 },
  },
  {
    name: 'a crowd on a 4 s page that is known to be shared',
    origin: () => page(4_000, { 'cache-control': 'max-age=30, must-revalidate' }),
    visits: [aMinuteAgo(anonymous), ...crowd(6, anonymous, 0, 500)],
    limits: { fetches: 1, waitMs: 4_000 },
  },
  {
    name: 'steady visits of a page that is slower than its TTL',
    origin: () => page(2_500, { 'cache-control': 's-maxage=2' }),
    visits: crowd(32, anonymous, 0, 250),
    limits: { fetches: 4, waitMs: 2_500 },
  },
  ...['cold', 'expired'].map(
    (state): Scenario => ({
      name: `a crowd after signed-in visits: ${state}`,
      origin: (request) =>
        isSignedIn(request) ? personal(request, 50, BY_COOKIE) : page(RENDER_MS, { ...BRIEF, ...BY_COOKIE }),
      visits: [
        ...(state === 'cold' ? [] : [aMinuteAgo(anonymous)]),
        ...crowd(3, signedIn, -4_000, 1_000),
        ...crowd(8, anonymous),
      ],
      limits: { fetches: 1, waitMs: RENDER_MS },
    }),
  ),
  ...[302, 403, 404].map(
    (status): Scenario => ({
      name: `a crowd after a bot has got a ${status}`,
      origin: ({ headers }) =>
        headers['user-agent'] === 'bot' ? { status, headers: {}, content: 'no', takesMs: 50 } : page(),
      visits: [one(() => ({ headers: { 'user-agent': 'bot' } }), -4_000), ...crowd(6, anonymous)],
      limits: { fetches: 1, waitMs: RENDER_MS },
    }),
  ),
  ...[302, 404].map(
    (status): Scenario => ({
      name: `a crowd behind a bot that gets a ${status}`,
      origin: (request) => (request.isFirst ? { ...redirect(request), status } : page()),
      visits: [one(anonymous, 0, IGNORED), ...crowd(6, anonymous, 400)],
      limits: { fetches: 2, waitMs: 2 * RENDER_MS },
    }),
  ),
  {
    name: 'a crowd behind two signed-in users with 20 s pages',
    origin: (request) => (isSignedIn(request) ? personal(request, 20_000, BY_COOKIE) : page(50, BY_COOKIE)),
    visits: [one(signedIn, 0, IGNORED), one(signedIn, 200, IGNORED), ...crowd(5, anonymous, 2_000)],
    limits: { fetches: 3, waitMs: 50 },
  },
  {
    name: 'a crowd on a 3 s page that has long expired gets the new one',
    origin: ({ atMs }) => page(3_000, BRIEF, atMs < 0 ? 'old' : 'new'),
    visits: [aMinuteAgo(anonymous), ...crowd(5, anonymous, 0, 400)],
    limits: { fetches: 1, waitMs: 3_000 },
  },
  {
    name: 'a crowd on a 3 s page that has just expired gets the stale copy',
    origin: () => page(3_000, { 'cache-control': 'max-age=55' }),
    visits: [aMinuteAgo(anonymous), one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 400)],
    limits: { fetches: 1, waitMs: 0 },
  },
  {
    name: 'a crowd on a fast page that has just expired gets the new one, also while that is being stored',
    origin: ({ atMs }) => page(100, { 'cache-control': 'max-age=55' }, atMs < 0 ? 'old' : 'new'),
    visits: [aMinuteAgo(anonymous), ...crowd(20, anonymous, 0, 10)],
    limits: { fetches: 1, waitMs: 100 },
  },
  {
    name: 'a crowd on a page that was private and has been stored since',
    origin: (request) => (request.atMs < -50_000 ? personal(request) : page(RENDER_MS, BRIEF)),
    visits: [aMinuteAgo(anonymous), one(anonymous, -40_000), ...crowd(6, anonymous)],
    limits: { fetches: 1, waitMs: RENDER_MS },
  },
];

const UNSHARED: Scenario[] = [
  ...forEach({ anonymous, 'signed in': signedIn, Authorization: authorized }, (client) => ({
    name: 'known to be private',
    origin: personal,
    visits: [aMinuteAgo(client), ...crowd(6, client)],
    limits: { fetches: 6, waitMs: RENDER_MS },
  })),
  {
    name: 'known to redirect',
    origin: redirect,
    visits: [one(anonymous, -90_000, { isElsewhere: true }), aMinuteAgo(anonymous), ...crowd(6, anonymous)],
    limits: { fetches: 6, waitMs: RENDER_MS },
  },
  {
    name: 'known to redirect, beside a stored variant',
    origin: (request) =>
      isGerman(request) ? redirect(request, RENDER_MS, BY_LANGUAGE) : page(50, BY_LANGUAGE),
    visits: [one(english, -62_000), aMinuteAgo(german), aMinuteAgo(german), ...crowd(6, german)],
    limits: { fetches: 6, waitMs: RENDER_MS },
  },
  {
    name: 'steady redirects beside a stored variant',
    origin: (request) => (isGerman(request) ? redirect(request, 500, BY_LANGUAGE) : page(50, BY_LANGUAGE)),
    visits: [one(english, -3_000), ...crowd(14, german, 0, 140)],
    // Only a second client's redirect speaks for all.
    limits: { fetches: 14, waitMs: 3 * 500 },
  },
  {
    name: 'a cacheable redirect beside a stored variant',
    origin(request) {
      if (isGerman(request)) return { ...page(500, { ...BY_LANGUAGE, location: '/de' }), status: 307 };
      return page(500, { vary: 'Accept-Language, Accept-Encoding' });
    },
    visits: [one(english, -3_000), ...crowd(8, german, 0, 140)].map((visit) => ({
      ...visit,
      headers: { ...visit.headers, 'accept-encoding': 'gzip, br' },
    })),
    limits: { fetches: 1, waitMs: 500 },
  },
  {
    name: 'nobody waits for the lease of a fill that was refused',
    origin: () => page(),
    incidents: [{ type: 'fills refused', atMs: 0 }],
    visits: [one(anonymous, 0), one(anonymous, RENDER_MS + 700)],
    limits: { fetches: 2, waitMs: RENDER_MS },
  },
  {
    name: 'a page that turns into a login redirect',
    origin: (request) => (request.atMs < 0 ? page(RENDER_MS, BRIEF) : redirect(request)),
    visits: [aMinuteAgo(anonymous), ...crowd(6, anonymous)],
    // The removal of the stale page takes two calls to the shard's primary.
    limits: { fetches: 6, waitMs: 3 * RENDER_MS + 200 },
  },
  {
    name: 'ten users on an unknown private 1 s page',
    origin: (request) => personal(request, 1_000),
    visits: crowd(10, signedIn),
    limits: { fetches: 10, waitMs: 2 * 1_000 },
  },
  ...[false, true].flatMap((isKnown) =>
    forEach({ 'signed in': signedIn, Authorization: authorized }, (client) => ({
      name: `behind a stranger's 20 s page, ${isKnown ? 'known' : 'not known'} to be private`,
      origin: (request) => personal(request, request.isFirst ? 20_000 : 60),
      visits: [...(isKnown ? [aMinuteAgo(client)] : []), one(client, 0, IGNORED), ...crowd(5, client, 400)],
      limits: { fetches: 6, waitMs: 60 + (isKnown ? 0 : PATIENCE_MS) },
    })),
  ),
  {
    name: 'five users on an unknown private 5 s page',
    origin: (request) => personal(request, 5_000),
    visits: crowd(5, signedIn),
    limits: { fetches: 5, waitMs: PATIENCE_MS + 5_000 },
  },
  {
    name: "a private page beside a stale public one keeps the origin's 304",
    origin: (request) =>
      isSignedIn(request)
        ? page(
            request.headers['if-none-match'] === '"mine"' ? 10 : 1_100,
            { 'cache-control': 'private' },
            'mine',
          )
        : page(10, BRIEF),
    visits: [
      aMinuteAgo(anonymous),
      one(signedIn, -5_000),
      { atMs: 0, headers: { cookie: 'session=1', 'if-none-match': '"mine"' } },
    ],
    limits: { fetches: 1, waitMs: 10 },
  },
  {
    name: "a private page keeps the origin's 304",
    origin: ({ headers }) =>
      page(headers['if-none-match'] ? 10 : 1_100, { 'cache-control': 'private, no-cache' }, 'mine'),
    visits: crowd(3, () => ({ headers: { cookie: 'session=1', 'if-none-match': '"mine"' } }), 0, 12_000),
    limits: { fetches: 3, waitMs: 10 },
  },
];

const withCookie: Client = (id) => ({ headers: { cookie: `theme=${id}` } });
const withKey: Client = (id) => ({ headers: { 'x-api-key': `${id}` } });

const STUCK: Scenario[] = [
  {
    name: 'an overtaken fetch does not bring back a deleted page',
    origin: ({ isFirst }) =>
      isFirst ? page(4_000, PUBLIC) : { status: 404, headers: {}, content: 'gone', takesMs: 50 },
    visits: [one(withCookie, 0, IGNORED), one(anonymous, 2_000), one(anonymous, 6_000)],
    limits: { fetches: 3, waitMs: 50 },
  },
  ...[429, 503].flatMap((status) =>
    forEach({ anonymous, 'with a key': withKey }, (client) => ({
      name: `a 3 s page whose origin answers ${status} while it is busy`,
      origin: ({ isFirst }) =>
        isFirst ? page(3_000, PUBLIC) : { status, headers: {}, content: 'busy', takesMs: 10 },
      visits: crowd(6, client).map((visit) => ({ ...visit, gets: page() })),
      limits: { fetches: client === withKey ? 6 : 1, waitMs: 3_000 },
    })),
  ),
  {
    name: 'a stuck fetch, and steady visits',
    origin: ({ isFirst }) => page(isFirst ? NEVER_MS : 50),
    visits: [one(anonymous, 0, IGNORED), ...crowd(8, anonymous, 200, 500)],
    limits: { fetches: 2, waitMs: TIMEOUT_MS + 50 },
  },
  {
    name: 'a stuck fetch that is overdue on arrival',
    origin: ({ isFirst }) => page(isFirst ? NEVER_MS : 50),
    visits: [one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 3_000)],
    limits: { fetches: 2, waitMs: TIMEOUT_MS - 3_000 + 50 },
  },
  {
    name: 'a stuck origin, and a stale copy',
    origin: ({ atMs }) => page(atMs < 0 ? 50 : NEVER_MS, BRIEF),
    visits: [aMinuteAgo(anonymous), one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 400, 500)],
    limits: { fetches: 1, waitMs: PATIENCE_MS },
  },
  {
    name: 'a stuck fetch, and a copy that must be revalidated',
    origin: ({ atMs, isFirst }) =>
      page(
        isFirst ? NEVER_MS : 50,
        { 'cache-control': 'max-age=30, must-revalidate' },
        atMs < 0 ? 'old' : 'new',
      ),
    visits: [aMinuteAgo(anonymous), one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 400)],
    limits: { fetches: 2, waitMs: TIMEOUT_MS + 50 },
  },
  {
    name: 'a stuck reload, and another reload',
    origin: ({ atMs, isFirst }) => page(isFirst ? NEVER_MS : 50, {}, atMs < 0 ? 'old' : 'new'),
    visits: [one(anonymous, -5_000), one(reload, 0, IGNORED), one(reload, 400)],
    limits: { fetches: 2, waitMs: PATIENCE_MS + 50 },
  },
  ...Object.entries({ 304: 'old', 200: 'older' }).map(
    ([status, stored]): Scenario => ({
      name: `a slow revalidation's ${status} leaves a reload's newer page`,
      origin: ({ atMs, isFirst }) =>
        isFirst ? page(4_000, BRIEF, 'old') : page(50, BRIEF, atMs < 0 ? stored : 'new'),
      visits: [
        aMinuteAgo(anonymous),
        one(anonymous, 0, IGNORED),
        { atMs: 500, headers: { 'cache-control': 'no-cache' } },
        ...crowd(3, anonymous, 5_000, 4_000),
      ],
      limits: { fetches: 2, waitMs: PATIENCE_MS + 50 },
    }),
  ),
];

const TWICE_A_SECOND = times(10, 250, 500);
const READERS = crowd(25, anonymous, 0, 200);

const PURGES: Scenario[] = [
  // The earlier purge leaves the shard time to hibernate.
  ...[-30_000, -1_000].flatMap((atMs) =>
    (['purge', 'tag purge'] as const).flatMap((type): Scenario[] => {
      const visits = [...crowd(3, anonymous, atMs - 6_000, 2_000), ...crowd(6, anonymous)];
      const history = { visits, incidents: [{ atMs, type }] };
      const when = `a ${type} ${-atMs / 1_000} s ago`;
      return [302, 404].map(
        (status): Scenario => ({
          ...history,
          name: `a crowd on a page that was a ${status} until ${when}`,
          origin: (request) => (request.atMs < atMs ? { ...redirect(request), status } : page()),
          limits: { fetches: 1, waitMs: RENDER_MS },
        }),
      );
    }),
  ),
  ...(['purge', 'tag purge'] as const).map(
    (type): Scenario => ({
      name: `known to be private despite a ${type}`,
      origin: personal,
      visits: [one(anonymous, -4_000), ...crowd(6, anonymous)],
      incidents: [{ atMs: -1_000, type }],
      limits: { fetches: 6, waitMs: RENDER_MS },
    }),
  ),
  {
    name: 'a 1 s page that is purged twice a second',
    origin: () => page(1_000),
    visits: READERS,
    incidents: TWICE_A_SECOND.map((atMs) => ({ atMs, type: 'purge' })),
    limits: { fetches: 11, waitMs: 2 * 1_000 },
    // A response that may not be stored cannot reach another isolate.
    acrossIsolates: { fetches: READERS.length },
  },
  {
    name: 'a 1 s page whose tag is purged twice a second',
    origin: () => page(1_000),
    visits: [one(anonymous, -3_000), ...READERS],
    incidents: TWICE_A_SECOND.map((atMs) => ({ atMs, type: 'tag purge' })),
    limits: { fetches: 11, waitMs: 2 * 1_000 },
    acrossIsolates: { fetches: READERS.length },
  },
  {
    name: 'visitors after a purge by tag do not get the first fetch of a new page',
    origin: ({ isFirst }) => page(1_000, {}, isFirst ? 'old' : 'new'),
    visits: [one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 700)],
    incidents: [{ atMs: 200, type: 'tag purge' }],
    limits: { fetches: 2, waitMs: 1_400 },
  },
  {
    name: 'a 1 s page that gets a POST twice a second',
    origin: (request) => (request.method === 'POST' ? personal(request, 10) : page(1_000)),
    visits: [...READERS, ...TWICE_A_SECOND.map((atMs) => ({ atMs, method: 'POST' }))],
    limits: { fetches: 11, waitMs: 2 * 1_000 },
    acrossIsolates: { fetches: READERS.length },
  },
  {
    name: 'a 1 s page among purges of other tags',
    origin: () => page(1_000),
    visits: crowd(12, anonymous, 0, 100),
    incidents: times(5, 100, 200).map((atMs) => ({ atMs, type: 'unrelated purge' })),
    limits: { fetches: 1, waitMs: 1_000 },
  },
  {
    name: 'visitors after a purge do not get the fetch from before it',
    origin: ({ isFirst }) => page(1_000, {}, isFirst ? 'old' : 'new'),
    visits: [one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 700)],
    incidents: [{ atMs: 200, type: 'purge' }],
    limits: { fetches: 2, waitMs: 1_000 },
  },
];

const SLICES: Scenario[] = [false, true].map((isStuck) => ({
  name: `a crowd on a missing slice${isStuck ? ' whose fetch is stuck' : ''}`,
  route: 'files',
  origin: ({ isFirst }) => page(isStuck && isFirst ? NEVER_MS : RENDER_MS),
  visits: [one(anonymous, -4_000), one(anonymous, 0, IGNORED), ...crowd(5, anonymous, 400)],
  incidents: [{ atMs: -100, type: 'slices lost' }],
  // After a failed fetch, each viewer asks by itself.
  limits: isStuck ? { fetches: 6, waitMs: TIMEOUT_MS + RENDER_MS } : { fetches: 1, waitMs: RENDER_MS },
  // A viewer waits only briefly for another isolate's slice, which is readable only once it is whole.
  acrossIsolates: { fetches: 6, waitMs: RENDER_MS + 300 },
}));

const FATES_OF_SLICES: Scenario[] = [
  {
    name: 'a missing slice whose fetch is killed',
    origin: () => page(),
    visits: [one(anonymous, 0, { ...IGNORED, killedAtMs: 500 }), ...crowd(5, anonymous, 1_400)],
    limits: { fetches: 2, waitMs: PATIENCE_MS - 1_400 + RENDER_MS },
  },
  {
    name: 'a missing slice whose fetch is overdue already',
    origin: ({ isFirst }: { isFirst: boolean }) => page(isFirst ? NEVER_MS : RENDER_MS),
    visits: [one(anonymous, 0, IGNORED), one(anonymous, 2_000)],
    limits: { fetches: 2, waitMs: TIMEOUT_MS - 2_000 + RENDER_MS },
  },
  {
    name: 'a missing slice that is slow',
    origin: ({ atMs }: { atMs: number }) => page(atMs < 0 ? RENDER_MS : 5_000),
    visits: crowd(6, anonymous),
    limits: { fetches: 1, waitMs: PATIENCE_MS + 5_000 },
  },
  {
    name: 'a missing slice that may not be shared',
    origin: () => page(),
    visits: crowd(6, () => ({ headers: { 'cache-control': 'no-store' } })),
    limits: { fetches: 6, waitMs: 2 * RENDER_MS },
  },
].map((fate) => ({
  ...fate,
  route: 'files',
  visits: [one(anonymous, -4_000), ...fate.visits],
  incidents: [{ atMs: -100, type: 'slices lost' }],
  acrossIsolates: { fetches: 6 },
}));

export const SITUATIONS: readonly Scenario[] = [
  ...CROWDS,
  ...UNSHARED,
  ...STUCK,
  ...PURGES,
  ...SLICES,
  ...FATES_OF_SLICES,
];
