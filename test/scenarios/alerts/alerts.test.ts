// On generated sites, each fault is named in time and its end is sent, nobody is paged without need, and all that alerts
// and the status say is true. count.ts plays more seeds.
// @module-tag slow
import { afterAll, expect, it } from 'vitest';
import { forReleaseUnless } from '../../support/runner/tiers.ts';
import { judge } from './judge.ts';
import type { WatchedSite } from './model.ts';
import { openPlayer } from './player.ts';
import { controlOf, withLoneUrl, withTrap, withTwoFaults } from './sites.ts';

const NO_FAULT = { missed: [], covered: [], late: [], unended: [], needless: [], untrue: [] };

const player = openPlayer();
afterAll(() => player.close());

async function playRight(site: WatchedSite) {
  const history = await player.play(site);
  const { failing, messages, ...faults } = judge(site, history);
  expect(faults, site.summary).toEqual(NO_FAULT);
  return { failing, messages, history };
}

// Site 6 fails in two pools for different causes, and site 33 has a dead backend and no probes.
for (const seed of [1, 2, 3, 4, 6, 33]) {
  it(
    `names each fault of site ${seed} truly and in time, and its end`,
    forReleaseUnless(seed >= 6),
    async () => {
      expect((await playRight(withTwoFaults(seed, false))).failing).not.toEqual([]);
    },
  );
}

it.each([
  ['a backend goes on failing after its ejection, while its probes pass', 14],
  ['two of three backends fail', 60],
  ['a backend of a cached site answers only 404', 62],
  ['a dead backend is ejected again as soon as it has returned', 75],
  ['a backend freezes after a broken URL has failed on it', 100],
])('names the faults when %s, on site %i', async (_, seed) => {
  expect((await playRight(withTwoFaults(seed, false))).failing).not.toEqual([]);
});

// Site 5 drains and restarts one server four times.
for (const seed of [1, 2, 5]) {
  it(
    `sends nothing for a deploy and stray errors on site ${seed}`,
    forReleaseUnless(seed === 5),
    async () => {
      expect((await playRight(controlOf(seed))).messages).toEqual([]);
    },
  );
}

it('sends nothing for a deploy that cuts event streams', async () => {
  const { messages, history } = await playRight(controlOf(15));
  expect(history.streams.filter(({ status }) => status === null).length).toBeGreaterThan(20);
  expect(messages).toEqual([]);
});

it.each([
  ['broken feed', 4, false],
  ['stale page', 5, true],
  ['checkout', 6, true],
  ['endpoint', 3, true],
])('on a site that has only hits besides, the %s of site %i pages: %s', async (kind, seed, pages) => {
  const site = withLoneUrl(seed);
  expect(site.summary).toContain(kind);
  const { messages } = await playRight(site);
  expect(messages.some((one) => !one.startsWith('url-failing'))).toBe(pages);
});

it.each([
  ['dead front page', 6],
  ['feed that breaks', 1],
  ['checkout beside private pages', 2],
  ['scanner', 3],
  ['maintenance route', 4],
  ['cached error', 5],
  ['form that loads, and whose submissions fail', 7],
] as const)('judges the %s of site %i by what visitors saw', async (kind, seed) => {
  const site = withTrap(seed, kind);
  expect((await playRight(site)).failing).toHaveLength(kind === 'scanner' ? 0 : 1);
});
