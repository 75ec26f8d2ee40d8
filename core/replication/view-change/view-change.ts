// Failover of a shard's replica group: the view change (leader election) that replaces its primary. It takes a durable
// promise, a majority of promises at the new primary, the best log among them, and a log entry that begins the view.
// The better log is the one whose last entry has the higher view, then the longer one (Ongaro & Ousterhout 2014
// §5.4.1). The primary fetches it, as in TigerBeetle; in Liskov & Cowling 2012 §4.2 every replica sends its log.

import { advanceCommit, startView } from '../primary/commit.ts';
import { resumeMaintenance } from '../primary/maintenance.ts';
import { pumpAll } from '../primary/peers.ts';
import { resetInstallForNextView } from '../recovery/install.ts';
import { groupTime, initPrimaryTime } from '../state/group-time.ts';
import { isAdmitted, newestIncarnation } from '../state/incarnations.ts';
import { newFailureDetector } from '../state/initial-state.ts';
import type { MessageBody } from '../state/messages.ts';
import { readNextExpiry } from '../state/overlay.ts';
import { primaryState } from '../state/primary-state.ts';
import { primaryOf, quorumOf } from '../state/quorum.ts';
import { canLead } from '../state/replica-predicates.ts';
import type { Election, ReplicaState } from '../state/replica-state.ts';
import { reply, type Step, send, sendVote } from '../state/step.ts';
import { isNewer, type Viewstamp } from '../state/viewstamp.ts';
import { isPulling, pullDueAt, pullFrom, resendPull } from './pull-log.ts';

type JoinView = Extract<MessageBody, { type: 'joinView' }>;

/** From here on nothing from a lower view is accepted. This is written before anything is sent in the new view. */
export function promiseView(step: Step, view: number): void {
  const { state } = step;
  resetInstallForNextView(state, primaryOf(state.view, state.identity.memberCount));
  state.view = view;
  state.clock.receivedAt = null;
  state.snapshot = null;
  step.writes.push({ type: 'view', view });
  depose(step);
  beginJoining(step);
}

/** Also called at the boot of a replica that had promised a view and does not know whether it started. */
export function beginJoining(step: Step): void {
  const { state, nowMs } = step;
  const { memberId: replicaId, memberCount: replicaCount } = state.identity;
  const { exits, reachable, dueAt } = state.failureDetector;
  Object.assign(state.failureDetector, newFailureDetector(nowMs), { exits, reachable, dueAt });
  exits.delete(replicaId);
  state.isQuiesced = false;
  state.hasWoken = true;
  state.joining = { since: nowMs, sentAt: null, isAcknowledged: false };
  const isMine = primaryOf(state.view, replicaCount) === replicaId;
  state.election = isMine ? { joins: new Map(), pull: null } : null;
}

/** A message from the view's primary shows that the view has started. */
export function markViewStarted(step: Step): void {
  step.state.joining = null;
  step.state.failureDetector.evidenceAt = step.nowMs;
}

/**
 * Advances a promised view: sends the promise to the new primary or, as the new primary, collects a majority of
 * promises.
 */
export function driveViewChange(step: Step): void {
  const { state, nowMs } = step;
  const { joining, election, identity, limits, view } = state;
  // A replica that waits for readmission promises too, but notifies no other replica, since that would be a vote.
  if (joining === null || !isAdmitted(state)) return;
  if (election !== null) {
    advanceElection(step, election);
    return;
  }
  const isDue = joining.sentAt === null || nowMs - joining.sentAt >= limits.changeResendMs;
  if (joining.isAcknowledged || !isDue) return;
  joining.sentAt = nowMs;
  const time = state.clock.isKnown ? { t: groupTime(state, nowMs) } : {};
  sendVote(step, primaryOf(view, identity.memberCount), { type: 'joinView', last: state.log.last, ...time });
}

export function handleJoinView(step: Step, from: number, incarnation: number, { last, t }: JoinView): void {
  const { nowMs, state } = step;
  state.election?.joins.set(from, { last, incarnation, aheadMs: t === undefined ? null : t - nowMs });
  send(step, from, { type: 'joinViewOk' });
}

