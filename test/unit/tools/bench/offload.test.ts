// The logic of the offload lab: its visitors, how it judges and counts responses, and its figures.
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type ContenderName, firstRecipe } from '../../../../tools/bench/offload/contenders.ts';
import { judge, play, playArrivals } from '../../../../tools/bench/offload/play.ts';
import { playPurge, purgeArrivals } from '../../../../tools/bench/offload/purge.ts';
import { purgeNumbers } from '../../../../tools/bench/offload/purge-report.ts';
import { offloadNumbers, type Run } from '../../../../tools/bench/offload/run-offload.ts';
import { pageFor, Site, SLOW, STYLES, WITH_TTL } from '../../../../tools/bench/offload/site.ts';
import { ACCOUNT, HOME, PAGE_TYPES } from '../../../../tools/bench/offload/slow-pages.ts';
import {
  type Arrival,
  arrivalsOf,
  KINDS,
  periodsOf,
  type Visit,
} from '../../../../tools/bench/offload/visitors.ts';
import { type SlowRun, waitFigures, waitNumbers } from '../../../../tools/bench/offload/waits.ts';
import { FOR_RELEASE } from '../../../support/runner/tiers.ts';

describe('the offload lab', () => {
  it('measures the first recipe of the caching guide', () => {
    const guide = readFileSync(new URL('../../../../docs/caching.md', import.meta.url), 'utf8');
    const [, recipe = ''] = /```json\n([^`]*)/.exec(guide) ?? [];
    expect(firstRecipe('http://127.0.0.1:3001')).toEqual(JSON.parse(recipe));
  });

  it('counts the renders and failures after a purge, and misses its goals without a cache', async () => {
    const site = new Site();
    onTestFinished(() => site.stop());
    const renders = () => site.fetches.plain ?? 0;
    const purgedAfter: number[] = [];
    const cache = { url: await site.listen(), purgeAll: async () => purgedAfter.push(renders()) };
    const refused = { kind: 'signed-in', target: '/', headers: { 'user-agent': 'Scraper' } } as const;
    const arrivals = [...purgeArrivals(1, 3, 1), refused].map((one) => ({ ...one, dueMs: 0 }));
    const figures = await playPurge(cache, { renders, stop: async () => {} }, arrivals);
    expect(purgedAfter).toEqual([3]);
    expect(figures).toMatchObject({ pages: 3, renders: 30, failedViews: 0, signedIn: 2, failedSignedIn: 1 });
    expect(purgeNumbers([{ contender: 'Roundel, first recipe', ...figures }])).toMatchObject([
      { measured: 10, met: false },
      { measured: 1, met: false },
    ]);
    expect(purgeNumbers([{ contender: 'other, first recipe', ...figures }])).toEqual([]);
  });

  it('draws all kinds of visitors, and the same ones for the same seed', () => {
    const periods = periodsOf('', 1, 2, 300);
    const kinds = periods.flatMap(({ crowd, visits }) => [...crowd, ...visits]).map(({ kind }) => kind);
    expect(new Set(kinds)).toEqual(new Set(KINDS));
    expect(periodsOf('', 1, 2, 300)).toEqual(periods);
    expect(periodsOf('', 2, 2, 300)).not.toEqual(periods);
  });

  const ANN = { cookie: '_ga=1; session=ann' };
  it.each([
    ['right', {}, {}],
    ['right', ANN, { identity: '/a en ann' }],
    ['leaked', {}, { identity: '/a en ann' }],
    ['leaked', ANN, { identity: '/a en bob' }],
    ['anonymous', ANN, {}],
    ['wrong', {}, { identity: '/b en' }],
    ['wrong', {}, { identity: '/a de' }],
    ['wrong', {}, { isGzip: true }],
    ['wrong', {}, { status: 304 }],
    ['wrong', {}, { status: 403 }],
  ])('judges as %s a request with %j that gets %j', (verdict, headers, received) => {
    const visit: Visit = { kind: 'campaign', target: '/a?gclid=1', headers };
    const page = { status: 200, isGzip: false, identity: '/a en' };
    expect(judge(visit, WITH_TTL, { ...page, ...received })).toBe(verdict);
  });

  it.each(STYLES)('counts one fetch for each request without a cache: $name', FOR_RELEASE, async (style) => {
    const site = new Site();
    onTestFinished(() => site.stop());
    let purges = 0;
    const direct = { url: await site.listen(), purgeAll: async () => purges++ };
    const periods = periodsOf('', 1, 2, 50).map((period) => ({
      ...period,
      crowd: period.crowd.slice(0, 2),
    }));
    const { fetches, bytes, verdicts } = await play(direct, site, style, periods);
    const all = periods.flatMap(({ crowd, visits }) => [...crowd, ...visits]);
    for (const kind of KINDS) expect(fetches[kind] ?? 0).toBe(all.filter((one) => one.kind === kind).length);
    expect(verdicts).toEqual({ right: 104, leaked: 0, anonymous: 0, wrong: 0 });
    expect(bytes).toBeGreaterThan(100_000);
    expect(purges).toBe(1);
  });

  it("compares without the bots' fetches, counts only Roundel's leaks, and omits a skipped nginx", () => {
    const run = (contender: ContenderName, fetches: Run['fetches'], leaked: number): Run => ({
      contender,
      workload: WITH_TTL.name,
      fetches,
      bytes: 0,
      verdicts: { right: 0, leaked, anonymous: 0, wrong: 0 },
      longestPeriodMs: 0,
    });
    const numbers = offloadNumbers([
      run('Roundel, cache.enabled', { plain: 9 }, 1),
      run('Roundel, first recipe', { plain: 100, poller: 4, bot: 50 }, 2),
      run('Varnish, tuned', { plain: 100, bot: 1 }, 4),
    ]);
    expect(numbers.map(({ measured, met }) => [measured, met])).toEqual([
      [1.04, true],
      [3, false],
      [0, true],
    ]);
  });
});

