// Predicates on a replica's state: whether it may serve or lead, and whether it still trusts its primary. They decide
// when a view change (failover) is due, and have no side effects.

import { incarnationOf, isAdmitted } from './incarnations.ts';
import type { PrimaryState } from './primary-state.ts';
import { quorumOf } from './quorum.ts';
import type { ReplicaState } from './replica-state.ts';

/**
 * Whether this is a primary that has committed its log's end at boot, or the op that began its view. Only then does it
 * log commands, grant leases or confirm reads.
 */
export function isNormal(state: ReplicaState): boolean {
  return state.primary !== null && state.head.commit >= state.primary.recoverTo;
}

/**
 * Whether so many replicas wait for readmission, as far as this one knows, that the others are no majority. Also true
 * for a frozen replica. O(replicas).
 */
export function isMajorityLost(state: ReplicaState): boolean {
  if (state.maintenance.isFrozen) return true;
  const { memberCount: replicaCount } = state.identity;
  let lost = isAdmitted(state) ? 0 : 1;
  for (const [replica, incarnation] of state.loss.readmissionRequests) {
    if (incarnation > incarnationOf(state.head, replica)) lost += 1;
  }
  return replicaCount - lost < quorumOf(replicaCount);
}

/** Whether this replica could be the primary of a view. */
export function canLead(state: ReplicaState): boolean {
  return !state.isInstalling && isAdmitted(state);
}

/** Whether no majority has replied to this primary for too long. It may still be able to send, but not to receive. */
export function hasLostQuorum(state: ReplicaState, primary: PrimaryState, nowMs: number): boolean {
  if (quorumOf(state.identity.memberCount) === 1 || primary.quiescingSince !== null) return false;
  return nowMs - primary.quorumSeenAt >= state.limits.suspectAfterMs;
}

/**
 * Whether this replica has gone too long without evidence that the view's primary works, and so wants a view change.
 */
export function hasPrimaryTimedOut(state: ReplicaState, nowMs: number): boolean {
  const { failureDetector, limits, primary, joining } = state;
  if (primary !== null) return hasLostQuorum(state, primary, nowMs);
  const cannotLead = state.election !== null && !canLead(state);
  if (joining !== null) {
    return cannotLead || failureDetector.isRefuted || nowMs - joining.since >= limits.viewStartMs;
  }
  if (failureDetector.isRefuted || nowMs - failureDetector.evidenceAt >= limits.suspectAfterMs) return true;
  return failureDetector.suspectedAt !== null && nowMs - failureDetector.suspectedAt >= limits.suspectAfterMs;
}

/** Whether this replica suspects the primary enough not to redirect callers to it. */
export function isPrimarySuspected(state: ReplicaState, nowMs: number): boolean {
  const { failureDetector, limits } = state;
  return (
    failureDetector.suspectedAt !== null ||
    failureDetector.isRefuted ||
    nowMs - failureDetector.evidenceAt >= limits.probeAfterMs
  );
}

/** A read that arrives now must wait for the next round to start. */
export function nextRound(primary: PrimaryState): number {
  return primary.lastRound + 1;
}

export function isRoundDue(state: ReplicaState, primary: PrimaryState): boolean {
  const newest = primary.waitingReads.at(-1);
  if (newest === undefined || newest.round <= primary.lastRound || !isNormal(state)) return false;
  return !primary.rounds.some((round) => round.isNormal);
}
