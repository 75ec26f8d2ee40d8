// The status check for traffic: summarizes the requests of the last minute, and reports if too many of them failed or
// matched no route, or if one URL or route keeps failing.

import type { Status } from '../api/status.ts';
import { detailOf, messageOf } from '../events/event.ts';
import { FAILING_SHOWN, keepFailing, nameOf, subjectOf, urlRuns } from '../problems/failing-urls.ts';
import {
  COUNTED_MIN,
  ERROR_RATIO_MAX,
  type FailureRun,
  isBeyondChance,
  isGrowing,
  isUnrecovered,
  runOf,
  type Tally,
} from '../problems/failure-runs.ts';
import { LASTING_MS, TOGETHER_MS } from '../problems/outages.ts';
import type { Finding } from '../problems/problem.ts';
import { changeBefore } from '../problems/problem-log.ts';
import { plain } from '../text/plain-text.ts';
import { failedShare } from '../text/sentences.ts';
import type { Commands } from './commands.ts';
import { FIGURES_S, perSecond } from './figures-window.ts';
import { newestEvent, type Problem, type StatsSeen, type StatusInputs } from './status-inputs.ts';

const WINDOW_S = 60;
/** A partial outage has shorter streaks of failures by chance. */
const WORSE_FROM = 10;

/** A figure is null if there was no request to calculate it from. */
type TrafficSummary = NonNullable<Status['traffic']>;

export interface TrafficReport {
  readonly problems: Problem[];
  /** Null if Telemetry does not reply. */
  readonly traffic: TrafficSummary | null;
  readonly sinceFailures?: Status['sinceFailures'];
}

export function fiveMinutesOf(stats: StatsSeen, nowMs: number): TrafficSummary {
  const sum = sumOf(stats, Math.floor(nowMs / 1_000) - FIGURES_S);
  return summaryOf(stats, sum, perSecond(sum.requests, nowMs, stats.since));
}

const summaryOf = (
  { durations: { all } }: StatsSeen,
  { requests, failed, lookups, hits }: ReturnType<typeof sumOf>,
  requestsPerSecond: number,
): TrafficSummary => ({
  requestsPerSecond,
  errorRatio: requests === 0 ? null : failed / requests,
  hitRatio: lookups === 0 ? null : hits / lookups,
  p50Ms: all.p50Ms,
  p99Ms: all.p99Ms,
});

export function checkTraffic(inputs: StatusInputs, commands: Commands): TrafficReport {
  const { stats, pools, recorded, nowMs } = inputs;
  if (stats.type === 'silent') return { problems: [], traffic: null };
  const runs = recorded?.runs ?? [];
  const sum = sumOf(stats.value, Math.floor(nowMs / 1_000) - WINDOW_S);
  const { requests, unrouted } = sum;
  const traffic = summaryOf(stats.value, sum, requests / WINDOW_S);
  // If there is no route at all, check-config.ts reports that.
  const hasRoutes = pools.type === 'silent' || pools.value.config.routes.length > 0;
  const problems = hasRoutes ? withoutRoute({ requests, failed: unrouted }, inputs, commands) : [];
  const outage = outageOf(sum, runOf(runs, 'site'), nowMs);
  if (outage !== null) {
    const stages = [outage, ...runs.filter((run) => worsens(run, outage, nowMs))];
    const shown = stages.find(({ scope }) => scope === 'total') ?? outage;
    const errors = stages.map((run) => ({
      ...highErrorRatio(run, 2 * sum.ofOrigins > sum.failed, inputs, commands),
      isHidden: run !== shown,
    }));
    return { problems: [...errors, ...problems], traffic, sinceFailures: figuresOf(shown, shown.since) };
  }
  const failing = keepFailing(runs, nowMs);
  const warnings = failing.map((run, index) => ({
    ...keepsFailing(run, inputs, commands),
    isHidden: index >= FAILING_SHOWN,
  }));
  const since = failing[0]?.since ?? 0;
  const isWithinFigures = nowMs - since < FIGURES_S * 1_000;
  const sinceFailures = isWithinFigures
    ? figuresOf(sumOf(stats.value, Math.floor(since / 1_000)), since)
    : undefined;
  return { problems: [...warnings, ...problems], traffic, sinceFailures };
}

/** A body may break off after its request was counted. */
const requestsOf = ({ requests, failed }: Tally): number => Math.max(requests, failed);

const figuresOf = (tally: Tally, since: number) => ({
  since,
  errorRatio: tally.failed / (requestsOf(tally) || 1),
});

const hasLasted = (run: FailureRun): boolean => run.lastAt - run.since >= LASTING_MS;

