// Turns the results of the status checks into what the problem log takes.

import type { Config } from '../../config/schema/schema.ts';
import type { Check } from '../../events/catalogue.ts';
import { definitionOf } from '../../events/event.ts';
import { isInRotation } from '../../http/origins/in-rotation.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { clause } from '../../support/text/sentences.ts';
import { isOfBackend, LASTING_MS, TOGETHER_MS } from '../problems/alert-rules.ts';
import { poolsInUse } from '../problems/failing-pools.ts';
import { hasRun } from '../problems/failing-urls.ts';
import { ATTEMPTS_INTERVAL_MS, type FailureRun, isGrowing, MOST, runOf } from '../problems/failure-runs.ts';
import { type Finding, isOfRequests, isSame, type ProblemRecord } from '../problems/problem.ts';
import { FIRST_VERSION, FLAPS_WITHIN_MS, type Observation } from '../problems/problem-log.ts';
import { runChecks } from './evaluate-status.ts';
import { configuredRuns } from './failing-parts.ts';
import type { Problem, Recorded, StatusInputs } from './status-inputs.ts';

type Inputs = StatusInputs & { readonly recorded: Recorded };

/** Reports and checks are never later than this. The status shows some problems for minutes after their last failure. */
const OVER_AFTER_MS = 45_000;

/** `checks`: those whose inputs were read, from `startedAt` on. */
export function observationOf(inputs: Inputs, checks: readonly Check[], startedAt: number): Observation {
  const { recorded, pools, purges, nowMs } = inputs;
  const findings = new Map<string, Finding>();
  const runs = configuredRuns(inputs);
  for (const problem of runChecks(inputs, '').problems) {
    const finding = findingOf(problem, inputs, startedAt);
    if (finding === null) continue;
    const known = recorded.open.find((one) => one.overAt === null && isSame(one, finding));
    // Failures that were forgotten during a long silence are closed first, so that they do not seem to have lasted.
    const counts = known
      ? !isOfRequests(known.type) || finding.since - known.lastAt <= FLAPS_WITHIN_MS
      : nowMs - finding.lastAt < OVER_AFTER_MS;
    const key = `${finding.type} ${finding.subject}`;
    if (!findings.has(key) && counts) findings.set(key, finding);
  }
  const rulesOut = (problem: ProblemRecord): boolean => {
    const { type } = problem;
    const { check } = definitionOf(type);
    if (check === undefined) return pools.type === 'known' && isUnmonitored(problem, pools.value.config);
    if (!checks.includes(check)) return false;
    if (isOfRequests(type)) return !hasRun(problem, runs);
    if (type === 'purge-stuck') return purges.type === 'known';
    return pools.type === 'known' && !isUntried(problem, pools.value.config, inputs);
  };
  const dismissalOf = (problem: ProblemRecord) =>
    pools.type === 'known' ? whyOutOfRotation(problem, pools.value.config) : undefined;
  const found = [...findings.values()];
  const continued = recorded.open
    .filter((one) => one.overAt === null && !found.some((other) => isSame(one, other)) && !rulesOut(one))
    .flatMap((one) => failureAfterEjection(one, recorded) ?? []);
  return { type: 'check', at: startedAt, findings: [...found, ...continued], rulesOut, dismissalOf };
}

/** On a quiet site, a backend that is back from an ejection fails for a long time before it is ejected again. */
function failureAfterEjection(problem: ProblemRecord, recorded: Recorded): Finding | null {
  const { type, subject, what, turnSince, lastAt, lastingAt = lastAt } = problem;
  const failedAt = failingAttemptsOf(subject, recorded)?.lastAt ?? 0;
  if (type !== 'backend-down' || failedAt <= lastingAt) return null;
  return { type, subject, what, since: turnSince, lastAt: Math.max(lastAt, failedAt), lastingAt: failedAt };
}

function findingOf(problem: Problem, inputs: Inputs, at: number): Finding | null {
  const { kind: type = '', subject, what, record } = problem;
  if (definitionOf(type).check === undefined || isExpected(problem, inputs)) return null;
  const known = inputs.recorded.open.find(
    (one) => one.overAt === null && isSame(one, { type, subject, ...record }),
  );
  // Only failures are dated exactly. The other starts move, as with each new ejection.
  const since = Math.min(
    (problem.failedRequests === undefined && !isOfRequests(type) && known?.turnSince) ||
      (problem.since ?? at),
    at,
  );
  const failed = problem.failedRequests ?? costOf(problem, since, inputs);
  const finding = { type, subject, what: clause(what), since, lastAt: at, failed, ...record };
  // Its event has opened no problem, so it was out of rotation until the last change. It gets the time of a restart.
  if (type === 'backend-unhealthy' && !known)
    finding.since = Math.max(since, Math.min(inputs.recorded.changes.at(-1)?.at ?? 0, at));
  if (type === 'backend-down' || type === 'backend-failing') {
    // An ejection outlasts a deploy, and ends while a backend still fails. So it has failed until its last failed
    // attempt, or its latest ejection: a dead backend gets too few attempts for a run.
    const run = failingAttemptsOf(subject, inputs.recorded);
    // The run may have begun with the errors of a broken URL, while the backend served all others.
    const mostSince = runOf(inputs.recorded.runs, 'most-attempts', subject)?.since ?? 0;
    finding.since = Math.min(since, Math.max(run?.since ?? since, mostSince) + ATTEMPTS_INTERVAL_MS / 2);
    finding.lastingAt ??= Math.max(run?.lastAt ?? 0, problem.since ?? 0);
  }
  // A query can hold the secret of a route's condition, and alerts leave the deployment.
  const shown = problem.subject === 'traffic' ? finding.what.replace(/\?\S*?(?=:? |$)/g, '') : finding.what;
  const isOfSite = type === 'high-error-ratio' && subject === 'traffic';
  return {
    ...finding,
    what: isOfSite && known ? withFirstCause(shown, known.what) : shown,
    lastAt: Math.max(since, Math.min(finding.lastAt, at)),
  };
}

