// Under one URL prefix, a primary that fails everything looks like a broken subfolder for as long as clients ask only for
// that subfolder. Both sites here have the same visitors, and a "/" that works. Only the length of the run decides.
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
const [OUTAGE, BURST] = [90, 31];
const PRIMARY = 'a.test';
const LOSS_MAX = 32;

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
  { prefix: '/api', subfolders: 2, perSecond: 10, hasLogin: true },
])('%o', (layout) => {
  it('a primary that fails all of the prefix hands over', async () => {
    expect(failedIn(await build.play(sitesOf(layout).brokenPrimary))).toBeLessThanOrEqual(LOSS_MAX);
  });

  it('a shorter run in subfolders that fail everywhere moves nobody', async () => {
    const history = await build.play(sitesOf(layout, BURST).brokenSubfolders);
    expect(failedIn(history)).toBe(BURST);
    expect(history.events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
    expect(history.answers.filter((one) => one?.server !== PRIMARY)).toEqual([]);
  });
});

it('a primary that still serves one polled page keeps its traffic', async () => {
  const { brokenPrimary } = sitesOf({ prefix: '/api', subfolders: 1, perSecond: 10 });
  const faults = (brokenPrimary.faults ?? []).map((one) => ({ ...one, prefix: '/api/start' }));
  const visits = brokenPrimary.visits.map((one, i) =>
    i % 15 === 1 ? { ...one, target: '/api/version' } : one,
  );
  const history = await build.play({ ...brokenPrimary, faults, visits });
  expect(failedIn(history)).toBeGreaterThan(LOSS_MAX);
  expect(history.answers.filter((one) => one?.server !== PRIMARY)).toEqual([]);
});

it('a longer run in a subfolder that fails on the standby too leaves the working pages on the primary', async () => {
  const { answers } = await build.play(
    sitesOf({ prefix: '/api', subfolders: 1, perSecond: 10 }).brokenSubfolders,
  );
  expect(answers.filter((one) => one?.status === 200).map((one) => one?.server)).toEqual(
    times(VISITS.before + VISITS.after, () => PRIMARY),
  );
});