/**
 * The site fails if too many of the last minute's requests did. A run shows it sooner after healthy traffic, and on a
 * site with hardly a request a minute.
 */
function outageOf(
  minute: ReturnType<typeof sumOf>,
  run: FailureRun | undefined,
  nowMs: number,
): FailureRun | null {
  const { requests, failed, firstFailedAt: since, lastFailedAt: lastAt } = minute;
  const isOverLimit = failed >= COUNTED_MIN && failed > ERROR_RATIO_MAX * requests;
  if (run && run.failed >= COUNTED_MIN && isGrowing(run, nowMs))
    return isOverLimit || (hasLasted(run) && isBeyondChance(run)) ? run : null;
  const after = { requests: 0, failed: 0 };
  return isOverLimit ? { scope: 'site', subject: '', requests, failed, since, lastAt, after } : null;
}

const isOfPool = ({ scope, subject }: FailureRun): boolean => scope === 'origin' && !subject.includes('/');

/** An outage that later spreads to another pool, or to every request, is a new problem. */
const worsens = (run: FailureRun, outage: FailureRun, nowMs: number): boolean =>
  (run.scope === 'total' || isOfPool(run)) &&
  run.since > outage.since + TOGETHER_MS &&
  run.failed >= WORSE_FROM &&
  isGrowing(run, nowMs) &&
  hasLasted(run) &&
  isBeyondChance(run);

/** Backends are blamed only if a pool fails. A maintenance page, for example, has none. */
function causeWithoutPool(runs: readonly FailureRun[]): string | undefined {
  const route = runs.find(({ scope }) => scope === 'route');
  if (route === undefined || runs.some(isOfPool)) return undefined;
  return `route ${plain(route.subject)} returned 5xx responses without contacting a backend`;
}

function highErrorRatio(
  outage: FailureRun,
  isOfOrigins: boolean,
  inputs: StatusInputs,
  commands: Commands,
): Problem {
  const { events, incidents, recorded, nowMs } = inputs;
  const newest = newestEvent(events, ['request-failed'], ({ at }) => at >= nowMs - WINDOW_S * 1_000);
  // One timeout must not be named as the cause of many 500s. A missing secret is the edge's own 500.
  const failureEvent =
    isOfOrigins && newest && newest.detail.code !== 'secret-unavailable' ? undefined : newest;
  const shed = incidents.find(({ event }) => event.type === 'load-shed')?.event;
  const runs = (recorded?.runs ?? []).filter(({ lastAt }) => lastAt >= outage.since);
  const otherCause = shed ? messageOf(shed) : causeWithoutPool(runs);
  const ownCause = failureEvent ? plain(detailOf(failureEvent).detail) : otherCause;
  // A URL that began to fail before the outage has more failures than it has contributed, so it is named only if no other fails.
  const isNew = ({ since }: FailureRun) => since > outage.since - TOGETHER_MS;
  const worst = urlRuns(runs).find((run, _, all) => isNew(run) || all.length === 1);
  const share = worst && isNew(worst) && worst.failed >= outage.failed ? 'all' : 'most';
  const ofUrl = worst && 2 * worst.failed > outage.failed ? `, ${share} for ${plain(nameOf(worst))}` : '';
  const where = isOfPool(outage) ? `, in pool ${plain(outage.subject)}` : ofUrl;
  const record = recordOf(outage, inputs);
  return {
    kind: 'high-error-ratio',
    severity: 'error',
    impact: 'failures',
    subject: 'traffic',
    since: outage.since,
    failedRequests: outage.failed,
    what: `${failedShare(outage.failed, requestsOf(outage))}${where}: ${ownCause ?? 'the backends returned 5xx responses'}`,
    todo: ownCause
      ? `Fix the cause in the message. List the failed requests: ${commands.get('traffic')}`
      : `Check the logs of your servers. Find the failing URLs and backends: ${commands.get('traffic')}`,
    event: (failureEvent ?? shed)?.id ?? null,
    record: {
      ...record,
      subject: subjectOf(outage),
      pools: (isOfPool(outage) ? [outage] : runs.filter(isOfPool)).map(({ subject }) => subject),
      // Visitors stay away from a site that is down, so only a success shows its end.
      ...(isUnrecovered(outage) && { lastingAt: nowMs }),
    },
  };
}

