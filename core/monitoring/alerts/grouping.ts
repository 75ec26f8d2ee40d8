// Groups problems into alerts for the receivers that list no event types. Every problem that has lasted is named in a
// message, and so is its end. An alert takes its type and subject, which are its key at the receiver, from its leader:
// the worst of the problems with which it began.

import { isFuture } from '../../support/time/clock-steps.ts';
import {
  dueAt,
  groupOf,
  LASTING_MS,
  lastingAt,
  leadersFirst,
  OUTAGE_RANK,
  rankOf,
  TOGETHER_MS,
  TRAIL_MS,
} from '../problems/alert-rules.ts';
import { FAILING_SHOWN } from '../problems/failing-urls.ts';
import { isActive, isFoundByCheck, isOfRequests, isSame, type ProblemRecord } from '../problems/problem.ts';

export interface Groups {
  readonly open: readonly ProblemRecord[];
  /** Closed problems whose end has yet to be sent, or whose alert is still open. */
  readonly closing: readonly ProblemRecord[];
}

export interface Message {
  readonly type: 'began' | 'update' | 'ended';
  readonly leader: ProblemRecord;
  readonly added: readonly ProblemRecord[];
  readonly resolved: readonly ProblemRecord[];
  /** Those that earlier messages have named. */
  readonly remaining: readonly ProblemRecord[];
}

export interface Step {
  readonly groups: Groups;
  readonly message: Message | null;
}

const UPDATE_GAP_MS = 20_000;
/** Failures that span less show no sign of lasting, and must not turn a warning into a page. */
const BURST_MS = 5_000;
/** In a long outage, one URL after another turns out to fail. This is Alertmanager's `group_interval`. */
const URL_GAP_MS = 300_000;

/** Opens an alert for the next problem that is due, or adds it to one. O(problems²). */
export function nextAnnouncement({ open, closing }: Groups, nowMs: number): Step | null {
  const first = leadersFirst(open).find((one) => (announceAt(one, nowMs) ?? Infinity) <= nowMs);
  if (first === undefined) return null;
  // Those that are about to be due would otherwise follow within seconds.
  const goesAlong = (one: ProblemRecord) =>
    isGrouped(one, first) &&
    isActive(one, nowMs) &&
    !isBurst(one) &&
    (dueAt(one) ?? Infinity) <= lastingAt(one, nowMs) + (isCurrent(one, nowMs) ? UPDATE_GAP_MS : 0);
  const fresh = first.joined ? [] : leadersFirst(open.filter((one) => one === first || goesAlong(one)));
  const [worst = first] = fresh;
  const known = first.joined
    ? [...open, ...closing].find((one) => membersOf(one, [first]).length > 0)
    : leaderFor(worst, [...closing, ...open], nowMs);
  const announced = known?.announced ?? nameOf(worst, { open, closing });
  const joined = { type: announced.type, subject: announced.subject };
  const heldUntil = known && !first.joined ? updateAt(known, first, open) : nowMs;
  if (heldUntil > nowMs)
    return { groups: { open: withChange(open, [first], { joined, heldUntil }), closing }, message: null };
  const leader = { ...(known ?? worst), announced, sentAt: nowMs };
  const members = membersOf(leader, open);
  const added = [...fresh, ...members.filter((one) => one.heldUntil !== undefined)];
  const led = withChange(open, [known ?? worst], leader);
  const remaining = members.filter((one) => !added.includes(one));
  return {
    groups: { open: withChange(led, added, { joined, heldUntil: undefined }), closing },
    message: { type: known ? 'update' : 'began', leader, added, resolved: [], remaining },
  };
}

