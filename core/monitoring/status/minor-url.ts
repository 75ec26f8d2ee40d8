// Tells a broken URL from a failing pool. On a well-cached site, a broken feed may be all that reaches the origin, so
// that every fetch of a healthy pool fails. The pool is then not reported, and the URL keeps its warning.
import { nameOf, urlRuns } from '../problems/failing-urls.ts';
import { ERROR_RATIO_MAX, FAILURES_MIN, type FailureRun, isGrowing } from '../problems/failure-runs.ts';
import type { Recorded } from './status-inputs.ts';

/**
 * Whether a pool's run is only that of one URL that says little about the pool. A URL does speak for its pool if it has
 * more than 5 % of the pool's requests, as a GraphQL endpoint has, or if it takes writes, or is dynamic and has
 * worked, as a checkout has. So does a URL that is served stale, because the cache may then hide an outage.
 * `routes`: the ids of the pool's routes.
 */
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
  if (context === undefined || worst === undefined || 2 * worst.failed <= run.failed) return false;
  // A share would not do: after hours of a broken feed, an outage would take as long to show.
  if (others.reduce((sum, { failed }) => sum + failed, 0) >= FAILURES_MIN) return false;
  if (worst.speaksForPool || worst.isStale) return false;
  const use = context.urls.find(({ route, name }) => route === worst.subject && name === nameOf(worst));
  const ofPool = context.routes.reduce(
    (sum, one) => sum + (routes.includes(one.route) ? one.requests : 0),
    0,
  );
  return use !== undefined && use.requests < ERROR_RATIO_MAX * ofPool;
}
