// The kinds of request, crossed with the fates of a fetch. An anonymous visitor starts the fetch of an unknown URL,
// and five visitors of one kind arrive while it runs. The page renders in 0.8 s.
import type { HeaderMap, OriginRequest, Reply, Scenario, Visit } from '../scenario.ts';
import * as site from './site.ts';

/**
 * The most origin fetches / the longest wait in seconds. 0.8 is one fetch, 1.6 the first and then another, and 2.6 one
 * fetch after `PATIENCE_MS`. With 6 fetches everybody has their own, and ranges add one for the whole page. A shard
 * that is down is retried for a second, and isolates cannot share without it: the count after a comma is theirs. Nor
 * do they share a HEAD. 2.4 is a second wait, since one client's refusal or redirect or another variant's response proves nothing.
 * 4.8 is one fetch after a lease has expired, and 30.8 one after a timeout, since the origin serves nothing else.
 * The cells' purges queue at one coordinator, which adds up to 0.2.
 */
const LIMITS = `
                   anonymous  analytics  signed in  variant    range      HEAD       reload     slice
  stored           1/0.8      1/0.8      6/1.6      2/1.6      7/0.8      1,6/0.8    2/1.6      1/0.8
  private          6/1.6      6/1.6      6/1.6      6/2.4      6/1.6      6/1.6      6/1.6      6/1.6
  redirect         6/2.4      6/2.4      6/2.4      6/2.4      6/1.6      6/2.4      6/2.4      6/2.4
  4xx              6/2.4      6/2.4      6/2.4      6/2.4      6/1.6      6/2.4      6/2.4      6/2.4
  5xx              6/1.6      6/1.6      6/1.6      6/2.4      6/1.6      6/1.6      6/1.6      6/1.6
  slower than TTL  1/2.5      1/2.5      6/5.0      2/5.2      7/2.5      1,6/2.5    3/5.3      1/2.5
  hanging          2/60.8     2/60.8     6/2.6      2/60.8     7/2.6      2,6/60.8   2/60.8     2/60.8
  cancelled        1/0.8      1/0.8      6/1.6      2/1.6      7/0.8      1,6/0.8    2/1.6      1/0.8
  killed           2/4.8      2/4.8      6/2.6      2/4.8      7/2.6      2,6/4.8    2/4.8      2/4.8
  purged           2/1.8      2/1.8      6/2.6      2/1.8      7/1.8      2,6/1.8    2/1.8      2/1.8
  unrelated purge  1/0.8      1/0.8      6/1.6      2/1.6      7/0.8      1,6/0.8    2/1.6      1/0.8
  shard down       1,6/1.8    1,6/1.8    6/2.6      2,6/2.6    7,11/1.8   1,6/1.8    2,6/2.6    6/2.6
`;

interface Kind extends Pick<Scenario, 'route'> {
  readonly client: site.Client;
  /** Of every response. */
  readonly headers?: HeaderMap;
}

const KINDS: Readonly<Record<string, Kind>> = {
  anonymous: { client: site.anonymous },
  analytics: { client: site.tracked },
  'signed in': { client: site.signedIn, headers: { vary: 'Cookie' } },
  variant: { client: site.german, headers: { vary: 'Accept-Language' } },
  range: { client: site.range },
  HEAD: { client: site.head },
  reload: { client: site.reload },
  slice: { client: site.anonymous, route: 'files' },
};

interface Fate extends Pick<Scenario, 'incidents'> {
  /** How the origin's reply differs from the page. */
  readonly reply?: (request: OriginRequest) => Partial<Reply>;
  readonly first?: Partial<Visit>;
}

const FATES: Readonly<Record<string, Fate>> = {
  stored: {},
  private: { reply: site.personal },
  redirect: { reply: site.redirect },
  '4xx': { reply: (request) => ({ ...site.personal(request), status: 403, headers: {} }) },
  '5xx': { reply: (request) => ({ ...site.personal(request), status: 500, headers: {} }) },
  'slower than TTL': { reply: () => ({ takesMs: 2_500, headers: { 'cache-control': 's-maxage=2' } }) },
  hanging: {
    reply: ({ isFirst }) => (isFirst ? { takesMs: site.NEVER_MS } : {}),
    first: { isIgnored: true },
  },
  cancelled: { first: { leavesAtMs: 500, isIgnored: true } },
  killed: { first: { killedAtMs: 500, isIgnored: true } },
  purged: { incidents: [{ atMs: 400, type: 'purge' }] },
  'unrelated purge': { incidents: [100, 400].map((atMs) => ({ atMs, type: 'unrelated purge' })) },
  'shard down': { incidents: [{ atMs: -100, type: 'shard down' }] },
};

function scenarioOf(fate: string, kind: string, limits: string): Scenario {
  const { reply, first, ...ofFate } = FATES[fate] as Fate;
  const { client, headers, ...ofKind } = KINDS[kind] as Kind;
  const [counts = '', seconds = 0] = limits.split('/');
  const [fetches = 0, acrossIsolates = fetches] = counts.split(',').map(Number);
  return {
    name: `${fate}: ${kind}`,
    origin(request) {
      const usual = {
        ...site.page(),
        content: site.isGerman(request) ? 'Seite' : 'page',
        ...reply?.(request),
      };
      if (usual.status === 200 && site.isSignedIn(request))
        return site.personal(request, usual.takesMs, headers);
      return { ...usual, headers: { ...usual.headers, ...headers } };
    },
    visits: [site.one(site.anonymous, 0, first), ...site.crowd(5, client, 200, 40)],
    limits: { fetches, waitMs: 1_000 * Number(seconds) },
    acrossIsolates: { fetches: acrossIsolates },
    ...ofFate,
    ...ofKind,
  };
}

const [kinds = [], ...rows] = LIMITS.trim()
  .split('\n')
  .map((line) => line.trim().split(/ {2,}/));

export const MATRIX: readonly Scenario[] = rows.flatMap(([fate = '', ...limits]) =>
  kinds.map((kind, i) => scenarioOf(fate, kind, limits[i] ?? '')),
);