/** The next message that reports ends, if one is due. O(problems²). */
export function nextResolution({ open, closing }: Groups, nowMs: number): Step | null {
  for (const leader of [...closing, ...open].filter(({ announced }) => announced)) {
    const [closed, remaining] = [membersOf(leader, closing), membersOf(leader, open)];
    const unsent = closed.filter(({ isEndSent }) => !isEndSent);
    const hasWaited = (one: ProblemRecord) => resolveAt(one, nowMs) <= nowMs;
    const others = closing.filter((one) => !closed.includes(one));
    // A problem that outlasts its leader gets an alert of its own. Until it is seen to, it keeps this one open, unless
    // it is only a warning beside an error, or one URL beside a backend or pool.
    const dueAgainAt = leader.lastAt + TOGETHER_MS;
    const mayLeave = (one: ProblemRecord) =>
      isActive(one, nowMs) && (lastingAt(one, nowMs) >= dueAgainAt || isMinorTo(leader, one));
    const isOver =
      closed.includes(leader) && (remaining.length === 0 || (hasWaited(leader) && remaining.every(mayLeave)));
    // A relapse needs the key, so it takes over the alert.
    const heir = closed.includes(leader) && open.find((one) => isSame(one, leader));
    if (heir)
      return {
        groups: {
          open: withChange(open, [heir], { announced: leader.announced }),
          closing: closing.filter((one) => one !== leader),
        },
        message: leader.isEndSent ? { type: 'update', leader, added: [heir], resolved: [], remaining } : null,
      };
    const rejoined = withRelapse({ open, closing }, unsent);
    if (rejoined) return { groups: rejoined, message: null };
    if (isOver) {
      const released = withChange(open, remaining, { joined: undefined, heldUntil: undefined, dueAgainAt });
      return {
        groups: { open: released, closing: others },
        message: { type: 'ended', leader, added: [], resolved: closed, remaining },
      };
    }
    if (unsent.some(hasWaited))
      return {
        groups: {
          open,
          closing: closed.includes(leader) ? [...others, { ...leader, isEndSent: true }] : others,
        },
        message: { type: 'update', leader, added: [], resolved: unsent, remaining },
      };
  }
  return null;
}

/** A problem that is back before its end was sent is no news, and takes its place in the alert again. */
function withRelapse({ open, closing }: Groups, unsent: readonly ProblemRecord[]): Groups | null {
  const ended = unsent.find((one) => open.some((other) => isSame(one, other)));
  if (ended === undefined) return null;
  const { joined, heldUntil } = ended;
  return {
    open: open.map((one) => (isSame(one, ended) ? { ...one, joined, heldUntil } : one)),
    closing: closing.filter((one) => one !== ended),
  };
}

/** When messages will be due without any further event or check. */
export const messageTimes = ({ open, closing }: Groups, nowMs: number): number[] => [
  ...open.flatMap((one) => announceAt(one, nowMs) ?? []),
  ...closing.flatMap((one) => (one.isEndSent && resolveAt(one, nowMs) <= nowMs ? [] : resolveAt(one, nowMs))),
];

/** The open alerts, for a receiver that has not heard of them. */
export const openAlerts = ({ open, closing }: Groups): Message[] =>
  [...closing, ...open]
    .filter(({ announced }) => announced)
    .map((leader) => ({
      type: 'began',
      leader,
      added: membersOf(leader, open),
      resolved: [],
      remaining: [],
    }));

/** An earlier release, which ran in between, may have closed a leader without knowing of its members. */
export function withoutOrphans({ open, closing }: Groups): Groups {
  const all = [...open, ...closing];
  const members = new Set(all.flatMap((one) => membersOf(one, all)));
  return {
    open: withChange(
      open,
      open.filter((one) => !members.has(one)),
      { joined: undefined, heldUntil: undefined },
    ),
    closing: closing.filter((one) => members.has(one)),
  };
}

const withChange = (
  all: readonly ProblemRecord[],
  chosen: readonly ProblemRecord[],
  change: Partial<ProblemRecord>,
) => all.map((one) => (chosen.includes(one) ? { ...one, ...change } : one));

