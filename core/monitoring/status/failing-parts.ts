// The problems of the pools, routes and URLs whose requests fail. Each is recorded, whatever else fails.
import { messageOf, type StoredEvent } from '../../events/event.ts';
import { plain } from '../../support/text/plain-text.ts';
import { failedShare } from '../../support/text/sentences.ts';
import { TOGETHER_MS } from '../problems/alert-rules.ts';
import {
  type FailingPool,
  failingPools,
  isOfPool,
  poolsInUse,
  poolsOfRoute,
} from '../problems/failing-pools.ts';
import { FAILING_SHOWN, nameOf, subjectOf, UNRECOVERED_MS } from '../problems/failing-urls.ts';
import {
  type Counts,
  FAILURES_MIN,
  type FailureRun,
  isBeyondChance,
  isEstablished,
  isGrowing,
  lastedUntil,
} from '../problems/failure-runs.ts';
import { type Finding, isOfRequests, isSame } from '../problems/problem.ts';
import type { Commands } from './commands.ts';
import { largestGroup, ownCauseIn } from './main-cause.ts';
import type { Problem, StatusInputs } from './status-inputs.ts';
import { isOfMinorUrl, isUrlDown } from './url-severity.ts';

/** A body may break off after its request was counted. */
export const requestsOf = ({ requests, failed }: Counts): number => Math.max(requests, failed);

const routesOf = ({ pools }: StatusInputs) => (pools.type === 'known' ? pools.value.config.routes : []);

export const routedPools = (inputs: StatusInputs): string[] => [
  ...new Set(routesOf(inputs).flatMap(poolsOfRoute)),
];

export const routeIdsOf = (pool: string, inputs: StatusInputs): string[] =>
  routesOf(inputs).flatMap((route) => (poolsOfRoute(route).includes(pool) ? route.id : []));

/** No request will show the recovery of a route that was removed, or of a pool that is out of use. */
export function configuredRuns({ recorded, pools, nowMs }: StatusInputs): readonly FailureRun[] {
  const runs = recorded?.runs ?? [];
  if (pools.type === 'silent') return runs;
  const { config } = pools.value;
  const routes = new Set(['', ...config.routes.map(({ id }) => id)]);
  const inUse = poolsInUse(config);
  return runs.filter((run) =>
    isOfPool(run)
      ? inUse.includes(run.subject) || (Object.hasOwn(config.pools, run.subject) && isGrowing(run, nowMs))
      : !['url', 'route', 'pages'].includes(run.scope) || routes.has(run.subject),
  );
}

/** The failing pools, without those in which only a minor URL fails. */
export function reportedPools(runs: readonly FailureRun[], inputs: StatusInputs): FailingPool[] {
  const { recorded, nowMs } = inputs;
  return failingPools(runs, nowMs).flatMap((pool) => {
    const { name } = pool;
    // The record stays open as long as its run lasts, so the status must show it.
    const isOpen = recorded?.open.some((one) => one.subject === name && isOfRequests(one.type));
    if (recorded === undefined || isOpen) return pool;
    const [some, most] = [pool.some, pool.most].map((run) =>
      run && !isOfMinorUrl(run, routeIdsOf(name, inputs), recorded, nowMs) ? run : undefined,
    );
    return some || most ? { name, some, most } : [];
  });
}

/** `outage`: that of the whole site. The status shows one problem of each pool, unless it only repeats the site's. */
export function poolProblems(
  runs: readonly FailureRun[],
  outage: FailureRun | null,
  inputs: StatusInputs,
  commands: Commands,
): Problem[] {
  const isOneOfSeveral = routedPools(inputs).length > 1;
  const repeatsSite = outage !== null && !isOneOfSeveral;
  // While hits are served, a crawler's few errors may be all that reaches the origin.
  const isReported = ({ since, lastAt, failed }: FailureRun) =>
    lastAt > since && (outage !== null || failed >= FAILURES_MIN);
  return reportedPools(runs, inputs).flatMap(({ name, some, most }) => {
    const routes = routeIdsOf(name, inputs);
    const isOpen = inputs.recorded?.open.some((one) =>
      isSame(one, { type: 'high-error-ratio', subject: name }),
    );
    // The only pool needs this record only if the cache keeps its errors out of the site's.
    const isDiluted = outage === null && some !== undefined && isEstablished(some);
    const reported = [most, (isOpen || isOneOfSeveral || isDiluted) && some].flatMap((run) =>
      run && isReported(run) ? run : [],
    );
    return reported.map((run): Problem => {
      const isStale = runs.some(
        (one) => one.isStale && routes.includes(one.subject) && one.lastAt >= run.lastAt - TOGETHER_MS,
      );
      const isNews = !repeatsSite || isStale || run.since > outage.since + TOGETHER_MS;
      const claim = `Pool ${plain(name)} ${run === most ? 'is failing' : 'has errors'}`;
      // Visitors need not have seen a fetch fail.
      const failed = run.scope === 'origin' ? run.failed : undefined;
      const own = run.scope === 'origin' ? ownCauseIn(run, inputs) : null;
      return {
        kind: run === most ? 'pool-failing' : 'high-error-ratio',
        severity: 'error',
        subject: name,
        since: run.since,
        ...(failed !== undefined && { impact: 'failures', failedRequests: failed }),
        what: `${claim}${isStale ? ', and visitors get stale pages' : ''}: ${failedShare(run.failed, requestsOf(run))}${own === null ? ' at the origin' : `: ${plain(own)}`}`,
        todo:
          own === null
            ? `Check the logs of its servers. Find the failing URLs and backends: ${commands.get('traffic')}`
            : `Fix the cause in the message. List the failed requests: ${commands.get('traffic')}`,
        event: null,
        isHidden: !isNews || run !== reported.find(isEstablished),
        record: { ...recordOf(run, inputs), pools: [name] },
      };
    });
  });
}

