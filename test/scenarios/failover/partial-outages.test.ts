// The trial ends an outage of some URLs of a primary, and ejects nothing if its standby fails them too.
// @module-tag slow
import { afterAll, expect, it } from 'vitest';
import { sum } from '../../../tools/bench/support/statistics.ts';
import { Build } from './build.ts';
import { costsOf } from './costs.ts';
import { FAILING_ALIKE, FAILING_PRIMARIES } from './partial-outages.ts';

const build = new Build();
afterAll(() => build.close());

it('48 sites on which only the primary fails lose at most 1,200 requests, and repeat no POST', async () => {
  const costs = [];
  for (const site of FAILING_PRIMARIES) costs.push(costsOf(site, await build.play(site)));
  expect(sum(costs.map(({ failed }) => failed))).toBeLessThanOrEqual(1_200);
  expect(sum(costs.map(({ repeated }) => repeated))).toBe(0);
}, 300_000);

it.each(FAILING_ALIKE)('both fail alike, and the primary stays: $summary', async (site) => {
  const history = await build.play(site);
  expect(costsOf(site, history).failed).toBeGreaterThan(10);
  expect(history.events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
});
