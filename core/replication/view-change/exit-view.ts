// The first phase of a view change, which is this system's failover: agreeing to leave the view. Every replica whose
// primary has timed out announces that, and none moves before a majority has. The next view is the lowest higher one
// whose primary is reachable and could lead, so no time is lost on a replica that is down. Source: TigerBeetle's
// internals page vsr.md ("exit view"). In Liskov & Cowling 2012 §4.2, a single replica's timer starts the move.

import { isAdmitted } from '../state/incarnations.ts';
import type { MessageBody } from '../state/messages.ts';
import { primaryOf, quorumOf } from '../state/quorum.ts';
import { canLead, hasPrimaryTimedOut } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';
import { promiseView } from './view-change.ts';

type ExitView = Extract<MessageBody, { type: 'exitView' }>;

/** Announces, repeatedly while it is true, that this replica's primary has timed out. */
export function exitView(step: Step): void {
  const { state, nowMs } = step;
  const { failureDetector, limits, identity } = state;
  failureDetector.timedOutSince ??= nowMs;
  failureDetector.exits.set(identity.memberId, { view: state.view, at: nowMs });
  if (failureDetector.exitSentAt === null || nowMs - failureDetector.exitSentAt >= limits.exitEveryMs) {
    failureDetector.exitSentAt = nowMs;
    for (let replica = 0; replica < identity.memberCount; replica++) {
      if (replica !== identity.memberId) send(step, replica, { type: 'exitView', isFit: canLead(state) });
    }
  }
  changeViewIfQuorum(step);
}

/**
 * The message counts for leaving the sender's view, which this replica is in by now. It also shows that the sender is
 * up.
 */
export function handleExitView(step: Step, from: number, { isFit: senderCanLead }: ExitView): void {
  const { state, nowMs } = step;
  const { failureDetector } = state;
  failureDetector.exits.set(from, { view: state.view, at: nowMs });
  failureDetector.reachable.set(from, { canLead: senderCanLead, at: nowMs });
  // The primary itself wants to leave, so no replica has to find that out. If its view has not started yet and it can
  // lead, it may still start the view.
  const isOfPrimary = from === primaryOf(state.view, state.identity.memberCount);
  if (isOfPrimary && (state.joining === null || !senderCanLead)) failureDetector.isRefuted = true;
  send(step, from, { type: 'exitViewOk', isFit: canLead(state) });
  if (!isAdmitted(state)) return;
  changeViewIfQuorum(step);
}

export function handleExitViewOk(step: Step, from: number, senderCanLead: boolean): void {
  step.state.failureDetector.reachable.set(from, { canLead: senderCanLead, at: step.nowMs });
  changeViewIfQuorum(step);
}

function changeViewIfQuorum(step: Step): void {
  const { state, nowMs } = step;
  const { identity } = state;
  if (countExits(state, nowMs) < quorumOf(identity.memberCount)) return;
  for (let view = state.view + 1; view <= state.view + identity.memberCount; view++) {
    if (isEligiblePrimary(state, primaryOf(view, identity.memberCount), nowMs)) {
      promiseView(step, view);
      return;
    }
  }
}

/** How many replicas want to leave this view, or a later one, now. */
function countExits(state: ReplicaState, nowMs: number): number {
  let count = 0;
  for (const [replica, { view, at }] of state.failureDetector.exits) {
    const isOwn = replica === state.identity.memberId;
    const counts = view >= state.view && nowMs - at <= state.limits.exitTtlMs;
    if (counts && (!isOwn || hasPrimaryTimedOut(state, nowMs))) count += 1;
  }
  return count;
}

function isEligiblePrimary(state: ReplicaState, replica: number, nowMs: number): boolean {
  if (replica === state.identity.memberId) return canLead(state);
  const contact = state.failureDetector.reachable.get(replica);
  return contact?.canLead === true && nowMs - contact.at <= state.limits.exitTtlMs;
}
