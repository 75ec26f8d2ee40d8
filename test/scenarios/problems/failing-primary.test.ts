// A primary that fails some requests keeps its traffic, so its alert must tell the operator where it fails and what to do.
// @module-tag slow
import { afterAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Status } from '../../../core/control-plane/api/status.ts';
import { Build } from '../failover/build.ts';
import { wordOf } from '../harm/generate/audience.ts';
import type { Visit } from '../harm/model/site.ts';
import { A, B, failing, faultsOf, ROUTES, type Story, siteOf, span, statusAt } from './sites.ts';

type Pool = NonNullable<ConfigDocument['pools']>[string];

const build = new Build();
afterAll(() => build.close());

const FAULT = span(20, 100);
const [PRIMARY, OTHER] = [
  { id: A, url: `http://${A}` },
  { id: B, url: `http://${B}` },
];
const health = { path: '/healthz' };
const WITH_STANDBY = { web: { backends: [PRIMARY, { ...OTHER, priority: 1 }], health } };
const REMEDIES =
  /roundel disable web\/a\.test.*health\.path.*circuitBreaker.*#an-api-with-one-url-or-one-caller/;

/** Only the primary fails the paths below /api. */
async function play(
  visit: NonNullable<Story['visit']>,
  pools: Record<string, Pool>,
  more: Partial<Story> = {},
) {
  const faults = faultsOf(500, FAULT, [A]).map((fault) => ({ ...fault, prefix: '/api' }));
  const story = {
    rate: 4,
    untilMs: FAULT.untilMs,
    calls: [statusAt(90)],
    faults,
    visit,
    config: { pools },
    ...more,
  };
  const { owner = expect.unreachable(), answers } = await build.play(siteOf(story));
  const [status] = owner.replies as Status[];
  return {
    alerts: owner.alerts,
    problems: status?.problems ?? [],
    todos: status?.problems.map(({ todo }) => todo).join('\n'),
    moved: answers.filter((answer) => answer?.server === B).length,
  };
}

const threeQuarters = (i: number): Partial<Visit> | false => i % 4 > 0 && { target: `/api/${wordOf(i % 3)}` };
const ofOneCaller = (): Partial<Visit> => ({ method: 'POST', target: '/api/graphql', client: 1 });

describe.each([1, 6])(
  'with %i isolates, the first alert comes within a minute, and has the remedies',
  (isolates) => {
    it.each<[string, NonNullable<Story['visit']>, url: string, Partial<Story>?]>([
      ['three quarters of the requests fail', threeQuarters, `/api/${wordOf(1)}`],
      ['an API with one URL and one caller fails', ofOneCaller, '/api/graphql'],
      ['that caller comes every 5 s', ofOneCaller, '/api/graphql', { rate: 0.2 }],
      [
        'every failing URL has another id',
        (i) => i % 2 > 0 && { target: `/api/orders/${i}` },
        '/api/orders/{id}',
      ],
      ['no failing URL is requested twice', (i) => i % 2 > 0 && { target: `/api/${wordOf(i)}` }, '/api/'],
      [
        'a checkout fails that has 3 % of the requests',
        (i) => i % 33 === 0 && { method: 'POST', target: '/api/checkout' },
        '/api/checkout',
        { rate: 12 },
      ],
    ])('%s', async (_, visit, url, more) => {
      const { alerts, todos, moved } = await play(visit, WITH_STANDBY, { isolates, ...more });
      const [first = expect.unreachable()] = alerts;
      expect(first.atMs).toBeLessThanOrEqual(FAULT.fromMs + 60_000);
      for (const text of [first.what, todos]) {
        expect(text).toMatch(REMEDIES);
        expect(/although.* fail there/.exec(text ?? '')?.[0]).toContain(url);
      }
      expect(moved).toBe(0);
    });
  },
);

