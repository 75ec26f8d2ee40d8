// Timers of an active primary. Each is armed once and checks for due work when it fires, instead of being moved with
// every message. If no work is left, it is not armed again, and the group is silent.

import { sendHeartbeatIfDue } from './primary/confirm-round.ts';
import { failOverdue, nextActionAt, pumpAll } from './primary/peers.ts';
import { quiesceIfIdle } from './primary/quiescence.ts';
import { dropOldReads } from './reads/reads.ts';
import type { TimerName } from './state/messages.ts';
import type { PrimaryState } from './state/primary-state.ts';
import { type Step, setTimer } from './state/step.ts';
import { heldUntil, refuseHeld } from './transactions/held.ts';

export function handleTimer(step: Step, name: TimerName): void {
  const { primary, failureDetector, timers } = step.state;
  timers.delete(name);
  if (name === 'watch') failureDetector.dueAt = null;
  if (primary === null) return;
  // Also done while quiesced, when the timer has no other effect: a late reply may have armed it.
  if (name === 'batch') primary.batchArmed = false;
  if (name === 'follow') primary.followArmed = false;
  if (step.state.isQuiesced) return;
  switch (name) {
    case 'batch':
      break;
    case 'resend':
      primary.resendAt = null;
      for (const peer of primary.peers) failOverdue(step.state, peer, step.nowMs);
      dropOldReads(step, primary);
      refuseHeld(step, primary);
      pumpAll(step, primary);
      break;
    case 'follow':
      announceLastCommit(step, primary);
      break;
    case 'heartbeat':
      primary.heartbeatArmed = false;
      // Check again whether a backup that served a snapshot has resumed applying.
      for (const peer of primary.peers) peer.isRead = false;
      pumpAll(step, primary);
      if (!quiesceIfIdle(step, primary)) sendHeartbeatIfDue(step, primary);
      break;
    case 'watch':
    case 'discard':
      break;
    default:
      name satisfies never;
  }
}

/** Once no op has committed for a moment, notifies the backups, so that they apply the last ones. */
function announceLastCommit(step: Step, primary: PrimaryState): void {
  const { state, nowMs } = step;
  const pauseMs = primary.followPauseMs;
  const remainingMs = primary.lastCommitAt + pauseMs - nowMs;
  if (remainingMs > 0 && remainingMs <= pauseMs && pauseMs !== Infinity) {
    primary.followArmed = true;
    setTimer(step, 'follow', remainingMs);
    return;
  }
  primary.followPauseMs = Infinity;
  primary.announced = state.head.commit;
  pumpAll(step, primary);
}

/** Keeps the resend timer armed while a backup owes a reply or must be tried again, or a request waits. */
export function armResend(step: Step, primary: PrimaryState): void {
  const { state, nowMs } = step;
  let due = heldUntil(primary);
  for (const peer of primary.peers) {
    due = Math.min(due, nextActionAt(state, primary, peer) ?? Number.POSITIVE_INFINITY);
  }
  const waiting = primary.waitingReads[0];
  if (waiting !== undefined) due = Math.min(due, waiting.since + state.limits.readWaitMs);
  // An object with a pending timer is billed for its duration.
  if (due === Infinity && primary.resendAt !== null) {
    primary.resendAt = null;
    setTimer(step, 'resend', null);
  }
  if (due >= (primary.resendAt ?? Infinity)) return;
  primary.resendAt = due;
  setTimer(step, 'resend', Math.max(0, due - nowMs));
}
