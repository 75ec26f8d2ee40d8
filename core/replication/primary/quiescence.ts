// Quiescence: a group without requests stops its heartbeats, so that its objects can hibernate. The primary has every
// replica confirm that it has applied and persisted everything; then no replica holds a timer or sends anything, and
// only one with something to free holds an alarm. A request or an alarm wakes a replica: its failure detector restarts,
// and a woken backup probes the primary. If the others do not agree to quiesce (they are down, or this replica is
// partitioned), a replica quiesces alone after a while and rechecks by alarm, at growing intervals.

import type { MessageBody } from '../state/messages.ts';
import { readNextExpiry } from '../state/overlay.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { quorumOf } from '../state/quorum.ts';
import { isNormal } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send, setTimer } from '../state/step.ts';
import { scheduleOverdueCheck } from '../transactions/overdue.ts';
import { checkForLeftovers } from './leftovers.ts';
import { isCaughtUp, pumpAll, pumpPeer } from './peers.ts';

const RECHECK_MIN_MS = 60_000;
const RECHECK_MAX_MS = 3_600_000;

/** Wakes a quiesced replica and restarts its failure detector. Does nothing if the replica is awake. */
export function wake(step: Step, isByAlarm = false): void {
  const { state, nowMs } = step;
  const { primary, failureDetector } = state;
  if (!state.isQuiesced) return;
  state.isQuiesced = false;
  state.hasWoken = true;
  state.recheckAt = null;
  failureDetector.evidenceAt = nowMs;
  failureDetector.isRefuted = false;
  failureDetector.suspectedAt = null;
  failureDetector.timedOutSince = null;
  failureDetector.probedAt = null;
  if (state.joining !== null) {
    state.joining = { since: nowMs, sentAt: null, isAcknowledged: false };
  } else if (primary === null) {
    step.wantsProbe = true;
  } else {
    primary.quorumSeenAt = nowMs;
    // Woken by an alarm, the primary only checks for replicas that were missing. The others stay quiesced.
    primary.activeAt = isByAlarm ? nowMs - state.limits.idleMs : nowMs;
    step.wantsRound = !isByAlarm && primary.peers.length > 0;
    cancelQuiescing(primary);
    state.nextExpiryAt = readNextExpiry(state.overlay, step.store, 0);
    pumpAll(step, primary);
  }
}

/** Call it for a request or a commit: the group is not idle. */
export function recordActivity(step: Step, primary: PrimaryState): void {
  primary.activeAt = step.nowMs;
  stayAwake(step, primary);
}

/** Called for maintenance work: the group quiesces as soon as that is done, but not before. */
export function stayAwake(step: Step, primary: PrimaryState): void {
  const wasQuiescing = primary.quiescingSince !== null;
  cancelQuiescing(primary);
  // Backups that have already quiesced need a message from the primary before they suspect it.
  if (!wasQuiescing) return;
  primary.quorumSeenAt = step.nowMs;
  step.wantsRound = true;
}

function cancelQuiescing(primary: PrimaryState): void {
  primary.quiescingSince = null;
  for (const peer of primary.peers) peer.isQuiesced = false;
}

/** Called at a heartbeat. Returns true if the heartbeat was used to quiesce the group. */
export function quiesceIfIdle(step: Step, primary: PrimaryState): boolean {
  const { state, nowMs } = step;
  if (!isIdle(state, primary, nowMs)) return false;
  primary.quiescingSince ??= nowMs;
  const waitedMs = nowMs - primary.quiescingSince;
  const agreed = 1 + primary.peers.filter(({ isQuiesced }) => isQuiesced).length;
  if (agreed < quorumOf(state.identity.memberCount) && waitedMs >= state.limits.suspectAfterMs) {
    // No majority replies. Heartbeats must resume to find out whether this primary has lost its quorum.
    cancelQuiescing(primary);
    primary.activeAt = nowMs;
    primary.quorumSeenAt = nowMs;
    return false;
  }
  if (waitedMs >= state.limits.quiesceAloneAfterMs) {
    quiesceAlone(step);
    return true;
  }
  step.flush = true;
  // A replica agrees only once it has applied everything, so the commit is announced at once instead of by a timer.
  primary.announced = state.head.commit;
  for (const peer of primary.peers) {
    if (!peer.isQuiesced && isCaughtUp(state, primary, peer)) {
      send(step, peer.replica, { type: 'quiesce', commit: state.head.commit });
    }
  }
  pumpAll(step, primary);
  quiesceIfAllAgree(step, primary);
  return true;
}

