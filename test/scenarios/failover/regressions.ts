// Decides whether a site is served worse than by an earlier release.
import { excessOverShares } from '../harm/judge/shares.ts';
import type { History } from '../harm/model/history.ts';
import { settingsOf } from '../harm/model/settings.ts';
import type { Site } from '../harm/model/site.ts';
import { costsOf } from './costs.ts';

/** Chance alone moves a count by a few requests, since any change reorders the random numbers. */
const SPARE_REQUESTS = 10;

/** Each is its kind, a space and its figures. A maintenance page in place of an error is no regression. */
export function regressionsOf(site: Site, earlier: History, current: History): string[] {
  const [before, after] = [costsOf(site, earlier), costsOf(site, current)];
  const spared = Math.max(0, before.failed - after.failed);
  const excessIn = (history: History): number => excessOverShares(site, history, settingsOf(site.config));
  const limits = {
    failed: before.failed + SPARE_REQUESTS,
    maintenance: before.maintenance + spared + SPARE_REQUESTS,
    repeated: before.repeated,
  };
  return [
    ...(['failed', 'maintenance', 'repeated'] as const)
      .filter((cost) => after[cost] > limits[cost])
      .map((cost) => `${cost} ${after[cost]}>${before[cost]}`),
    ...(excessIn(current) > excessIn(earlier) ? [`share ${excessIn(current)}>${excessIn(earlier)}`] : []),
  ];
}

export function describeRun(site: Site, history: History): string {
  const { failed, maintenance } = costsOf(site, history);
  const shares = site.servers
    .filter(({ role }) => role !== 'maintenance')
    .map(({ id }) => `${id} ${history.answers.filter((answer) => answer?.server === id).length}`);
  return `of ${site.visits.length}: failed ${failed}, maintenance ${maintenance}; ${shares.join(', ')}`;
}
