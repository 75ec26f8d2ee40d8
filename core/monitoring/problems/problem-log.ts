// Opens and closes problems. `advance` is the only function that does, whatever has seen them.
import type { ConfigChange } from '../../control-plane/api/status.ts';
import {
  definitionOf,
  detailOf,
  type EventRecord,
  isProblemEvent,
  messageOf,
  resolvingTypesOf,
} from '../../events/event.ts';
import { isFuture } from '../../support/time/clock-steps.ts';
import {
  type Finding,
  isActive,
  isOfRequests,
  isSame,
  onlyRepeats,
  type ProblemRecord,
  REPEAT_MS,
} from './problem.ts';

export interface ProblemLog {
  readonly open: readonly ProblemRecord[];
  /** Those that were closed a short while ago, by which a flapping problem is recognized. */
  readonly closed: readonly Pick<ProblemRecord, 'type' | 'subject' | 'lastAt'>[];
  /** The oldest first. */
  readonly changes: readonly ConfigChange[];
}

export type Observation =
  | { readonly type: 'event'; readonly event: EventRecord }
  | {
      readonly type: 'check';
      /** When the check began to read its inputs. */
      readonly at: number;
      readonly findings: readonly Finding[];
      /** Whether the check would have found this problem if it still existed. */
      readonly rulesOut: (problem: ProblemRecord) => boolean;
      /** Why a problem that is ruled out does not matter any more, if an operator has seen to that. */
      readonly dismissalOf?: (problem: ProblemRecord) => string | undefined;
    }
  | {
      readonly type: 'time';
      readonly at: number;
      /** Whether a problem is known to remain although nothing reports it. */
      readonly persists: (problem: ProblemRecord) => boolean;
    };

export interface Advance {
  readonly log: ProblemLog;
  readonly began: readonly ProblemRecord[];
  readonly ended: readonly ProblemRecord[];
  /** The new problems for which there was no room. */
  readonly refused: readonly Finding[];
}

export const EMPTY_LOG: ProblemLog = { open: [], closed: [], changes: [] };

/** A problem that has not flapped is closed this long after its end. */
const QUIET_MS = 20_000;
/** A problem that comes back within this time flaps. */
export const FLAPS_WITHIN_MS = 900_000;
/** A configuration change counts as coming just before a problem for this long. */
const CHANGE_BEFORE_MS = 600_000;
/** Failures are dated to the start of their second. */
const SECOND_MS = 1_000;
/** Version 1 is empty, so this one is the site's start, and no change of it. */
export const FIRST_VERSION = 2;
const CHANGES_MAX = 20;
const OPEN_MAX = 200;

/** Returns the same log if an event does not concern it. O(open problems × findings). */
export function advance(log: ProblemLog, seen: Observation): Advance {
  if (seen.type === 'event') return withEvent(log, seen.event);
  if (seen.type === 'time') return withoutQuiet(log, seen.at, seen.persists);
  // An event that came during the check knows better.
  const newer = log.open.filter(({ lastAt }) => lastAt > seen.at);
  const findings = seen.findings.filter((finding) => !newer.some((one) => isSame(one, finding)));
  const hasEnded = (one: ProblemRecord) =>
    one.overAt === null &&
    !newer.includes(one) &&
    !findings.some((other) => isSame(one, other)) &&
    seen.rulesOut(one);
  // A problem that an event would end is not checked regularly, so it has lasted until this check.
  const endOf = ({ type, lastAt }: ProblemRecord) => (resolvingTypesOf(type).length > 0 ? seen.at : lastAt);
  const open = log.open.map((one) =>
    hasEnded(one) ? dismissed(endedAt(one, endOf(one)), seen.dismissalOf?.(one)) : one,
  );
  return withFindings({ ...log, open }, findings, false);
}

export const changeBefore = (
  { changes }: Pick<ProblemLog, 'changes'>,
  since: number,
): ConfigChange | undefined =>
  changes.findLast(
    ({ version, at }) => version > FIRST_VERSION && at < since + SECOND_MS && since - at <= CHANGE_BEFORE_MS,
  );

/**
 * Brings forward the times that a clock that was ahead has left. `since` stays, because it identifies a problem to
 * receivers. Returns the same log if there are none.
 */
export function adjustedToClock(log: ProblemLog, nowMs: number): ProblemLog {
  const isAhead = ({ lastAt, overAt, quietMs, dueAgainAt = 0 }: ProblemRecord) =>
    isFuture(Math.max(lastAt, dueAgainAt - REPEAT_MS, (overAt ?? 0) - Math.max(quietMs, REPEAT_MS)), nowMs);
  if (!log.open.some(isAhead)) return log;
  const adjusted = ({ lastingAt: _, dueAgainAt: __, ...one }: ProblemRecord): ProblemRecord => ({
    ...one,
    lastAt: Math.min(one.lastAt, nowMs),
    turnSince: Math.min(one.turnSince, nowMs),
    overAt: one.overAt === null ? null : nowMs + one.quietMs,
  });
  return { ...log, open: log.open.map((one) => (isAhead(one) ? adjusted(one) : one)) };
}

const unchanged = (log: ProblemLog): Advance => ({ log, began: [], ended: [], refused: [] });

const endedAt = (problem: ProblemRecord, at: number): ProblemRecord => ({
  ...problem,
  lastAt: Math.max(problem.lastAt, at),
  overAt: at + problem.quietMs,
});

/** The restarts of a drained backend are no crash loop, so its returns are not counted. */
const dismissed = (problem: ProblemRecord, dismissal: string | undefined): ProblemRecord =>
  dismissal === undefined ? problem : { ...problem, dismissal, returns: 0, isRelapse: false };

