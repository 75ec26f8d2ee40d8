// Sites whose visitors have cookies that no list knows, on a route with `sessionCookies`.
import { seededRandom } from '../../../core/random.ts';
import { drawCookieName } from '../../../tools/bench/support/cookie-name.ts';
import type { OriginRequest, Reply, Scenario } from '../scenario.ts';
import {
  anonymous,
  type Client,
  crowd,
  isSignedIn,
  one,
  PATIENCE_MS,
  page,
  personal,
  RENDER_MS,
  signedIn,
} from './site.ts';

const random = seededRandom(1);
const [SCRIPT, LOGIN] = [0, 1].map(() => drawCookieName(random));
const scripted: Client = (id) => ({ headers: { cookie: `${SCRIPT}=${id}` } });
const member: Client = (id) => ({ headers: { cookie: `${LOGIN}=${id}` } });
const isMember = ({ headers }: OriginRequest): boolean => headers.cookie?.includes(`${LOGIN}=`) === true;

const BRIEF = { 'cache-control': 'max-age=30' };
/** The lease passes from each fetch to the next. */
const HANDOVER_MS = 70;
const FAST_MS = 50;
const SLOW_MS = 4_000;
/** Where each request has an isolate of its own, none sees the crowd, so a slow page is not coalesced. */
const UNSEEN_CROWD = { fetches: 20, waitMs: 2 * SLOW_MS };
const fast = (content = 'page', headers = {}): Reply => page(FAST_MS, headers, content);
/** So far apart that the shard hibernates in between. */
const quiet = (count: number, client: Client, fromMs = 0) => crowd(count, client, fromMs, 12_000);
const inTurn = (count: number, client: Client, fromMs = 0) => crowd(count, client, fromMs, 1_500);