describe("the offload lab's slow pages", () => {
  const german: Arrival = { kind: 'plain', target: HOME, headers: { 'accept-language': 'de' }, dueMs: 0 };

  it('draws all types of pages and all render times, and the same for the same seed', () => {
    const arrivals = arrivalsOf(1, 45_000);
    const pages = arrivals.map(({ target, headers }) => pageFor(target, headers));
    expect(new Set(pages.map(({ type }) => type))).toEqual(new Set(PAGE_TYPES));
    expect(new Set(pages.map(({ renderMs }) => renderMs))).toEqual(
      new Set([50, 300, 500, 1_000, 2_000, 3_000]),
    );
    expect(arrivalsOf(1, 45_000)).toEqual(arrivals);
  });

  it('judges a missing redirect as wrong, and one for the wrong visitor too', () => {
    const page = { status: 200, isGzip: false, identity: `${HOME} en` };
    expect(judge(german, SLOW, page)).toBe('wrong');
    expect(judge({ ...german, headers: {} }, SLOW, { ...page, status: 302 })).toBe('wrong');
  });

  it('counts the render time, and the time by which a request was sent late', async () => {
    const site = new Site();
    onTestFinished(() => site.stop());
    const { fetches, verdicts, waits } = await playArrivals(await site.listen(), site, [
      german,
      { ...german, headers: {} },
      { kind: 'signed-in', target: ACCOUNT, headers: { cookie: 'session=ann' }, dueMs: -3_600_000 },
    ]);
    expect(fetches).toEqual({ plain: 2, 'signed-in': 1 });
    expect(verdicts).toEqual({ right: 3, leaked: 0, anonymous: 0, wrong: 0 });
    expect(waits.map(({ type }) => type)).toEqual(['redirect', 'home', 'account']);
    expect(waits[0]?.waitedMs).toBeGreaterThan(400);
    expect(waits[2]?.waitedMs).toBeGreaterThan(3_600_000);
  });

  it('summarizes the waits, and what they add to the render time', () => {
    const waits = Array.from({ length: 200 }, (_, i) => ({
      type: i < 10 ? ('home' as const) : ('account' as const),
      renderMs: 50,
      waitedMs: i + 1,
    }));
    const addedMs = { home: 0, account: 150 };
    expect(waitFigures(waits)).toEqual({ medianMs: 100, p99Ms: 198, longestMs: 200, addedMs });
  });

  it('compares the p99 with the better of the peers that are configured alike', () => {
    const run = (contender: ContenderName, p99Ms: number): SlowRun => ({
      ...waitFigures([]),
      contender,
      p99Ms,
      fetches: {},
      bytes: 0,
      verdicts: { right: 0, leaked: 1, anonymous: 8, wrong: 2 },
    });
    const own = [run('Roundel, cache.enabled', 1_200), run('Roundel, first recipe', 550)];
    const peers = [run('nginx, default', 2_000), run('Varnish, default', 1_000), run('nginx, tuned', 500)];
    const figures = (runs: SlowRun[]) => waitNumbers(runs).map(({ measured, met }) => [measured, met]);
    expect(figures([...own, ...peers])).toEqual([
      [1.2, false],
      [1.1, true],
      [6, false],
    ]);
    expect(figures(own)).toEqual([[6, false]]);
  });
});