function isIdle(state: ReplicaState, primary: PrimaryState, nowMs: number): boolean {
  const isDone = primary.queue.length === 0 && state.head.commit === state.log.last.op;
  const isQuiet = nowMs - primary.activeAt >= state.limits.idleMs && primary.waitingReads.length === 0;
  if (primary.held.length + primary.heldReads.length > 0) return false;
  return isNormal(state) && isDone && isQuiet && primary.discards.pass === null;
}

/** A replica quiesces only once it has applied everything. This step persists what is only in memory. */
export function handleQuiesce(step: Step, from: number, commit: number): void {
  const { state } = step;
  if (state.head.commit < commit) {
    // The backup has restarted, and has applied less than before.
    send(step, from, { type: 'quiesceOk', commit: state.head.commit });
    return;
  }
  step.flush = true;
  quiesce(step);
  send(step, from, { type: 'quiesceOk', commit });
}

export function handleQuiesceOk(
  step: Step,
  primary: PrimaryState,
  from: number,
  { commit }: Extract<MessageBody, { type: 'quiesceOk' }>,
): void {
  const peer = primary.peers.find(({ replica }) => replica === from);
  if (peer === undefined || primary.quiescingSince === null) return;
  if (commit < step.state.head.commit) {
    peer.commit = commit;
    pumpPeer(step, primary, peer);
  }
  // An entry that was logged meanwhile has woken the peer again.
  if (commit !== step.state.head.commit || commit !== step.state.log.last.op) return;
  peer.isQuiesced = true;
  quiesceIfAllAgree(step, primary);
}

function quiesceIfAllAgree(step: Step, primary: PrimaryState): void {
  if (primary.quiescingSince === null || !primary.peers.every(({ isQuiesced }) => isQuiesced)) return;
  step.state.isolatedQuiesceCount = 0;
  quiesce(step);
}

/** Whether this replica's primary timed out long ago, and its requests for a view change came to nothing. */
export function isIsolated({ state, nowMs }: Step): boolean {
  const { timedOutSince } = state.failureDetector;
  return timedOutSince !== null && nowMs - timedOutSince >= state.limits.quiesceAloneAfterMs;
}

export function quiesceAlone(step: Step): void {
  const { state, nowMs } = step;
  quiesce(step);
  const pauseMs = Math.min(RECHECK_MIN_MS * 2 ** Math.min(state.isolatedQuiesceCount, 16), RECHECK_MAX_MS);
  state.isolatedQuiesceCount += 1;
  state.recheckAt = nowMs + pauseMs;
}

function quiesce(step: Step): void {
  const { state } = step;
  const { failureDetector, primary } = state;
  state.isQuiesced = true;
  state.hasWoken = true;
  step.flush = true;
  failureDetector.exits.clear();
  failureDetector.reachable.clear();
  failureDetector.exitSentAt = null;
  failureDetector.timedOutSince = null;
  failureDetector.dueAt = null;
  setTimer(step, 'watch', null);
  if (primary === null) return;
  primary.quiescingSince = null;
  primary.rounds = [];
  for (const name of ['heartbeat', 'resend', 'follow', 'discard'] as const) setTimer(step, name, null);
  primary.heartbeatArmed = false;
  primary.followArmed = false;
  primary.followPauseMs = Infinity;
  primary.resendAt = null;
  // While the group is active these due times may be too early. Once it is quiesced, that would cost a wake-up.
  state.nextExpiryAt = readNextExpiry(state.overlay, step.store, 0);
  checkForLeftovers(step, primary);
  scheduleOverdueCheck(step, primary, true);
}