/** The leader comes first. */
function membersOf({ announced: key }: ProblemRecord, problems: readonly ProblemRecord[]): ProblemRecord[] {
  if (key === undefined) return [];
  return [
    ...problems.filter(({ announced }) => announced && isSame(announced, key)),
    ...leadersFirst(problems.filter(({ joined }) => joined && isSame(joined, key))),
  ];
}

const isGrouped = (a: ProblemRecord, b: ProblemRecord): boolean =>
  groupOf(a) !== null && groupOf(a) === groupOf(b);

const isCurrent = (problem: ProblemRecord, nowMs: number): boolean =>
  nowMs - lastingAt(problem, nowMs) < 2 * LASTING_MS;

const isBurst = ({ type, turnSince, lastAt }: ProblemRecord): boolean =>
  isOfRequests(type) && lastAt - turnSince < BURST_MS;

const isMinorTo = (leader: ProblemRecord, problem: ProblemRecord): boolean =>
  (problem.type === 'url-failing' && leader.type !== 'url-failing') ||
  (rankOf(problem) === 0 && rankOf(leader) > 0);

const isUrlInOutage = ({ type }: ProblemRecord, leader: ProblemRecord): boolean =>
  type === 'url-failing' && rankOf(leader) === OUTAGE_RANK;

/**
 * An update pages nobody who has acknowledged the alert, so a worse or much later problem does not join it. One that
 * began with an outage joins its alert even if it is found only after the recovery.
 */
const leaderFor = (problem: ProblemRecord, all: readonly ProblemRecord[], nowMs: number) =>
  all.findLast(
    (one) =>
      one.announced &&
      (isActive(one, nowMs) || (rankOf(one) === OUTAGE_RANK && problem.turnSince <= one.lastAt)) &&
      isGrouped(one, problem) &&
      rankOf(one) >= rankOf(problem) &&
      (problem.turnSince - one.turnSince <= TOGETHER_MS ||
        (isActive(one, nowMs) && isUrlInOutage(problem, one))),
  );

/** Null unless the problem is known to last until it is due. */
function announceAt(problem: ProblemRecord, nowMs: number): number | null {
  const { type, overAt, heldUntil } = problem;
  if (heldUntil !== undefined) return isFuture(heldUntil - URL_GAP_MS, nowMs) ? nowMs : heldUntil;
  const due = dueAt(problem);
  if (due === null) return null;
  // An isolate's clock may be ahead of this one.
  if (due <= lastingAt(problem, nowMs)) return Math.min(due, nowMs);
  return overAt === null && !isFoundByCheck(type) ? due : null;
}

/** In an outage, a URL waits longer if it is rarely requested, or only one more of a pool that fails as a whole. */
function updateAt(leader: ProblemRecord, problem: ProblemRecord, open: readonly ProblemRecord[]): number {
  const { type, gapMs = 0 } = problem;
  const types = membersOf(leader, open).map((one) => one.type);
  const isOneOfMany =
    types.includes('pool-failing') && types.filter((one) => one === type).length >= FAILING_SHOWN;
  const canWait = isUrlInOutage(problem, leader) && (gapMs > LASTING_MS || isOneOfMany);
  return (leader.sentAt ?? 0) + (canWait ? URL_GAP_MS : UPDATE_GAP_MS);
}

/** An end waits for those of the alert's other problems. */
function resolveAt({ announced, lastAt, closedAt = lastAt }: ProblemRecord, nowMs: number): number {
  if (isFuture(closedAt, nowMs)) return nowMs;
  return announced ? Math.max(lastAt + TRAIL_MS, closedAt + UPDATE_GAP_MS) : closedAt + TRAIL_MS;
}

function nameOf(leader: ProblemRecord, { open, closing }: Groups) {
  const { cause } = leader;
  const isFree =
    cause && ![...open, ...closing].some(({ announced }) => announced && isSame(announced, cause));
  const { type, subject, what } = isFree ? cause : leader;
  return { type, subject, what };
}
