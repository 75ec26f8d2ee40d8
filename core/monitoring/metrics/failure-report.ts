// Reads from the summaries of recent traffic what the status checks need besides the runs of failures.
import { isSafe } from '../../http/methods.ts';
import { isOfPool } from '../problems/failing-pools.ts';
import { nameOf, urlRuns } from '../problems/failing-urls.ts';
import {
  type FailureContext,
  isForUrlOf,
  type MissingPage,
  needsContext,
  type UrlShare,
} from '../problems/failure-context.ts';
import { COUNTED_MIN, type FailureRun, type UrlRole } from '../problems/failure-runs.ts';
import type { FrequentName } from './heavy-hitters.ts';
import type { RecentTraffic } from './traffic-reports.ts';
import type { TrafficSummary } from './traffic-summary.ts';

const FRONT_PAGE = /^\w+:\/\/[^/]+\/$/;

/**
 * Sets `role` on the new runs of URLs, as early as possible: a rare checkout fails for the fifth time when its last
 * success has long left the summary. O(new runs × URLs).
 */
export function withUrlRoles(
  runs: readonly FailureRun[],
  lastHour: () => TrafficSummary,
): readonly FailureRun[] {
  // The stray errors of a busy site are not worth reading the last hour.
  const failuresMin = needsContext(runs) ? 1 : COUNTED_MIN;
  const isNew = ({ scope, role, failed }: FailureRun) =>
    scope === 'url' && role === undefined && failed >= failuresMin;
  if (!runs.some(isNew)) return runs;
  const summary = lastHour();
  return runs.map((run) => (isNew(run) ? { ...run, role: roleOf(run, summary) } : run));
}

function roleOf(run: FailureRun, { failures, urls }: TrafficSummary): UrlRole {
  const { workedAs = [] } =
    urls.find((one) => one.route === run.subject && (one.endpoint ?? one.url) === nameOf(run)) ?? {};
  const own = failures.filter((one) => isForUrlOf(run, one));
  // Bots post to pages that take no writes, and some applications answer that with 500.
  if (2 * own.filter(({ method }) => !isSafe(method)).length > own.length)
    return workedAs.includes('write') ? 'essential' : 'ordinary';
  if (FRONT_PAGE.test(nameOf(run)) || workedAs.includes('private-page')) return 'essential';
  return workedAs.includes('page') ? 'ordinary' : 'minor';
}

export interface TrafficSources {
  /** Covers at least these minutes, or else all that are kept. */
  readonly recent: (minutes: number) => RecentTraffic;
  /** Exact counts from that time on; null if they do not go back so far. */
  readonly exactSince: (atMs: number) => readonly RouteCount[] | null;
  /** The most requested URLs of the cache. */
  readonly cached: () => { readonly since: number | null; readonly urls: readonly FrequentName[] };
}

interface RouteCount {
  readonly route: string;
  readonly count: number;
}

const MINUTE_MS = 60_000;

/** O(runs × series). */
export function failureContextOf(
  runs: readonly FailureRun[],
  sources: TrafficSources,
  nowMs: number,
): FailureContext {
  const ofPools = runs.filter(isOfPool);
  return {
    failures: sources
      .recent(Number.POSITIVE_INFINITY)
      .summary.failures.flatMap(({ at, route, pool, url, error }) =>
        error ? { at, route, pool, url, ...error } : [],
      ),
    shares: urlRuns(runs)
      .filter(({ failed }) => ofPools.some((pool) => 2 * failed > pool.failed))
      .map((run) => shareOf(run, sources, nowMs)),
  };
}

function shareOf(run: FailureRun, { recent, exactSince, cached }: TrafficSources, nowMs: number): UrlShare {
  const { subject: route, since, failed, isStale } = run;
  /** Scales a count that began at another time to the run's time. */
  const scaled = (count: number, from: number | null) =>
    (count * (nowMs - since)) / Math.max(1, nowMs - (from ?? since));
  const estimate = (): RouteCount[] => {
    const { since: from, summary } = recent((nowMs - since) / MINUTE_MS);
    return summary.routes.map((one) => ({ route: one.route, count: scaled(one.requests, from) }));
  };
  const routes = new Map<string, number>();
  for (const one of exactSince(since) ?? estimate())
    routes.set(one.route, (routes.get(one.route) ?? 0) + one.count);
  // One failed revalidation stands for all the requests that get the stale response meanwhile.
  const top = isStale ? cached() : { since, urls: [] };
  const { requests = 0 } = top.urls.find(({ name }) => name === nameOf(run)) ?? {};
  return {
    route,
    name: nameOf(run),
    requests: Math.max(failed, scaled(requests, top.since)),
    routes: [...routes],
  };
}

/** O(URLs). */
export const missingPagesIn = ({ urls }: TrafficSummary): MissingPage[] =>
  urls.flatMap(({ endpoint, servedBy, missingAt }) =>
    // One id of an endpoint may exist, and another not.
    endpoint === undefined && servedBy && missingAt ? { servedBy, missingAt } : [],
  );
