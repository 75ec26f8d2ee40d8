// Picks the URLs, endpoints and routes that keep failing. A checkout that always fails may be too small a share of the
// traffic for the site's error ratio to show it.
import { endpointOf } from '../../http/url/endpoint.ts';
import {
  FAILURES_MIN,
  type FailureRun,
  isBeyondChance,
  isOngoing,
  isUnrecovered,
  type RunScope,
  runOf,
} from './failure-runs.ts';
import type { ProblemRecord } from './problem.ts';

/** A burst of failures is reported for this long if no request has succeeded since. */
export const UNRECOVERED_MS = 300_000;
/** The status and the statistics name this many. */
export const FAILING_SHOWN = 3;

/** In the order of `runs`. A route is left out if one of its URLs accounts for most of its failures. */
export function keepFailing(runs: readonly FailureRun[], nowMs: number): FailureRun[] {
  const failing = runs.filter(
    (run) =>
      run.failed >= FAILURES_MIN &&
      (isOngoing(run, nowMs) || (isUnrecovered(run) && nowMs - run.lastAt <= UNRECOVERED_MS)),
  );
  const urls = urlRuns(failing);
  const isUnexplained = ({ subject, failed }: FailureRun) =>
    !urls.some((one) => one.subject === subject && 2 * one.failed > failed);
  const routes = failing.filter((run) => run.scope === 'route' && isBeyondChance(run));
  const pages = failing.filter(
    (run) => run.spared !== undefined && isUnrecovered(run) && !runOf(routes, 'route', run.subject),
  );
  const picked = [...urls, ...[...routes, ...pages].filter(isUnexplained)];
  return failing.filter((run) => picked.includes(run));
}

/** An endpoint that fails stands for its URLs. */
export function urlRuns(runs: readonly FailureRun[]): FailureRun[] {
  const all = runs.filter(({ scope }) => scope === 'url');
  const endpoints = new Set(all.map(({ subject, endpoint }) => `${subject} ${endpoint}`));
  return all.filter(
    ({ subject, url = '', endpoint }) => endpoint || !endpoints.has(`${subject} ${endpointOf(url)}`),
  );
}

export const nameOf = ({ endpoint, url, subject }: FailureRun): string => endpoint ?? url ?? subject;

/** The subject of a run's problem. A query can hold the secret of a route's condition. */
export const subjectOf = (run: FailureRun): string =>
  run.scope === 'site' ? 'traffic' : nameOf(run).replace(/\?.*/s, '');

const SCOPES: Readonly<Record<string, readonly RunScope[]>> = {
  'high-error-ratio': ['site', 'origin', 'fetches'],
  'pool-failing': ['most-fetches'],
  'url-down': ['url'],
  'url-failing': ['url', 'route', 'pages'],
};

/** Failing requests last as long as their run, even if the status has stopped showing them, so none counts twice. */
export const hasRun = ({ type, subject, lastAt }: ProblemRecord, runs: readonly FailureRun[]): boolean =>
  runs.some((run) => SCOPES[type]?.includes(run.scope) && subjectOf(run) === subject && run.since <= lastAt);
