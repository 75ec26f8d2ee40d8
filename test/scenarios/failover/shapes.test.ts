// Failover and weights do not depend on a site's URLs, login, guard or speed.
// @module-tag slow
import { afterAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { type Shape, withShape } from '../harm/generate/shape.ts';
import type { Site } from '../harm/model/site.ts';
import { Build } from './build.ts';
import { type Cell, siteOf } from './cells.ts';
import { costsOf } from './costs.ts';

const build = new Build();
afterAll(() => build.close());

const PLAIN: Shape = {
  urls: 'folders',
  login: null,
  isGuarded: false,
  strategy: 'round-robin',
  weights: [1],
  perSecond: 10,
};

const shaped = (
  incident: Cell['incident'],
  options: string,
  layout: Cell['layout'],
  shape: Partial<Shape>,
): Site =>
  withShape(
    siteOf({ name: '', incident, options: options.split('+'), layout }),
    { ...PLAIN, ...shape },
    'session',
  );

const costsAt = async (site: Site) => costsOf(site, await build.play(site));

describe.each(['folders', 'api'] as const)(
  'a primary that would fail 80 requests behind a login: %s',
  (urls) => {
    // It takes 32 errors, and isolates hear of the ejection by their polls.
    it.each([
      ['standby+probes', 'one', 33],
      ['standby+affinity', 'one', 33],
      ['standby+affinity+probes', 'many', 45],
      ['standby+probes', 'brief', 45],
    ] as const)('hands over although "/" works: %s @%s', async (options, layout, failedMax) => {
      const site = shaped('last-500', options, layout, { urls, login: { status: 302, homeStatus: 200 } });
      expect((await costsAt(site)).failed).toBeLessThanOrEqual(failedMax);
    });

    it('does not give way to a fallback pool, since it passes its retests', async () => {
      const site = shaped('last-500', 'fallback+probes', 'one', {
        urls,
        login: { status: 401, homeStatus: 404 },
      });
      expect(await costsAt(site)).toMatchObject({ failed: 79, maintenance: 0 });
    });
  },
);

it('a primary whose errors take a second hands over to the fallback pool, though it has a backlog', async () => {
  const site = shaped('last-500', 'fallback+probes', 'one', {});
  const faults = (site.faults ?? []).map((fault) => ({ ...fault, holdMs: 1_000 }));
  // Eight errors, and the 30 requests that arrive during the last of them and the two requests of the retest.
  expect((await costsAt({ ...site, faults })).failed).toBeLessThanOrEqual(40);
});

it('a backend whose "/" alone works stays ejected, though one URL fails on its peer too', async () => {
  const site = shaped('pages-500', 'probes', 'one', { login: { status: 302, homeStatus: 200 } });
  const resource = {
    workMs: 10,
    ttlSeconds: 1,
    exception: { status: 502, fromMs: 0, untilMs: site.healthyUntilMs },
  };
  const isFeed = (index: number) => index > 60 && index % 30 < 12;
  const visits = site.visits.map((one, i) =>
    isFeed(i) ? { ...one, client: 1, method: 'GET' as const, target: '/feed', resource } : one,
  );
  const { answers } = await build.play({ ...site, visits });
  expect(answers.filter((answer, i) => isFeed(i) && answer?.status === 502).length).toBeGreaterThan(30);
  expect(answers.filter((answer, i) => !isFeed(i) && answer?.status !== 200).length).toBeLessThanOrEqual(12);
});

it.each(['kill', 'restart'] as const)('a guarded origin loses nothing in a %s', async (incident) => {
  expect(await costsAt(shaped(incident, 'plain', 'many', { isGuarded: true }))).toMatchObject({
    failed: 0,
    repeated: 0,
  });
});

it('a frozen backend with three times the weight of its peer loses only its first requests', async () => {
  const backends = [
    { id: 'a', url: 'http://a.test', weight: 3 },
    { id: 'b', url: 'http://b.test' },
  ];
  const config: ConfigDocument = {
    pools: { web: { backends, strategy: { type: 'weighted-round-robin' } } },
    routes: [{ id: 'site', pool: 'web' }],
  };
  // Its share of the 15 s would be 112 requests.
  expect((await costsAt({ ...shaped('freeze', 'plain', 'one', {}), config })).slow).toBeLessThanOrEqual(10);
});

it.each([
  [12, 'folders'],
  [30, 'folders'],
  [12, 'api'],
  [30, 'versioned'],
] as const)('a broken folder that %i clients meet in a row ejects nothing: %s', async (clients, urls) => {
  const site = shaped('last-500', 'standby+probes', 'one', {});
  const resource = { workMs: 10, exception: { status: 500, fromMs: 0, untilMs: site.healthyUntilMs } };
  const isImage = (index: number) => index > 60 && index % (clients + 18) < clients;
  const visits = site.visits.map((one, i) =>
    isImage(i)
      ? { ...one, client: i, method: 'GET' as const, target: `/img/${'x'.repeat(i % 30)}.png`, resource }
      : one,
  );
  const ejectionsWith = async (faults: Site['faults'] = []) =>
    (await build.play(withShape({ ...site, visits, faults }, { ...PLAIN, urls }, 'session'))).events.filter(
      ({ type }) => type === 'backend-ejected',
    ).length;
  expect(await ejectionsWith([])).toBe(0);
  expect(await ejectionsWith(site.faults)).toBeGreaterThan(0);
});

describe.each([300, 1_500, 6_000])('with pages of %i ms, a canary gets its 5 %', (workMs) => {
  const [main, canary] = [
    { id: 'a', url: 'http://a.test' },
    { id: 'b', url: 'http://b.test' },
  ];
  it.each<[string, ConfigDocument]>([
    [
      'by weight',
      {
        pools: {
          web: { backends: [{ ...main, weight: 19 }, canary], strategy: { type: 'weighted-round-robin' } },
        },
        routes: [{ id: 'site', pool: 'web' }],
      },
    ],
    [
      'by a split',
      {
        pools: { web: { backends: [main] }, canary: { backends: [canary] } },
        routes: [
          {
            id: 'site',
            split: [
              { pool: 'web', weight: 19 },
              { pool: 'canary', weight: 1 },
            ],
          },
        ],
      },
    ],
  ])('%s', async (_, config) => {
    const site = shaped('kill', 'plain', 'one', {});
    const visits = site.visits
      .slice(-100)
      .map((one, i) => ({ ...one, client: i, atMs: 750 * i, resource: { workMs } }));
    const servers = site.servers.map((one) => ({ ...one, workers: 16 }));
    const { answers } = await build.play({ ...site, config, servers, visits, faults: [] });
    expect(answers.filter((answer) => answer?.server === 'b.test').length).toBeCloseTo(5, -1);
  });
});