/** Drops the sender's promise if it came from an older incarnation, because the log that it joined with is gone. */
export function dropOlderJoin(state: ReplicaState, from: number, incarnation: number): void {
  const join = state.election?.joins.get(from);
  if (join !== undefined && join.incarnation < incarnation) state.election?.joins.delete(from);
}

export function handleJoinViewOk(step: Step): void {
  if (step.state.joining !== null) step.state.joining.isAcknowledged = true;
}

/**
 * Once a majority has promised this view, this replica included, nothing that all of them lack can have been committed
 * in a lower view. So the best of their logs holds everything committed. O(replicas).
 */
function advanceElection(step: Step, election: Election): void {
  const { state } = step;
  const quorum = quorumOf(state.identity.memberCount);
  // A readmission in the log voids the promises of the older incarnation.
  const joins = [...election.joins].filter(
    ([from, { incarnation }]) => incarnation >= newestIncarnation(state, from),
  );
  if (step.switchedOver || !canLead(state) || joins.length + 1 < quorum) return;
  const best = bestJoin(state, joins);
  if (best === null) {
    // Count again by the log that was adopted: a new incarnation counts only if this log has readmitted it.
    const counted = joins.filter(([from, { incarnation }]) => incarnation === newestIncarnation(state, from));
    if (counted.length + 1 >= quorum) beginView(step, election);
    return;
  }
  if (isPulling(election, best)) resendPull(step, election.pull);
  else pullFrom(step, election, best);
}

/** Returns the replica with the best log, or null if none of the majority is better than this replica's own. */
function bestJoin(
  state: ReplicaState,
  joins: readonly (readonly [number, { readonly last: Viewstamp }])[],
): { from: number; last: Viewstamp } | null {
  let best: { from: number; last: Viewstamp } | null = null;
  for (const [from, { last }] of joins) {
    if (isNewer(last, best?.last ?? state.log.last)) best = { from, last };
  }
  return best;
}

/** This replica's own vote is the durable append of the op that begins the view. */
function beginView(step: Step, { joins }: Election): void {
  const { state, nowMs, store } = step;
  const { memberId: replicaId, memberCount: replicaCount } = state.identity;
  const peerOffsetsMs = [...joins.values()].flatMap(({ aheadMs }) => aheadMs ?? []);
  initPrimaryTime(step, peerOffsetsMs);
  state.joining = null;
  state.election = null;
  // The first prepare to each backup has the op that begins the view.
  const primary = primaryState(replicaId, replicaCount, state.log.last.op);
  primary.quorumSeenAt = nowMs;
  primary.activeAt = nowMs;
  state.primary = primary;
  state.nextExpiryAt = readNextExpiry(state.overlay, store, 0);
  resumeMaintenance(step, primary);
  startView(step, primary);
  advanceCommit(step, primary);
  pumpAll(step, primary);
}

export function changeDueAt(state: ReplicaState): number {
  const { joining, election, limits } = state;
  if (joining === null) return Number.POSITIVE_INFINITY;
  if (election !== null) return pullDueAt(state, election);
  if (joining.isAcknowledged) return Number.POSITIVE_INFINITY;
  return (joining.sentAt ?? joining.since) + limits.changeResendMs;
}

/**
 * Steps down as primary, and replies to the waiting callers when its view ends. Queued commands were never logged and
 * are handed back. Logged ones may still commit in a later view, so their callers learn that the result is unknown.
 * Does nothing if this replica was not the primary. O(callers).
 */
export function depose(step: Step): void {
  const { state } = step;
  const { primary, identity, view } = state;
  state.primary = null;
  if (primary === null) return;
  const redirect = { view, primary: primaryOf(view, identity.memberCount) };
  for (const { clients } of primary.queue) {
    for (const id of clients) reply(step, id, { type: 'not-primary', ...redirect });
  }
  for (const { id } of primary.waitingReads) reply(step, id, { type: 'not-primary', ...redirect });
  for (const id of [
    ...primary.held.flatMap(({ pending }) => pending.clients),
    ...primary.heldReads.map(({ id }) => id),
  ]) {
    reply(step, id, { type: 'not-primary', ...redirect });
  }
  for (const pending of primary.pendingByOp.values()) {
    for (const { clients } of pending)
      for (const id of clients) reply(step, id, { type: 'deposed', ...redirect });
  }
}
