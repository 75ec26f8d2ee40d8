// Sites whose visitors have cookies that no list knows, or that the cache ignores.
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
  PUBLIC,
  page,
  personal,
  RENDER_MS,
  signedIn,
  tracked,
} from './site.ts';

const random = seededRandom(1);
const [SCRIPT, LOGIN] = [0, 1].map(() => drawCookieName(random));
const scripted: Client = (id) => ({ headers: { cookie: `${SCRIPT}=${id}` } });
const member: Client = (id) => ({ headers: { cookie: `${LOGIN}=${id}` } });
const withForm: Client = (id) => ({ headers: { cookie: `csrftoken=${id}` } });
const isMember = ({ headers }: OriginRequest): boolean => headers.cookie?.includes(`${LOGIN}=`) === true;

const BRIEF = { 'cache-control': 'max-age=30' };
/** The lease passes from each fetch to the next. */
const HANDOVER_MS = 70;
const FAST_MS = 50;
const SLOW_MS = 4_000;
const fast = (content = 'page', headers = {}): Reply => page(FAST_MS, headers, content);
/** So far apart that the shard hibernates in between. */
const quiet = (count: number, client: Client, fromMs = 0) => crowd(count, client, fromMs, 12_000);
const inTurn = (count: number, client: Client, fromMs = 0) => crowd(count, client, fromMs, 1_500);

const SCENARIOS: Scenario[] = [
  {
    name: 'ignored ones fill the cache at the first view',
    origin: () => fast(),
    visits: quiet(6, tracked),
    limits: { fetches: 1, waitMs: FAST_MS },
  },
  {
    name: 'a cold crowd with and without ignored ones shares one fetch',
    origin: () => page(),
    visits: [...crowd(40, tracked, 0, 5), ...crowd(4, anonymous, 100, 40)],
    limits: { fetches: 1, waitMs: RENDER_MS + HANDOVER_MS },
  },
  {
    name: 'a cold crowd on a public page shares one fetch',
    origin: () => page(RENDER_MS, PUBLIC),
    visits: crowd(40, scripted, 0, 5),
    limits: { fetches: 1, waitMs: RENDER_MS + HANDOVER_MS },
  },
  {
    name: 'a cold crowd on a public page shares one fetch behind a visitor with a CSRF cookie',
    origin: () => page(RENDER_MS, PUBLIC),
    visits: [one(withForm, 0), ...crowd(16, scripted, 20, 5)],
    limits: { fetches: 2, waitMs: 2 * RENDER_MS + HANDOVER_MS },
  },
  {
    name: 'a cold crowd with CSRF cookies does not queue',
    origin: () => page(RENDER_MS, PUBLIC),
    visits: crowd(16, withForm, 0, 5),
    limits: { fetches: 16, waitMs: 2 * RENDER_MS + HANDOVER_MS },
  },
  {
    name: 'a page that a stranger has stored serves everybody',
    origin: () => fast(),
    visits: [one(anonymous, 0), ...inTurn(6, scripted, 1_500)],
    limits: { fetches: 1, waitMs: FAST_MS },
  },
  {
    name: 'a cold crowd on a page with a bare max-age does not queue',
    origin: () => page(),
    visits: crowd(20, scripted, 0, 5),
    limits: { fetches: 20, waitMs: 2 * RENDER_MS + HANDOVER_MS },
  },
  {
    name: "a crowd on a public page after a listed session's private one",
    origin: (request) => (isSignedIn(request) ? personal(request) : page(RENDER_MS, PUBLIC)),
    visits: [...inTurn(2, signedIn, -6_000), ...crowd(30, scripted)],
    limits: { fetches: 1, waitMs: RENDER_MS + HANDOVER_MS },
  },
  {
    name: "a crowd on a public page after a member's private one",
    origin: (request) => (isMember(request) ? personal(request) : page(RENDER_MS, PUBLIC)),
    visits: [...inTurn(2, member, -6_000), ...crowd(30, scripted)],
    limits: { fetches: 1, waitMs: RENDER_MS + HANDOVER_MS },
  },
  ...Object.entries<Reply>({
    'another page': fast('full'),
    'a private page': fast('full', { 'cache-control': 'private', vary: 'Accept' }),
    'a page without a TTL': { ...fast('full'), headers: {} },
    'a page with a TTL of zero': fast('full', { 'cache-control': 'public, max-age=0' }),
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
    name: 'equal teasers do not reach members who get the same full page',
    origin: (request) => fast(isMember(request) ? 'full' : 'teaser'),
    visits: [...inTurn(2, member, -6_000), ...inTurn(4, scripted), one(member, 8_000)],
    limits: { fetches: 5, waitMs: FAST_MS },
  },
  {
    name: "304s for a teaser do not overrule a member's page",
    origin: (request) => fast(isMember(request) ? 'full' : 'teaser', BRIEF),
    visits: [one(anonymous, -60_000), one(member, -3_000), ...inTurn(4, scripted), one(member, 8_000)],
    limits: { fetches: 5, waitMs: FAST_MS },
  },
  {
    name: 'a cold crowd on a page with a heuristic TTL does not queue',
    origin: () => ({ ...page(), headers: { 'last-modified': new Date(0).toUTCString() } }),
    visits: crowd(12, (id) => ({ headers: { cookie: `${SCRIPT}${id}=1` } })),
    limits: { fetches: 12, waitMs: 2 * RENDER_MS },
  },
  ...Object.entries({ members: member, 'visitors with CSRF cookies': withForm }).map(([who, client]) => ({
    name: `${who} do not wait for a stranger's long poll`,
    origin: (request: OriginRequest) => personal(request, request.isFirst ? 20_000 : FAST_MS),
    visits: [one(client, 0, { isIgnored: true }), ...crowd(5, client, 400)],
    limits: { fetches: 6, waitMs: PATIENCE_MS + FAST_MS },
  })),
  {
    name: 'a cold crowd with ignored ones shares one fetch of a slow page',
    origin: () => page(SLOW_MS),
    visits: crowd(20, tracked),
    limits: { fetches: 1, waitMs: SLOW_MS + HANDOVER_MS },
  },
  {
    name: "a crowd gets the stale copy of a slow page during a stranger's fetch",
    origin: () => page(SLOW_MS, BRIEF),
    visits: [one(anonymous, -36_000), one(anonymous, 0, { isIgnored: true }), ...crowd(20, scripted, 250)],
    limits: { fetches: 1, waitMs: PATIENCE_MS },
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
  ...[200, 302, 403].map((status) => ({
    name: `an intranet that answers strangers with ${status} gets only its visitors' own requests`,
    origin: (request: OriginRequest) => (isMember(request) ? fast() : { ...fast('sign-in'), status }),
    visits: [...inTurn(8, member), one(anonymous, 14_000)],
    limits: { fetches: 9, waitMs: FAST_MS },
  })),
  {
    name: 'a sign-in page for strangers reaches no listed session',
    origin: (request) => fast(isSignedIn(request) ? 'page' : 'sign-in'),
    visits: [...inTurn(4, scripted), one(signedIn, 8_000)],
    limits: { fetches: 5, waitMs: FAST_MS },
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
    limits: { fetches: 6, waitMs: FAST_MS },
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
    limits: { fetches: 2, waitMs: RENDER_MS },
  },
];

export const COOKIES: readonly Scenario[] = SCENARIOS.map((scenario) => ({
  ...scenario,
  name: `cookies: ${scenario.name}`,
}));