it.each<[string, Record<string, Pool>, successor: string]>([
  [
    'by order',
    { web: { backends: [PRIMARY, OTHER], strategy: { type: 'first-available' } } },
    'standby web/b.test',
  ],
  [
    'in a fallback pool',
    { web: { backends: [PRIMARY], fallbackPool: 'spare' }, spare: { backends: [OTHER] } },
    'pool spare',
  ],
])('names the successor that waits %s', async (_, pools, successor) => {
  const [first] = (await play(threeQuarters, pools)).alerts;
  expect(first?.what).toMatch(REMEDIES);
  expect(first?.what).toContain(successor);
});

it.each<[string, Record<string, Pool>, Partial<Story>?]>([
  ['the pool has no other backend', { web: { backends: [PRIMARY] } }],
  ['its standby is disabled', { web: { backends: [PRIMARY, { ...OTHER, priority: 1, state: 'disabled' }] } }],
  [
    'its standby is down',
    WITH_STANDBY,
    { faults: [...faultsOf(500, FAULT, [A]), ...faultsOf('killed', span(0, 200), [B])] },
  ],
  [
    'its fallback pool is down',
    { web: { backends: [PRIMARY], fallbackPool: 'spare' }, spare: { backends: [OTHER], health } },
    { faults: [...faultsOf(500, FAULT, [A]), ...faultsOf('killed', span(0, 200), [B])] },
  ],
  [
    'both backends are in use, and fail alike',
    { web: { backends: [PRIMARY, OTHER] } },
    { faults: faultsOf(500, FAULT) },
  ],
])('alerts without that advice if %s', async (_, pools, more) => {
  const { alerts, todos } = await play(threeQuarters, pools, more);
  expect(alerts.map(({ what }) => what).join()).toContain('requests failed');
  expect([todos, ...alerts.map(({ what }) => what)].join()).not.toContain('roundel disable');
});

it('has a command for each primary, since the standby needs all of them out', async () => {
  const backends = [PRIMARY, OTHER, { id: 'spare', url: PRIMARY.url, priority: 1 }];
  const faults = faultsOf(500, FAULT).map((fault) => ({ ...fault, prefix: '/api' }));
  const [first] = (await play(threeQuarters, { web: { backends } }, { faults })).alerts;
  expect(first?.what.match(/(?<=roundel disable )[^`]+/g)?.sort()).toEqual(['web/a.test', 'web/b.test']);
});

it("on a site with several pools, advises in the pool's problem and not in the site's", async () => {
  const routes = [{ id: 'other', match: { paths: ['/other'] }, pool: 'other' }, ...ROUTES];
  const config = { pools: { ...WITH_STANDBY, other: { backends: [OTHER] } }, routes };
  const { problems } = await play(threeQuarters, {}, { config });
  const advised = problems.map(({ kind, subject, todo }) => [kind, subject, REMEDIES.test(todo)]);
  expect(advised).toContainEqual(['high-error-ratio', 'traffic', false]);
  expect(advised).toContainEqual(['pool-failing', 'web', true]);
});

it('does not advise a failover for a broken feed that is worth only a warning', async () => {
  const feed = (i: number) => i % 33 === 0 && failing('/feed.xml', span(0, 200));
  const { alerts } = await play(feed, WITH_STANDBY, { rate: 12, faults: [] });
  expect(alerts).toMatchObject([{ type: 'url-failing', what: expect.not.stringContaining('disable') }]);
});

it("keeps queries, ids and backticks out of the advice, and the advice out of the alert's end", async () => {
  const visit = (i: number) => i % 2 > 0 && { target: `/api/a\`b/9f86d081884c7d65?token=${i}` };
  const { alerts } = await play(visit, WITH_STANDBY, { untilMs: 300_000, rate: 2 });
  const advice = alerts.map(({ state, what }) => [state, /requests for (\S+) fail there/.exec(what)?.[1]]);
  expect([advice[0], advice.at(-1)]).toEqual([
    ['began', expect.stringMatching(/\/api\/a%60b\/\{id\}$/)],
    ['ended', undefined],
  ]);
});
