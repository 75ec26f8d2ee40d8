// The status check for traffic: summarizes the requests of the last minute, and reports if too many of them failed or
// matched no route, or if one pool, route or URL keeps failing.

import type { Status } from '../../control-plane/api/status.ts';
import { messageOf } from '../../events/event.ts';
import { plain } from '../../support/text/plain-text.ts';
import { failedShare } from '../../support/text/sentences.ts';
import { TOGETHER_MS } from '../problems/alert-rules.ts';
import { isOfPool } from '../problems/failing-pools.ts';
import { keepFailing, nameOf, urlRuns } from '../problems/failing-urls.ts';
import {
  COUNTED_MIN,
  type Counts,
  ERROR_RATIO_MAX,
  type FailureRun,
  isEstablished,
  isGrowing,
  isOngoing,
  isUnrecovered,
  runOf,
} from '../problems/failure-runs.ts';
import { changeBefore } from '../problems/problem-log.ts';
import type { Commands } from './commands.ts';
import {
  configuredRuns,
  poolProblems,
  recordOf,
  reportedPools,
  requestsOf,
  routedPools,
  urlProblems,
} from './failing-parts.ts';
import { FIGURES_S, perSecond } from './figures-window.ts';
import { mainCauseOf } from './main-cause.ts';
import type { Problem, StatsSeen, StatusInputs } from './status-inputs.ts';

const WINDOW_S = 60;
const PURGE_ADVICE = 'Purge these URLs, and give errors no TTL, or a short one';

/** A figure is null if there was no request to calculate it from. */
type TrafficSummary = NonNullable<Status['traffic']>;

export interface TrafficReport {
  readonly problems: Problem[];
  /** Null if Telemetry does not reply. */
  readonly traffic: TrafficSummary | null;
  readonly sinceFailures?: Status['sinceFailures'];
}

/** Adds the visitors that a full server has refused, whom no edge has seen. They are known while the incident lasts. */
function withRefused<Sum extends Counts>(sum: Sum, { incidents }: StatusInputs, from: number): Sum {
  let refused = 0;
  for (const { event, since, count } of incidents) {
    if (event.type !== 'connections-refused' || event.at < from) continue;
    refused += since >= from ? count : (count * (event.at - from)) / (event.at - since);
  }
  return { ...sum, requests: sum.requests + refused, failed: sum.failed + refused };
}

export function fiveMinutesOf(stats: StatsSeen, inputs: StatusInputs): TrafficSummary {
  const { nowMs } = inputs;
  const sum = withRefused(
    sumOf(stats, Math.floor(nowMs / 1_000) - FIGURES_S),
    inputs,
    nowMs - 1_000 * FIGURES_S,
  );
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
  const { stats, pools, nowMs } = inputs;
  if (stats.type === 'silent') return { problems: [], traffic: null };
  const runs = configuredRuns(inputs);
  const sum = sumOf(stats.value, Math.floor(nowMs / 1_000) - WINDOW_S);
  const { requests, unrouted } = sum;
  const all = withRefused(sum, inputs, nowMs - 1_000 * WINDOW_S);
  const traffic = summaryOf(stats.value, all, all.requests / WINDOW_S);
  // If there is no route at all, check-config.ts reports that.
  const hasRoutes = pools.type === 'silent' || pools.value.config.routes.length > 0;
  const problems = hasRoutes ? withoutRoute({ requests, failed: unrouted }, inputs, commands) : [];
  const outage = outageOf(sum, runOf(runs, 'site'), nowMs);
  const failing = keepFailing(runs, nowMs);
  const ofSite = outage && highErrorRatio(outage, inputs, commands);
  const ofParts = [
    ...poolProblems(runs, outage, inputs, commands),
    ...urlProblems(failing, outage, outage && mainUrlOf(outage, runs), inputs, commands),
  ];
  if (outage && ofSite)
    return {
      problems: [ofSite, ...ofParts, ...problems],
      traffic,
      sinceFailures: figuresOf(outage, outage.since, inputs),
    };
  const since = failing[0]?.since ?? 0;
  const isWithinFigures = nowMs - since < FIGURES_S * 1_000;
  const sinceFailures = isWithinFigures
    ? figuresOf(sumOf(stats.value, Math.floor(since / 1_000)), since, inputs)
    : undefined;
  return { problems: [...ofParts, ...problems], traffic, sinceFailures };
}

function figuresOf(counts: Counts, since: number, inputs: StatusInputs) {
  const all = withRefused(counts, inputs, since);
  return { since, errorRatio: all.failed / (requestsOf(all) || 1) };
}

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
  if (run && run.failed >= COUNTED_MIN && isOngoing(run, nowMs))
    return isOverLimit || isEstablished(run) ? run : null;
  const after = { requests: 0, failed: 0 };
  return isOverLimit ? { scope: 'site', subject: '', requests, failed, since, lastAt, after } : null;
}