function keepsFailing(run: FailureRun, inputs: StatusInputs, commands: Commands): Problem {
  const { subject: route, url, endpoint, failed, since } = run;
  const where = `${url === undefined ? 'on route' : 'for'} ${plain(nameOf(run))}`;
  const whatWith = (example: string) => `${failed} of ${requestsOf(run)} requests ${where}${example} failed`;
  const { pools } = inputs;
  const pool =
    pools.type === 'known' ? pools.value.config.routes.find(({ id }) => id === route)?.pool : undefined;
  return {
    kind: 'url-failing',
    severity: 'warning',
    impact: 'failures',
    subject: 'traffic',
    since,
    failedRequests: failed,
    what: whatWith(endpoint && url ? `, such as ${plain(url)},` : ''),
    todo: `List the failed requests with their backends and causes: ${commands.get('traffic')}`,
    event: null,
    // Alerts leave the deployment, so they get no example, whose id may be a token.
    record: {
      ...recordOf(run, inputs),
      subject: subjectOf(run),
      what: whatWith(''),
      pools: pool ? [pool] : [],
    },
  };
}

function recordOf(run: FailureRun, { events }: StatusInputs): Partial<Finding> {
  const own = (events.type === 'known' ? events.value : []).filter(
    ({ type, subject, at }) =>
      type === 'request-failed' && at >= run.since && (run.scope === 'site' || subject === run.subject),
  );
  const failed = own.reduce(
    (sum, { detail: { requestIds } }) => sum + (Array.isArray(requestIds) ? requestIds.length : 1),
    0,
  );
  const [event] = 2 * failed > run.failed ? own.toSorted((a, b) => b.at - a.at) : [];
  return {
    lastAt: run.lastAt,
    lastingAt: isBeyondChance(run) ? run.lastAt : 0,
    cause: event && { type: event.type, subject: event.subject, what: messageOf(event) ?? '' },
  };
}

/**
 * Unwanted requests for invented URLs are normal, so this is only reported if more than half of all requests match no
 * route.
 */
function withoutRoute(minute: Tally, { recorded, nowMs }: StatusInputs, commands: Commands): Problem[] {
  const run = runOf(recorded?.runs ?? [], 'unrouted');
  // A scanner may be the only client of an idle site, so only a configuration change makes this worth an alert.
  const followsChange =
    run && recorded && isGrowing(run, nowMs) && changeBefore(recorded, run.since) !== undefined;
  const isOutage = followsChange && hasLasted(run) && isUnrecovered(run);
  const { requests, failed } = isOutage ? run : minute;
  if (failed < COUNTED_MIN || 2 * failed <= requests) return [];
  const isAll = isOutage || failed >= requests;
  const which = isAll ? 'any request' : `${failed} of ${requests} requests`;
  const problem: Problem = {
    ...(isAll && { kind: 'requests-unrouted' }),
    ...(isOutage && { failedRequests: failed, record: { lastAt: run.lastAt } }),
    severity: isAll ? 'error' : 'warning',
    subject: 'config',
    since: isOutage ? run.since : null,
    what: `No route matched ${which}${isOutage ? '' : ' in the last minute'}: ${isAll ? 'all' : 'they'} got 404`,
    todo:
      'Compare `match` of your routes with the host and path that clients ' +
      'request. This shows the route of a URL, or null for none: ' +
      commands.post(['explain'], { url: commands.example }),
    event: null,
  };
  return [problem];
}

/** `ofOrigins`: failures with a status that the edge hardly ever generates itself. */
function sumOf({ seconds }: StatsSeen, from: number) {
  const sum = {
    requests: 0,
    failed: 0,
    ofOrigins: 0,
    firstFailedAt: Number.POSITIVE_INFINITY,
    lastFailedAt: 0,
    lookups: 0,
    hits: 0,
    unrouted: 0,
  };
  for (const { second, requests, statuses, cache, pools, truncated = 0 } of seconds) {
    if (second < from) continue;
    const failedBefore = sum.failed;
    sum.requests += requests;
    sum.failed += truncated;
    // A request without a pool or a cache hit matched no route, or was refused with another status.
    const pooled = Object.values(pools).reduce((all, count) => all + count, 0);
    sum.unrouted += Math.max(0, Math.min(statuses['404'] ?? 0, requests - pooled - (cache.hit ?? 0)));
    for (const [status, count] of Object.entries(statuses)) {
      if (/^5/.test(status)) sum.failed += count;
      if (/^5(?!0[2348])/.test(status)) sum.ofOrigins += count;
    }
    if (sum.failed > 0) sum.firstFailedAt = Math.min(sum.firstFailedAt, 1_000 * second);
    if (sum.failed > failedBefore) sum.lastFailedAt = Math.max(sum.lastFailedAt, 1_000 * second);
    for (const [outcome, count] of Object.entries(cache)) {
      if (outcome !== 'none') sum.lookups += count;
      if (outcome === 'hit') sum.hits += count;
    }
  }
  // The body of a request from before this minute may have broken off within it.
  return { ...sum, requests: Math.max(sum.requests, sum.failed) };
}
