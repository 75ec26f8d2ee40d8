// When a problem is worth an alert, and with which others it may share one. A kind that is not in the table below is
// alerted at once, and by itself.

import { definitionOf, type EventType } from '../../events/event.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { isFoundByCheck, onlyRepeats, type ProblemRecord, severityOf } from './problem.ts';

/** A burst of errors and a failover are over by then. */
export const LASTING_MS = 15_000;
/** So is the restart of a backend. An alert is still sent within 30 s. */
const RESTART_MS = 25_000;
/** Problems that begin this close together may share an alert. */
export const TOGETHER_MS = 60_000;
/** The problems of one outage are closed within this time of its end, which probes and checks notice late. */
export const TRAIL_MS = 90_000;
/** A problem that never lasts, like a crash loop, is alerted when it has come back this often. */
const RETURNS_MIN = 3;

interface Rule {
  /** What it concerns. Without this, it is alerted by itself. */
  readonly of?: 'backend' | 'pool' | 'traffic' | 'storage';
  /** How long it must last. */
  readonly waitMs: number;
}

/** Of equally severe problems, the first names the alert. */
const RULES: Readonly<Record<string, Rule>> = {
  'object-unresponsive': { of: 'storage', waitMs: LASTING_MS },
  'shard-unavailable': { of: 'storage', waitMs: LASTING_MS },
  'load-shed': { of: 'storage', waitMs: 0 },
  'member-failed': { of: 'storage', waitMs: 0 },
  'purge-stuck': { of: 'storage', waitMs: LASTING_MS },
  'restore-needed': { waitMs: LASTING_MS },
  'config-unusable': { of: 'pool', waitMs: LASTING_MS },
  'requests-unrouted': { of: 'traffic', waitMs: LASTING_MS },
  'high-error-ratio': { of: 'traffic', waitMs: LASTING_MS },
  'pool-down': { of: 'pool', waitMs: RESTART_MS },
  'pool-failing': { of: 'pool', waitMs: LASTING_MS },
  panic: { of: 'pool', waitMs: RESTART_MS },
  'pool-overloaded': { of: 'pool', waitMs: LASTING_MS },
  'url-down': { of: 'traffic', waitMs: LASTING_MS },
  'binding-missing': { of: 'backend', waitMs: 0 },
  'backend-unhealthy': { of: 'backend', waitMs: RESTART_MS },
  'backend-failing': { of: 'backend', waitMs: RESTART_MS },
  'backend-lacks-pages': { of: 'backend', waitMs: RESTART_MS },
  'pool-fell-back': { of: 'pool', waitMs: RESTART_MS },
  'backend-down': { of: 'backend', waitMs: RESTART_MS },
  'backend-down-from-some': { of: 'backend', waitMs: RESTART_MS },
  'url-failing': { of: 'traffic', waitMs: LASTING_MS },
  'directory-bypassed': { of: 'storage', waitMs: LASTING_MS },
  'cache-bypassed': { of: 'storage', waitMs: LASTING_MS },
  'invalidation-not-confirmed': { of: 'storage', waitMs: 0 },
  'rate-limit-unchecked': { of: 'storage', waitMs: LASTING_MS },
} satisfies Partial<Record<EventType, Rule>>;

const ORDER = Object.keys(RULES);

export const OUTAGE_RANK = 2;

export const isOfBackend = ({ type }: ProblemRecord): boolean => getOwn(RULES, type)?.of === 'backend';

/** 0 for a warning, and 1 for an error of one backend or URL, which need not harm other visitors. */
export function rankOf({ type, announced, cause }: ProblemRecord): number {
  if (severityOf(type) === 'warning')
    return Number(severityOf((announced ?? cause)?.type ?? type) === 'error');
  return getOwn(RULES, type)?.of === 'backend' || type === 'url-down' ? 1 : OUTAGE_RANK;
}

export const leadersFirst = (problems: readonly ProblemRecord[]): ProblemRecord[] =>
  problems.toSorted((a, b) => rankOf(b) - rankOf(a) || ORDER.indexOf(a.type) - ORDER.indexOf(b.type));

export function poolOf({ type, subject, pools = [] }: ProblemRecord): string | undefined {
  const { of } = getOwn(RULES, type) ?? {};
  if (of === 'traffic') return pools.length === 1 ? pools[0] : undefined;
  const isOfDeployment = ['config-unusable config', 'binding-missing bindings'].includes(
    `${type} ${subject}`,
  );
  return (of === 'pool' || of === 'backend') && !isOfDeployment ? subject.split('/')[0] : undefined;
}

/** Only problems of one group share an alert: those of a pool, of Roundel's storage, or of the rest of the site. */
export function groupOf(problem: ProblemRecord): string | null {
  const { of } = getOwn(RULES, problem.type) ?? {};
  if (of === undefined) return null;
  return of === 'storage' ? of : `pool ${poolOf(problem) ?? ''}`;
}

/** It cost no request, and was over before it was worth an alert, as in a deploy. */
export const isTrivial = ({ type, failed, announced, turnSince, lastAt }: ProblemRecord): boolean =>
  !failed && !announced && lastAt - turnSince < (getOwn(RULES, type)?.waitMs ?? 0);

/** When a problem will have lasted long enough for an alert. Null if it gets none as things stand. */
export function dueAt(problem: ProblemRecord): number | null {
  const { type, turnSince, returns, isRelapse = false, dueAgainAt, announced, joined } = problem;
  if (announced || joined || definitionOf(type).isOptIn) return null;
  const { waitMs = 0 } = getOwn(RULES, type) ?? {};
  if (dueAgainAt !== undefined) return Math.max(turnSince + waitMs, dueAgainAt);
  return turnSince + (returns + Number(isRelapse) >= RETURNS_MIN ? 0 : waitMs);
}

/** Until when a problem is known to have lasted. Only one that an event would end needs no confirmation. */
export function lastingAt(problem: ProblemRecord, nowMs: number): number {
  const { type, overAt, lastAt } = problem;
  if (overAt === null && !isFoundByCheck(type) && !onlyRepeats(type)) return Math.max(lastAt, nowMs);
  return problem.lastingAt ?? lastAt;
}