const SCENARIOS: Scenario[] = [
  {
    name: 'a quiet page is cached from its third view',
    origin: () => fast(),
    visits: quiet(6, scripted),
    limits: { fetches: 3, waitMs: FAST_MS },
  },
  ...['ETag', 'no validator'].map((kind) => ({
    name: `a page with ${kind} takes one fetch per TTL`,
    origin: () => fast('page', kind === 'ETag' ? BRIEF : { ...BRIEF, etag: 'not a tag' }),
    visits: [...inTurn(3, scripted, -60_000), ...quiet(6, scripted)],
    limits: { fetches: 2, waitMs: FAST_MS },
  })),
  {
    name: 'a page is refreshed in the background',
    origin: () => fast('page', { 'cache-control': 'max-age=30, stale-while-revalidate=600' }),
    visits: [...inTurn(3, scripted, -60_000), ...inTurn(6, scripted)],
    limits: { fetches: 1, waitMs: 0 },
  },
  {
    name: 'a page that a stranger has stored is renewed after two 304s',
    origin: () => fast('page', BRIEF),
    visits: [one(anonymous, -60_000), ...inTurn(6, scripted)],
    limits: { fetches: 3, waitMs: FAST_MS },
  },
  {
    name: 'a page that has changed is cached again',
    origin: ({ atMs }) => fast(atMs < 0 ? 'old' : 'new', BRIEF),
    visits: [...inTurn(3, scripted, -60_000), ...inTurn(6, scripted)],
    limits: { fetches: 3, waitMs: 2 * FAST_MS },
  },
  ...[0, 4].map((strangers) => ({
    name: `a cold crowd of 80, of whom ${strangers} have none`,
    origin: () => page(),
    visits: [...crowd(80 - strangers, scripted, 0, 5), ...crowd(strangers, anonymous, 100, 80)],
    limits: { fetches: 3, waitMs: 3 * (RENDER_MS + HANDOVER_MS) },
  })),
  {
    name: 'a cold crowd on a slow page',
    origin: () => page(SLOW_MS),
    visits: crowd(20, scripted),
    limits: { fetches: 3, waitMs: 3 * (SLOW_MS + HANDOVER_MS) },
    acrossIsolates: UNSEEN_CROWD,
  },
  {
    name: 'a cold crowd on a slow page shares the fetch of a visitor who has none',
    origin: () => page(SLOW_MS),
    visits: [...crowd(19, scripted), one(anonymous, 100)],
    limits: { fetches: 2, waitMs: PATIENCE_MS + SLOW_MS },
    acrossIsolates: UNSEEN_CROWD,
  },
  {
    name: 'a cold crowd on a slow personal page waits for two strangers at most',
    origin: ({ headers }) => page(SLOW_MS, {}, `for-${headers['user-agent']}`),
    visits: crowd(12, member),
    limits: { fetches: 12, waitMs: 3 * (SLOW_MS + HANDOVER_MS) },
  },
  {
    name: "a crowd after a listed session's private page",
    origin: (request) => (isSignedIn(request) ? personal(request) : page()),
    visits: [...inTurn(2, signedIn, -6_000), ...crowd(30, scripted)],
    limits: { fetches: 3, waitMs: 3 * (RENDER_MS + HANDOVER_MS) },
  },
  {
    name: "a crowd on a public page after a member's private one",
    origin: (request) =>
      isMember(request) ? personal(request) : page(RENDER_MS, { 'cache-control': 'public, max-age=600' }),
    visits: [...inTurn(2, member, -6_000), ...crowd(30, scripted)],
    limits: { fetches: 1, waitMs: RENDER_MS + HANDOVER_MS },
  },
  ...Object.entries<Reply>({
    'another page': fast('full'),
    'a private page': fast('full', { 'cache-control': 'private', vary: 'Accept' }),
    'a page without a TTL': { ...fast('full'), headers: {} },
    'a page that is stored for revalidation': fast('full', { 'cache-control': 'public, max-age=0' }),
    'a page with Vary: Cookie': fast('full', { vary: 'Cookie' }),
    'a redirect': { ...fast('moved'), status: 302, headers: { location: '/de' } },
  }).map(([kind, reply]) => ({
    name: `equal teasers do not reach a member who has got ${kind}`,
    origin: (request: OriginRequest) => (isMember(request) ? reply : fast('teaser')),
    visits: [
      one(member, -40_000),
      one(scripted, -20_000, { method: 'POST', isIgnored: true }),
      ...inTurn(4, scripted),
      one(member, 20_000),
    ],
    limits: { fetches: 5, waitMs: FAST_MS },
  })),
  {
    name: 'equal teasers do not reach members who have agreed on the full page',
    origin: (request) => fast(isMember(request) ? 'full' : 'teaser'),
    visits: [...inTurn(2, member, -6_000), ...inTurn(4, scripted), one(member, 8_000)],
    limits: { fetches: 6, waitMs: 2 * FAST_MS },
  },
  {
    name: "304s for a teaser do not overrule a member's page",
    origin: (request) => fast(isMember(request) ? 'full' : 'teaser', BRIEF),
    visits: [one(anonymous, -60_000), one(member, -3_000), ...inTurn(4, scripted), one(member, 8_000)],
    limits: { fetches: 5, waitMs: FAST_MS },
  },
  {
    name: 'a purge clears a refutation',
    origin: (request) => (request.atMs < 0 ? personal(request) : fast()),
    visits: [...inTurn(2, member, -40_000), ...inTurn(8, scripted)],
    incidents: [{ type: 'purge', atMs: -20_000 }],
    limits: { fetches: 3, waitMs: FAST_MS },
  },
  {
    name: 'a page that a write has changed is cached again',
    origin: ({ atMs }) => fast(atMs < -10_000 ? 'old' : 'new'),
    visits: [
      ...inTurn(3, scripted, -40_000),
      one(scripted, -10_000, { method: 'POST', isIgnored: true }),
      ...inTurn(8, scripted),
    ],
    limits: { fetches: 3, waitMs: 2 * FAST_MS },
  },
  ...[429, 500].map((status) => ({
    name: `one ${status} for the fetch without them refutes nothing`,
    origin: ({ atMs, headers }: OriginRequest) =>
      atMs < 0 && !headers.cookie ? { ...fast('no'), status } : fast(),
    visits: [...inTurn(3, scripted, -6_000), ...inTurn(8, scripted)],
    limits: { fetches: 2, waitMs: FAST_MS },
  })),
  {
    name: 'a cold crowd on a page with a heuristic TTL waits for no comparison',
    origin: () => ({ ...page(), headers: { 'last-modified': new Date(0).toUTCString() } }),
    visits: crowd(12, (id) => ({ headers: { cookie: `${SCRIPT}${id}=1` } })),
    limits: { fetches: 12, waitMs: 2 * RENDER_MS },
  },
  {
    name: 'private pages do not queue',
    origin: personal,
    visits: crowd(8, member),
    limits: { fetches: 8, waitMs: 2 * RENDER_MS },
  },
  {
    name: 'personal pages with a TTL reach nobody else, and do not queue once that is known',
    origin: ({ headers }) => page(RENDER_MS, {}, `for-${headers['user-agent']}`),
    visits: [...inTurn(2, member, -6_000), ...crowd(8, member), one(anonymous, 3_000)],
    limits: { fetches: 9, waitMs: RENDER_MS },
  },
  {
    name: 'slow personal pages wait for one stranger at most',
    origin: ({ headers }) => page(SLOW_MS, {}, `for-${headers['user-agent']}`),
    visits: crowd(6, member),
    limits: { fetches: 6, waitMs: 2 * SLOW_MS },
  },
  {
    name: 'an outage does not keep a page out of the cache',
    origin: ({ atMs }) =>
      atMs > -20_000 && atMs < 0 ? { ...fast('down'), status: 503, headers: {} } : fast('page', BRIEF),
    visits: [
      ...inTurn(3, scripted, -60_000),
      one(scripted, -15_000, { gets: fast() }),
      ...inTurn(6, scripted),
    ],
    limits: { fetches: 1, waitMs: FAST_MS },
  },
  {
    name: 'the fetches in vain for a busy intranet stay within the budget',
    origin: (request) => fast(isMember(request) ? 'page' : 'sign-in'),
    visits: crowd(36, member, 0, 200).map((visit, n) => ({ ...visit, page: `page${n % 12}` })),
    limits: { fetches: 36 + 5, waitMs: 2 * FAST_MS },
    // Each new isolate has a full budget, so only the rule of one try for each URL remains.
    acrossIsolates: { fetches: 36 + 12 },
  },
  ...[200, 302, 403, 503].map((status) => ({
    name: `an intranet that answers strangers with ${status} is tried ${status < 500 ? 'once' : 'twice'}`,
    origin: (request: OriginRequest) => (isMember(request) ? fast() : { ...fast('sign-in'), status }),
    visits: [...inTurn(8, member), one(anonymous, 14_000)],
    limits: { fetches: status < 500 ? 10 : 11, waitMs: 2 * FAST_MS },
  })),
  {
    name: 'a sign-in page on which strangers agree reaches no listed session',
    origin: (request) => fast(isSignedIn(request) ? 'page' : 'sign-in'),
    visits: [...inTurn(4, scripted), one(signedIn, 8_000)],
    limits: { fetches: 4, waitMs: FAST_MS },
  },
  ...[{ vary: 'Cookie' }, { 'cache-control': 'private' }].map((headers) => ({
    name: `a sign-in page with ${Object.entries(headers).flat().join(': ')} reaches no unlisted session`,
    origin: (request: OriginRequest) => (isMember(request) ? fast() : fast('sign-in', headers)),
    visits: [...inTurn(4, scripted), one(member, 8_000)],
    limits: { fetches: 5, waitMs: FAST_MS },
  })),
  ...['', ', stale-while-revalidate=600'].map((more) => ({
    name: `a page with max-age${more} that turns into a placeholder for strangers`,
    origin: (request: OriginRequest) =>
      fast(isMember(request) || request.atMs < 0 ? 'page' : 'sign-in', {
        'cache-control': `max-age=30${more}`,
      }),
    visits: [...inTurn(3, member, -60_000), ...inTurn(6, member)],
    limits: { fetches: 7, waitMs: 2 * FAST_MS },
  })),
  {
    name: 'a request with an API key is sent once, with its cookies',
    origin: () => fast('page', BRIEF),
    visits: [
      ...inTurn(3, scripted, -60_000),
      one(member, 0, { headers: { cookie: `${LOGIN}=1`, 'x-api-key': '1' } }),
    ],
    limits: { fetches: 1, waitMs: FAST_MS },
  },
  {
    name: "an owner's 304 renews nothing for strangers",
    origin: (request) =>
      isMember(request) || request.atMs < 0 ? fast('page', BRIEF) : { ...fast('no'), status: 403 },
    visits: [one(anonymous, -60_000), one(member, 0), one(anonymous, 2_000)],
    // One more fetch confirms that the page is withdrawn.
    limits: { fetches: 3, waitMs: RENDER_MS },
  },
];

export const COOKIES: readonly Scenario[] = SCENARIOS.map((scenario) => ({
  ...scenario,
  name: `cookies: ${scenario.name}`,
  route: 'sessions',
}));