/** `outage`: that of the whole site. `named`: the URL that its problem names. */
export function urlProblems(
  failing: readonly FailureRun[],
  outage: FailureRun | null,
  named: FailureRun | null,
  inputs: StatusInputs,
  commands: Commands,
): Problem[] {
  const shown = failing.filter((run) => run !== named).slice(0, FAILING_SHOWN);
  const broken = failingPools(configuredRuns(inputs), inputs.nowMs).map(({ name }) => name);
  const reported = reportedPools(configuredRuns(inputs), inputs).map(({ name }) => name);
  return failing.flatMap((run) => {
    const { subject, url, endpoint, failed, since, isStale, spared, sparedReads } = run;
    const where = `${url === undefined ? 'on route' : 'for'} ${plain(nameOf(run))}`;
    const rest = `${spared ? ', apart from one URL that works' : ''}${sparedReads ? ', apart from reads that work' : ''}${isStale ? ': visitors get stale pages' : ''}`;
    const whatWith = (example: string) =>
      `${failed} of ${requestsOf(run)} requests ${where}${example} failed${rest}`;
    const pools = routesOf(inputs).flatMap((route) => (route.id === subject ? poolsOfRoute(route) : []));
    // The URLs of a split route go with the alert of the pool that fails.
    const failingOwn = pools.filter((name) => broken.includes(name));
    const warning: Problem = {
      kind: 'url-failing',
      severity: 'warning',
      ...(!isStale && { failedRequests: failed }),
      ...(!isStale && inputs.nowMs - run.lastAt <= UNRECOVERED_MS && { impact: 'failures' }),
      subject: 'traffic',
      since,
      what: whatWith(endpoint && url ? `, such as ${plain(url)},` : ''),
      todo: isStale
        ? 'Check the logs of your servers'
        : `List the failed requests with their backends and causes: ${commands.get('traffic')}`,
      event: null,
      isHidden: !shown.includes(run),
      // Alerts leave the deployment, so they get no example, whose id may be a token.
      record: {
        ...recordOf(run, inputs),
        what: whatWith(''),
        pools: failingOwn.length > 0 ? failingOwn : pools,
      },
    };
    const isOpen = inputs.recorded?.open.some((one) =>
      isSame(one, { type: 'url-down', subject: subjectOf(run) }),
    );
    // In an outage, the error of the site or pool stands for all URLs, and some get no request after it.
    const isAlone =
      outage === null && !pools.some((name) => reported.includes(name)) && isGrowing(run, inputs.nowMs);
    if (!isOpen && !(isAlone && isUrlDown(run))) return warning;
    return [
      { ...warning, kind: 'url-down', severity: 'error', isHidden: false },
      { ...warning, isHidden: true },
    ];
  });
}

const requestsIn = ({ detail: { requestIds } }: StoredEvent): number =>
  Array.isArray(requestIds) ? requestIds.length : 1;

export function recordOf(run: FailureRun, inputs: StatusInputs): Partial<Finding> {
  const { events } = inputs;
  const routes = isOfPool(run)
    ? routesOf(inputs).flatMap(({ id, pool }) => (pool === run.subject ? id : []))
    : [run.subject];
  const own = (events.type === 'known' ? events.value : []).filter(
    ({ type, subject, at }) =>
      type === 'request-failed' && at >= run.since && (run.scope === 'site' || routes.includes(subject)),
  );
  const failed = own.reduce((sum, one) => sum + requestsIn(one), 0);
  const newestFirst = 2 * failed > run.failed ? own.toSorted((a, b) => b.at - a.at) : [];
  const [event] = largestGroup(
    newestFirst,
    ({ subject, detail }) => `${subject} ${detail.detail}`,
    requestsIn,
  );
  return {
    subject: subjectOf(run),
    lastAt: run.lastAt,
    lastingAt: isBeyondChance(run) ? lastedUntil(run) : 0,
    gapMs: (run.lastAt - run.since) / run.failed,
    cause: event && { type: event.type, subject: event.subject, what: messageOf(event) ?? '' },
  };
}
