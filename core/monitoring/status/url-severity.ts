// Decides whether one failing URL is an error or a warning, by what visitors have seen since its failures began. On a
// well-cached site, a broken feed may be all that reaches the origin, so that every fetch of a healthy pool fails.
import { nameOf, urlRuns } from '../problems/failing-urls.ts';
import { FAILURES_MIN, type FailureRun, isBeyondChance, isGrowing, MOST } from '../problems/failure-runs.ts';
import type { Recorded } from './status-inputs.ts';

/** Visitors depend on the URL, and most of them get an error. */
export const isUrlDown = (run: FailureRun): boolean =>
  run.role === 'essential' && !run.isStale && run.failed > MOST * run.requests;

/** Whether a pool's run is only that of one URL that is worth no more than a warning. `routes`: those of the pool. */
export function isOfMinorUrl(
  run: FailureRun,
  routes: readonly string[],
  { runs, context }: Recorded,
  nowMs: number,
): boolean {
  const [worst, ...others] = urlRuns(runs)
    .filter((one) => routes.includes(one.subject) && one.lastAt >= run.since)
    .filter((one) => isGrowing(one, nowMs) || one.after.requests === 0)
    .sort((a, b) => b.failed - a.failed);
  if (worst?.role !== 'minor' || 2 * worst.failed <= run.failed) return false;
  // A share would not do: after hours of a broken feed, an outage would take as long to show.
  if (others.reduce((sum, { failed }) => sum + failed, 0) >= FAILURES_MIN) return false;
  const share = context?.shares.find(({ route, name }) => route === worst.subject && name === nameOf(worst));
  if (share === undefined) return false;
  const ofPool = share.routes.reduce((sum, [route, count]) => sum + (routes.includes(route) ? count : 0), 0);
  return !isBeyondChance({ requests: Math.max(ofPool, share.requests), failed: share.requests });
}
