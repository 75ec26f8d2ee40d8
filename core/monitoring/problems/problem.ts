// The record of one problem. Events and checks open and close it (problem-log.ts), and the status, the event log and
// alerts read it. Times are epoch ms.
import type { ConfigChange } from '../../control-plane/api/status.ts';
import { definitionOf, resolvingTypesOf } from '../../events/event.ts';

export interface Named {
  /** The kind of problem: an event type. */
  readonly type: string;
  readonly subject: string;
  /** Starts in lower case. */
  readonly what: string;
}

/** What an event or a check has seen of a problem. */
export interface Finding extends Named {
  readonly since: number;
  /** When it was last known to exist. */
  readonly lastAt: number;
  /** Until when it has lasted as far as alerts are concerned, if that is not `lastAt`. 0 if it may be chance. */
  readonly lastingAt?: number | undefined;
  /** Requests that have failed since `since`, if they are known. */
  readonly failed?: number | undefined;
  /** The mean time between its first failures. */
  readonly gapMs?: number;
  /** The pools whose requests fail. */
  readonly pools?: readonly string[] | undefined;
  /** The event that explains most of the failures. Its type and subject name the alert. */
  readonly cause?: Named | undefined;
  /** What the operator has to decide, for the alert. Starts in lower case. */
  readonly advice?: string | undefined;
}

export interface ProblemRecord extends Finding {
  /** How often an event has reported it, or else how often it has begun. */
  readonly times: number;
  /** When it is closed unless it recurs. Null until an event or a check shows its end. */
  readonly overAt: number | null;
  /** Why it has ended without a recovery, such as "is disabled". */
  readonly dismissal?: string | undefined;
  /** How often it has come back before it was closed, and when it last began. */
  readonly returns: number;
  readonly turnSince: number;
  /** It began shortly after an earlier record of it was closed. */
  readonly isRelapse?: boolean;
  /** How long it must stay away to be closed. */
  readonly quietMs: number;
  /** The part of `failed` that came before the latest finding's start. */
  readonly failedBefore?: number;
  readonly change?: ConfigChange | undefined;
  /** The alert that it leads, for the receivers that list no event types, and when that last named a new problem. */
  readonly announced?: Named | undefined;
  readonly sentAt?: number;
  /** It has joined an alert, and waits until then to be named in an update. */
  readonly heldUntil?: number | undefined;
  readonly closedAt?: number;
  /** Its alert stays open for other problems, after an update has reported its end. */
  readonly isEndSent?: boolean;
  /** Another problem's alert that it belongs to. */
  readonly joined?: Pick<Named, 'type' | 'subject'> | undefined;
  /** That alert has ended, so it gets another if it lasts until then. */
  readonly dueAgainAt?: number;
  /** Receivers to which an edge has delivered its beginning. */
  readonly deliveredTo?: readonly string[];
}

/** The labels of a problem in the metrics. */
export interface OpenProblem {
  readonly type: string;
  readonly subject: string;
  readonly severity: 'warning' | 'error';
  /** Empty unless the problem is that of one pool. */
  readonly pool: string;
}

/** A problem that only an event's repetition shows has ended when the event stays away for this long. */
export const REPEAT_MS = 60_000;

export const isSame = (a: Pick<Named, 'type' | 'subject'>, b: Pick<Named, 'type' | 'subject'>): boolean =>
  a.type === b.type && a.subject === b.subject;

export const onlyRepeats = (type: string): boolean =>
  definitionOf(type).check === undefined && resolvingTypesOf(type).length === 0;

/** No event reports such a problem. Its event is recorded when a check has found it. */
export const isFoundByCheck = (type: string): boolean =>
  definitionOf(type).check !== undefined && resolvingTypesOf(type).length === 0;

export const isOfRequests = (type: string): boolean =>
  ['high-error-ratio', 'pool-failing', 'url-down', 'url-failing'].includes(type);

export const isActive = ({ type, overAt, lastAt }: ProblemRecord, nowMs: number): boolean =>
  overAt === null || (onlyRepeats(type) && nowMs - lastAt < REPEAT_MS);

/** A problem that another release opened may have a type that is unknown here, and must still be resolved. */
export const severityOf = (type: string) => (definitionOf(type).severity === 'error' ? 'error' : 'warning');
