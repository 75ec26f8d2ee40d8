// Readmission after storage loss. A replica that lost its storage has lost its promises and votes, so it must not count
// as the old one. It gets a new incarnation, a higher number from the Directory (the singleton object that registers
// replicas). It copies the state without a vote, and counts again once it has applied the log's `readmit` of that
// incarnation, which a majority of the others has committed. docs/internals/replication.md explains why that is safe.

import { quiesceAlone, recordActivity } from '../primary/quiescence.ts';
import { propose } from '../state/command-queue.ts';
import { newestIncarnation } from '../state/incarnations.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { isMajorityLost, isNormal } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';

/**
 * Called at the end of every step while the replica waits for readmission. It sends its request to all the others, and
 * quiesces if that leads to nothing.
 */
export function driveReadmission(step: Step): void {
  const { state, nowMs } = step;
  const { identity, limits, failureDetector } = state;
  state.loss.ownRequest ??= { since: nowMs, sentAt: null };
  const { ownRequest } = state.loss;
  const { since, sentAt } = ownRequest;
  if (nowMs - Math.max(since, failureDetector.evidenceAt) >= limits.quiesceAloneAfterMs) {
    state.loss.ownRequest = null;
    quiesceAlone(step);
    return;
  }
  if (sentAt !== null && nowMs - sentAt < limits.heartbeatMs) return;
  ownRequest.sentAt = nowMs;
  for (let replica = 0; replica < identity.memberCount; replica++) {
    if (replica !== identity.memberId) send(step, replica, { type: 'askReadmission' });
  }
}

export function readmissionDueAt({ loss, limits }: ReplicaState): number {
  return (loss.ownRequest?.sentAt ?? -Infinity) + limits.heartbeatMs;
}

/**
 * The primary logs the readmission once. Every replica that receives the request tracks how many have lost their
 * storage.
 */
export function handleReadmissionRequest(step: Step, from: number, incarnation: number): void {
  const { state } = step;
  state.loss.readmissionRequests.set(
    from,
    Math.max(incarnation, state.loss.readmissionRequests.get(from) ?? 0),
  );
  reportIfMajorityLost(step);
  const { primary } = state;
  if (primary === null || !isNormal(state) || isMajorityLost(state)) return;
  if (newestIncarnation(state, from) >= incarnation || isProposed(primary, from, incarnation)) return;
  propose(primary, { type: 'readmit', member: from, incarnation });
  recordActivity(step, primary);
}

function isProposed({ queue }: PrimaryState, replica: number, incarnation: number): boolean {
  return queue.some(
    ({ item: { command } }) =>
      command.type === 'readmit' && command.member === replica && command.incarnation === incarnation,
  );
}

/** Emits one event each time that the majority is lost. */
function reportIfMajorityLost(step: Step): void {
  const { state, outputs } = step;
  const { groupId, shard, memberId: replicaId } = state.identity;
  const isLost = isMajorityLost(state);
  if (isLost && !state.loss.isMajorityLossReported) {
    const detail = { shard, member: replicaId };
    outputs.push({ type: 'event', name: 'majority-lost', subject: groupId, detail });
  }
  state.loss.isMajorityLossReported = isLost;
}