const isNewIn = (outage: FailureRun, { since }: FailureRun): boolean => since > outage.since - TOGETHER_MS;

/** A URL that began to fail before the outage has more failures than it has contributed, so it counts only if no other fails. */
function mainUrlOf(outage: FailureRun, runs: readonly FailureRun[]): FailureRun | null {
  const during = urlRuns(runs.filter(({ lastAt, isStale }) => lastAt >= outage.since && !isStale));
  const worst = during.find((run) => isNewIn(outage, run) || during.length === 1);
  return worst && 2 * worst.failed > outage.failed ? worst : null;
}

function highErrorRatio(outage: FailureRun, inputs: StatusInputs, commands: Commands): Problem {
  const { incidents, recorded, nowMs } = inputs;
  const runs = (recorded?.runs ?? []).filter(({ lastAt }) => lastAt >= outage.since);
  const worst = mainUrlOf(outage, runs);
  const cause = mainCauseOf(outage, worst, inputs);
  // Shed requests have no event of their own, and that of the incident names the shard.
  const shed = cause?.event ? undefined : incidents.find(({ event }) => event.type === 'load-shed')?.event;
  const ownCause = shed ? messageOf(shed) : cause && plain(cause.detail);
  // Failed requests are kept for an hour. After that, only the run of a pool shows where they failed.
  const isOfBackends =
    recorded === undefined ||
    runs.some(isOfPool) ||
    recorded.context?.failures.some(({ code }) => code === 'origin-error');
  const share = worst && isNewIn(outage, worst) && worst.failed >= outage.failed ? 'all' : 'most';
  const where = worst ? `, ${share} for ${plain(nameOf(worst))}` : '';
  const routed = routedPools(inputs);
  const failing = reportedPools(runs, inputs).map(({ name }) => name);
  return {
    kind: 'high-error-ratio',
    severity: 'error',
    impact: 'failures',
    subject: 'traffic',
    since: outage.since,
    failedRequests: outage.failed,
    what: `${failedShare(outage.failed, requestsOf(outage))}${where}: ${ownCause ?? (isOfBackends ? 'the backends returned 5xx responses' : 'their cause is no longer recorded')}`,
    todo: ownCause
      ? `${cause?.source === 'cache' ? PURGE_ADVICE : 'Fix the cause in the message'}. List the failed requests: ${commands.get('traffic')}`
      : `Check the logs of your servers. Find the failing URLs and backends: ${commands.get('traffic')}`,
    event: (cause?.event ?? shed)?.id ?? null,
    record: {
      ...recordOf(outage, inputs),
      pools: cause?.source === 'route' ? [] : routed.length > 1 ? failing : routed,
      // Pools must not share an alert, so each of several is alerted for its own part of this sum.
      ...(((routed.length > 1 && failing.length > 0) || !isGrowing(outage, nowMs)) && { lastingAt: 0 }),
    },
  };
}

/**
 * Unwanted requests for invented URLs are normal, so this is only reported if more than half of all requests match no
 * route.
 */
function withoutRoute(minute: Counts, { recorded, nowMs }: StatusInputs, commands: Commands): Problem[] {
  const run = runOf(recorded?.runs ?? [], 'unrouted');
  // A scanner may be the only client of an idle site, so only a configuration change makes this worth an alert.
  const followsChange =
    run && recorded && isGrowing(run, nowMs) && changeBefore(recorded, run.since) !== undefined;
  const isOutage = followsChange && isEstablished(run) && isUnrecovered(run);
  const { requests, failed } = isOutage ? run : minute;
  if (failed < COUNTED_MIN || 2 * failed <= requests) return [];
  // A later change may have mended it.
  const isMended = isOutage && recorded.changes.some(({ at }) => at >= run.lastAt);
  const isAll = isOutage || failed >= requests;
  const which = isAll ? 'any request' : `${failed} of ${requests} requests`;
  const problem: Problem = {
    ...(isAll && { kind: 'requests-unrouted' }),
    ...(isOutage && {
      failedRequests: failed,
      record: { lastAt: run.lastAt, lastingAt: isMended ? 0 : run.lastAt },
    }),
    severity: isAll ? 'error' : 'warning',
    subject: 'config',
    since: isOutage ? run.since : null,
    what: `No route matched ${which}${isOutage ? '' : ' in the last minute'}: ${isAll ? 'all' : 'they'} got 404`,
    todo:
      'Compare `match` of your routes with the host and path that clients ' +
      'request. To see which route a URL matches: ' +
      commands.post(['explain'], { url: commands.example }),
    event: null,
  };
  return [problem];
}

function sumOf({ seconds }: StatsSeen, from: number) {
  const sum = {
    requests: 0,
    failed: 0,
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
    for (const [status, count] of Object.entries(statuses)) if (/^5/.test(status)) sum.failed += count;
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