function withEvent(log: ProblemLog, event: EventRecord): Advance {
  const { type, at } = event;
  if (type === 'config-changed') {
    const { version, by } = detailOf(event);
    return unchanged({ ...log, changes: [...log.changes, { version, at, by }].slice(-CHANGES_MAX) });
  }
  const subject = subjectOf(event);
  // The end is not postponed by each event, or frequent backups would keep a problem open for ever.
  const isResolved = (one: ProblemRecord) =>
    one.overAt === null && one.subject === subject && resolvingTypesOf(one.type).includes(type);
  if (log.open.some(isResolved))
    return unchanged({ ...log, open: log.open.map((one) => (isResolved(one) ? endedAt(one, at) : one)) });
  const what = isProblemEvent(type) ? messageOf(event) : null;
  if (what === null) return unchanged(log);
  const failed = type === 'load-shed' ? detailOf(event).count : undefined;
  return withFindings(log, [{ type, subject, what, since: at, lastAt: at, failed }], true);
}

/** Shard events name their shards and replicas in several ways, but their details are uniform. */
function subjectOf(event: EventRecord): string {
  const { type, subject, detail } = event;
  const { incident } = definitionOf(type);
  if (incident?.requests) return incident.subject ?? subject;
  if (!/^(member|majority|shard)-/.test(type) || !Object.hasOwn(detail, 'shard')) return subject;
  const { shard, member: replica } = detailOf(event);
  return type.startsWith('member-') ? `shard-${shard}/${replica}` : `shard-${shard}`;
}

function withFindings(log: ProblemLog, findings: readonly Finding[], isEvent: boolean): Advance {
  const open = [...log.open];
  const refused: Finding[] = [];
  for (const finding of findings) {
    const index = open.findIndex((one) => isSame(one, finding));
    const known = open[index];
    if (known) open[index] = continued(known, finding, isEvent);
    else if (open.length < OPEN_MAX) open.push(opened(log, finding));
    else refused.push(finding);
  }
  return { log: { ...log, open }, began: open.slice(log.open.length), ended: [], refused };
}

/** A flapping problem must stay away for twice its pause, so that its next turns belong to the same record. */
const quietAfter = (pauseMs: number): number => Math.max(REPEAT_MS, 2 * Math.min(pauseMs, FLAPS_WITHIN_MS));

function opened(log: ProblemLog, finding: Finding): ProblemRecord {
  const { type, lastAt } = finding;
  const before = log.closed.findLast((one) => isSame(one, finding) && one.lastAt <= lastAt);
  const since = Math.max(finding.since, before?.lastAt ?? finding.since);
  const pauseMs = before ? since - before.lastAt : Number.POSITIVE_INFINITY;
  const usualMs = onlyRepeats(type) ? REPEAT_MS : QUIET_MS;
  const isRelapse = pauseMs <= FLAPS_WITHIN_MS;
  const quietMs = isRelapse ? quietAfter(pauseMs) : usualMs;
  const overAt = onlyRepeats(type) ? lastAt + quietMs : null;
  return {
    ...finding,
    since,
    times: 1,
    overAt,
    returns: 0,
    isRelapse,
    turnSince: since,
    quietMs,
    change: changeBefore(log, since),
  };
}

function continued(known: ProblemRecord, finding: Finding, isEvent: boolean): ProblemRecord {
  const isLater = finding.since > known.lastAt;
  const hasReturned = isLater && ((!isEvent && isOfRequests(known.type)) || !isActive(known, finding.since));
  const quietMs = hasReturned
    ? Math.max(known.quietMs, quietAfter(finding.since - known.lastAt))
    : known.quietMs;
  const lastAt = Math.max(known.lastAt, finding.lastAt);
  // An event counts its own requests, and a check all since the problem's start.
  const failedBefore = (isEvent || isLater ? known.failed : known.failedBefore) ?? 0;
  const failed =
    finding.failed === undefined ? known.failed : Math.max(known.failed ?? 0, failedBefore + finding.failed);
  // After the last failure, a check's view of it only fades.
  const isNews = !isEvent && (lastAt > known.lastAt || failed !== known.failed);
  return {
    ...known,
    ...(isNews && { what: finding.what, pools: finding.pools, cause: finding.cause, advice: finding.advice }),
    ...(hasReturned && { returns: known.returns + 1, turnSince: finding.since }),
    times: known.times + Number(isEvent || hasReturned),
    lastAt,
    lastingAt: finding.lastingAt,
    dismissal: undefined,
    overAt: onlyRepeats(known.type) ? lastAt + quietMs : null,
    quietMs,
    failed,
    failedBefore,
  };
}

function withoutQuiet(
  log: ProblemLog,
  nowMs: number,
  persists: (problem: ProblemRecord) => boolean,
): Advance {
  const isQuiet = ({ overAt }: ProblemRecord) => overAt !== null && overAt <= nowMs;
  const all = log.open.map((one) => (isQuiet(one) && persists(one) ? endedAt(one, nowMs) : one));
  const ended = all.filter(isQuiet);
  const closed = [...log.closed, ...ended.map(({ type, subject, lastAt }) => ({ type, subject, lastAt }))]
    .filter(({ lastAt }) => Math.abs(nowMs - lastAt) <= FLAPS_WITHIN_MS)
    .slice(-OPEN_MAX);
  return { log: { ...log, open: all.filter((one) => !isQuiet(one)), closed }, began: [], ended, refused: [] };
}