/** The share of failures, the URL that has most of them, and the cause. */
const SITE_PROBLEM = /^(.*?)(, (?:all|most) for (\S+))?(: .*)$/s;

/** The status names the latest cause, but the record keeps the first. A later URL must not stand beside that. */
function withFirstCause(latest: string, recorded: string): string {
  const [, share, where = '', url, cause] = SITE_PROBLEM.exec(latest) ?? [];
  const [, , , firstUrl, firstCause] = SITE_PROBLEM.exec(recorded) ?? [];
  if (share === undefined || firstCause === undefined || cause === firstCause) return latest;
  return `${share}${url === firstUrl ? where : ''}${firstCause}`;
}

/** A deployment that is new, or only stores keys, has no routes. Scanners match none. */
function isExpected({ kind, subject, record }: Problem, { pools, version, recorded }: Inputs): boolean {
  if (kind === 'requests-unrouted') return record === undefined;
  if (kind !== 'config-unusable' || subject !== 'config' || pools.type === 'silent') return false;
  if (Object.keys(pools.value.config.pools).length > 0) return false;
  const isNew = version.type === 'known' && version.value.version <= FIRST_VERSION;
  return isNew || runOf(recorded.runs, 'unrouted') === undefined;
}

/** The requests that clients saw fail at the problem's pool or backend. They begin before a health check notices. */
function costOf({ kind = '', subject }: Problem, since: number, { recorded }: Inputs): number | undefined {
  if (!/^(backend|pool)-(?!slow)/.test(kind)) return undefined;
  const run = runOf(recorded.runs, kind === 'backend-lacks-pages' ? 'not-found' : 'origin', subject);
  if (run === undefined || run.lastAt < since - LASTING_MS) return 0;
  // Failures that began much earlier have another cause, and cannot be told apart.
  return run.since < since - TOGETHER_MS ? undefined : run.failed;
}

/** Of a pool, or of `POOL/BACKEND`. */
function failingAttemptsOf(subject: string, { runs }: Recorded): FailureRun | undefined {
  const run = runOf(runs, subject.includes('/') ? 'attempts' : 'most-fetches', subject);
  return run && run.failed > MOST * run.requests ? run : undefined;
}

/** Ejections end, and passive health checks forget failures after some minutes, even if no request has succeeded since. */
function isUntried(problem: ProblemRecord, config: Config, { recorded, nowMs }: Inputs): boolean {
  const { type, subject } = problem;
  const [name = '', id] = subject.split('/');
  const pool = poolsInUse(config).includes(name) ? getOwn(config.pools, name) : undefined;
  const isInUse = pool?.backends.some((one) => isInRotation(one) && (id ?? one.id) === one.id) ?? false;
  const run = failingAttemptsOf(subject, recorded);
  if (!isInUse || run?.after.requests !== 0) return false;
  if (type === 'backend-failing') return true;
  if (!pool?.health) return type === 'backend-down' || type === 'pool-down';
  // Probes may pass while pages fail, so they decide only once the backend has had time to fail again.
  return type === 'backend-down' && isGrowing({ lastAt: Math.max(problem.lastAt, run.lastAt) }, nowMs);
}

/** No event will report the recovery of a backend that was removed, or has lost its health check. */
function isUnmonitored({ type, subject }: ProblemRecord, { pools }: Config): boolean {
  if (type !== 'backend-down-from-some' && type !== 'circuit-opened') return false;
  const [name = '', backend] = subject.split('/');
  const pool = getOwn(pools, name);
  return !pool?.backends.some(({ id }) => id === backend) || (type !== 'circuit-opened' && !pool.health);
}

/** The operator has taken the problem's backend out of its pool, whether or not it works. */
function whyOutOfRotation(problem: ProblemRecord, { pools }: Config): string | undefined {
  const [name = '', id] = problem.subject.split('/');
  if (!isOfBackend(problem) || id === undefined) return undefined;
  const backend = getOwn(pools, name)?.backends.find((one) => one.id === id);
  if (backend === undefined) return 'was removed';
  if (isInRotation(backend)) return undefined;
  return backend.state === 'active' ? 'has weight 0' : `is ${backend.state}`;
}
