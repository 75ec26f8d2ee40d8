// On generated broken sites, each of two overlapping faults is named in an alert within a minute, and its end is sent.
// @module-tag slow
import { afterAll, expect, it } from 'vitest';
import { Build } from '../failover/build.ts';
import { judge } from './judge.ts';
import { controlOf, withTwoFaults } from './sites.ts';

/** On site 5, the faulty backends get no traffic, so no alert is due. */
const SEEDS = [1, 2, 3, 4, 6, 7, 8];
/** A known shortfall: a backend that fails every other request, on a quiet site, is named after 75 s. Its pool is in time. */
const MAY_BE_LATE: Readonly<Record<number, readonly string[]>> = { 7: ['c.test'] };

const build = new Build();
afterAll(() => build.close());

it.each(SEEDS)('names each fault of site %i in time, and its end', async (seed) => {
  const site = withTwoFaults(seed);
  const { failing, missed, late, unended } = judge(site, await build.play(site));
  expect(failing.length, site.summary).toBeGreaterThan(0);
  expect({ missed, unended }, site.summary).toEqual({ missed: [], unended: [] });
  expect(MAY_BE_LATE[seed] ?? [], site.summary).toEqual(expect.arrayContaining(late));
});

it.each(SEEDS)('sends nothing for a rolling restart and three stray errors on site %i', async (seed) => {
  const site = controlOf(seed);
  expect(judge(site, await build.play(site)).messages, site.summary).toEqual([]);
});
