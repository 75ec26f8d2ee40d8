// Under one URL prefix, a primary that fails everything looks like a broken subfolder for as long as clients ask only for
// that subfolder. Both sites here have the same visitors, and a "/" that works. Only the standby can tell them apart.
// @module-tag slow
import { afterAll, describe, expect, it } from 'vitest';
import { wordOf } from '../harm/generate/audience.ts';
import { times } from '../harm/generate/traits.ts';
import type { History } from '../harm/model/history.ts';
import type { Site, Visit } from '../harm/model/site.ts';
import { Build } from './build.ts';
import { siteOf } from './cells.ts';

const build = new Build();
afterAll(() => build.close());

interface Layout {
  readonly prefix: string;
  /** How many subfolders the clients ask for during the incident. */
  readonly subfolders: number;
  readonly perSecond: number;
  /** With ids, no page is served to enough clients for a retest. */
  readonly hasIds?: boolean;
  readonly hasLogin?: boolean;
}

const VISITS = { before: 90, after: 60 };
/** The requests in a long incident, and in a short one. */
const [OUTAGE, BURST] = [150, 12];
const PRIMARY = 'a.test';
/** Three errors start the trial, and six decide it. Chance may put two more before the peer's sixth success counts. */
const TRIAL_LOSS_MAX = 11;

function sitesOf({ prefix, subfolders, perSecond, hasIds, hasLogin }: Layout, during = OUTAGE) {
  const atMsOf = (index: number) => 3_000 + Math.floor((1_000 * index) / perSecond);
  const span = { fromMs: atMsOf(VISITS.before), untilMs: atMsOf(VISITS.before + during) };
  const visits = times(VISITS.before + during + VISITS.after, (i): Visit => {
    const isDuring = i >= VISITS.before && i < VISITS.before + during;
    const path = isDuring ? `/start${'abc'[i % subfolders]}/${wordOf(i % 7)}` : `/${wordOf(i % 8)}/list`;
    return {
      atMs: atMsOf(i),
      client: i % 23,
      isolate: 0,
      method: 'GET',
      target: `${prefix}${path}${hasIds ? `/${i}` : ''}`,
      resource: { workMs: 5 },
      cookies: hasLogin ? ['session'] : [],
    };
  });
  const site: Site = {
    ...siteOf({ name: '', incident: 'last-500', options: ['standby', 'probes'], layout: 'one' }),
    visits,
    healthyUntilMs: span.fromMs,
    ...(hasLogin && { login: { cookie: 'session', status: 401, homeStatus: 200 } }),
  };
  const fault = { ...span, effect: 500, sparesProbes: true };
  return {
    brokenPrimary: { ...site, faults: [{ ...fault, server: PRIMARY, prefix }] },
    brokenSubfolders: {
      ...site,
      faults: site.servers.map(({ id }) => ({ ...fault, server: id, prefix: `${prefix}/start` })),
    },
  };
}

const failedIn = ({ answers }: History): number => answers.filter((one) => one?.status !== 200).length;

describe.each<Layout>([
  { prefix: '/api', subfolders: 1, perSecond: 3 },
  { prefix: '/api', subfolders: 3, perSecond: 10 },
  { prefix: '/api', subfolders: 2, perSecond: 40, hasIds: true },
  { prefix: '/shop/api/v2', subfolders: 3, perSecond: 40 },
  { prefix: '/shop/api/v2', subfolders: 1, perSecond: 10, hasIds: true },
])('the trial decides: %o', (layout) => {
  it('a primary that fails all of it hands over', async () => {
    expect(failedIn(await build.play(sitesOf(layout).brokenPrimary))).toBeLessThanOrEqual(TRIAL_LOSS_MAX);
  });

  it('subfolders that fail everywhere eject nothing', async () => {
    const history = await build.play(sitesOf(layout, BURST).brokenSubfolders);
    expect(history.events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
    const moved = history.answers.filter((one) => one?.status === 200 && one.server !== PRIMARY);
    expect(moved.length).toBeLessThanOrEqual(5);
  });
});

describe.each([3, 10, 40])('one page under the prefix needs no database, at %i requests/s', (perSecond) => {
  const failedMax = 25;
  const { brokenPrimary } = sitesOf({ prefix: '/api', subfolders: 1, perSecond }, 2 * OUTAGE);
  const faults = (brokenPrimary.faults ?? []).map((one) => ({ ...one, prefix: '/api/start' }));

  it.each([15, Number.POSITIVE_INFINITY])(
    'the primary hands over, if one request in %d polls it',
    async (every) => {
      const visits = brokenPrimary.visits.map((one, i) =>
        i % every === 1 ? { ...one, target: '/api/version' } : one,
      );
      const history = await build.play({ ...brokenPrimary, faults, visits });
      expect(failedIn(history)).toBeLessThanOrEqual(failedMax);
    },
  );

  it('the primary hands over, if one request in 10 goes to varied pages that work, as those of a scanner', async () => {
    const visits = brokenPrimary.visits.map((one, i) =>
      i % 10 === 1 ? { ...one, target: `/api/${wordOf(i % 23)}` } : one,
    );
    expect(failedIn(await build.play({ ...brokenPrimary, faults, visits }))).toBeLessThanOrEqual(failedMax);
  });
});

it.each([60, OUTAGE])(
  'at 10 requests/s, %i errors in a subfolder leave a site with one other page on the primary',
  async (errors) => {
    const { brokenSubfolders } = sitesOf({ prefix: '/api', subfolders: 1, perSecond: 10 }, errors);
    const visits = brokenSubfolders.visits.map((one) =>
      one.target.endsWith('/list') ? { ...one, target: '/api/list' } : one,
    );
    const { answers, events } = await build.play({ ...brokenSubfolders, visits });
    expect(events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
    expect(answers.filter((one) => one?.status === 200 && one.server !== PRIMARY).length).toBeLessThanOrEqual(
      2,
    );
  },
);

describe('behind a login', () => {
  const layout = { prefix: '/api', subfolders: 2, perSecond: 10, hasLogin: true };

  it('subfolders that fail everywhere eject nothing', async () => {
    const { events } = await build.play(sitesOf(layout).brokenSubfolders);
    expect(events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
  });

  it.each([3, 10, 40])(
    'a primary that fails all of the prefix hands over, at %i requests/s',
    async (perSecond) => {
      expect(failedIn(await build.play(sitesOf({ ...layout, perSecond }).brokenPrimary))).toBeLessThanOrEqual(
        TRIAL_LOSS_MAX,
      );
    },
  );
});
