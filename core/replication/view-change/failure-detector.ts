// The failure detector, which triggers failover (a view change). Evidence that the primary works is a message in which
// it reports that a majority replies to it. A primary that can send but not receive provides none, and knows that it
// has lost its quorum. Without evidence, or without a successful probe, this replica sends `exitView`. The view changes
// only if a majority does so (exit-view.ts).

import { applyHeld } from '../backup/backup.ts';
import { isIsolated, quiesceAlone } from '../primary/idle-group.ts';
import { sessionsDueAt } from '../reads/session-wait.ts';
import { driveInstall, installDueAt } from '../recovery/install.ts';
import { driveReadmission, readmissionDueAt } from '../recovery/readmission.ts';
import { dropSilentSnapshot, snapshotDueAt } from '../recovery/snapshot-source.ts';
import { isAdmitted } from '../state/incarnations.ts';
import type { MessageBody } from '../state/messages.ts';
import { primaryOf } from '../state/quorum.ts';
import { hasLostQuorum, isFit, isNormal, isStale } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send, setTimer } from '../state/step.ts';
import { exitView } from './exit-view.ts';
import { changeDueAt, driveViewChange } from './view-change.ts';

/** Records that the primary sent a message, and that it has a quorum. */
export function noteEvidence(step: Step): void {
  const { state, nowMs } = step;
  const { watch } = state;
  watch.evidenceAt = nowMs;
  watch.isRefuted = false;
  state.isolatedQuiesceCount = 0;
  step.wantsProbe = false;
}

/**
 * A caller or another replica could not reach the primary, or wants to leave its view. This replica believes it only
 * after its own probe.
 */
export function suspect(step: Step): void {
  const { state, nowMs } = step;
  if (state.primary !== null || state.joining !== null) return;
  state.watch.suspectedAt ??= nowMs;
  probe(step);
}

function probe(step: Step): void {
  const { state, nowMs } = step;
  const { watch, limits, identity } = state;
  if (watch.probedAt !== null && nowMs - watch.probedAt < limits.heartbeatMs) return;
  watch.probedAt = nowMs;
  send(step, primaryOf(state.view, identity.memberCount), { type: 'probe' });
}

/** Only a primary that may serve clients replies "normal". A recovering one gets as much time as a silent one. */
export function handleProbe(step: Step, from: number): void {
  const { state } = step;
  const isUsable =
    state.primary !== null && isNormal(state) && !hasLostQuorum(state, state.primary, step.nowMs);
  send(step, from, { type: 'probeOk', state: isUsable ? 'normal' : isFit(state) ? 'recovering' : 'unfit' });
}

export function handleProbeOk(
  step: Step,
  { state: reported }: Extract<MessageBody, { type: 'probeOk' }>,
): void {
  const { watch } = step.state;
  if (reported === 'unfit') watch.isRefuted = true;
  if (reported !== 'normal') return;
  watch.suspectedAt = null;
  noteEvidence(step);
}

/**
 * Does everything that is due by now. It runs at the end of every step, so that nothing waits for a timer that
 * another event has overtaken.
 */
export function watchOver(step: Step): void {
  const { state, nowMs } = step;
  const { watch, limits } = state;
  if (state.isQuiesced) return;
  dropSilentSnapshot(step);
  if (state.primary === null) applyHeld(step);
  driveInstall(step);
  if (!isAdmitted(state)) {
    // A replica without a vote has no part in leaving the view.
    driveReadmission(step);
    if (!state.isQuiesced) armWatch(step);
    return;
  }
  state.loss.ownRequest = null;
  driveViewChange(step);
  const isBackup = state.primary === null && state.joining === null;
  if (!isStale(state, nowMs)) {
    watch.staleSince = null;
    watch.exitSentAt = null;
    watch.exits.delete(state.identity.memberId);
    const silentMs = nowMs - watch.evidenceAt;
    if (isBackup && (step.wantsProbe || silentMs >= limits.probeAfterMs || watch.suspectedAt !== null))
      probe(step);
  } else if (isIsolated(step)) {
    quiesceAlone(step);
    return;
  } else {
    // Only a successful probe ends a suspicion, so probing continues for as long as the suspicion lasts.
    if (isBackup && watch.suspectedAt !== null) probe(step);
    exitView(step);
  }
  // If a view was promised just now, join it in this same step.
  driveViewChange(step);
  armWatch(step);
}

/** The timer is armed once, not moved with every message. When it fires, whatever is not due yet is checked again. */
function armWatch(step: Step): void {
  const { state, nowMs } = step;
  const { watch } = state;
  const due = Math.min(watchDueAt(state), installDueAt(state), snapshotDueAt(state), sessionsDueAt(state));
  if (state.identity.memberCount === 1 || !Number.isFinite(due)) return;
  if (watch.dueAt !== null && watch.dueAt <= due) return;
  watch.dueAt = due;
  setTimer(step, 'watch', Math.max(1, Math.ceil(due - nowMs)));
}

function watchDueAt(state: ReplicaState): number {
  const { watch, limits, primary, joining } = state;
  if (!isAdmitted(state)) return readmissionDueAt(state);
  if (watch.exitSentAt !== null) return Math.min(watch.exitSentAt + limits.exitEveryMs, changeDueAt(state));
  if (joining !== null) return Math.min(joining.since + limits.viewStartMs, changeDueAt(state));
  if (primary !== null) {
    // While the primary quiesces the group, the heartbeat timer checks the quorum.
    return primary.quiescingSince === null ? primary.quorumSeenAt + limits.suspectAfterMs : Infinity;
  }
  const mayProbeAt = watch.probedAt === null ? -Infinity : watch.probedAt + limits.heartbeatMs;
  const silentAt = watch.evidenceAt + limits.suspectAfterMs;
  if (watch.suspectedAt !== null) {
    return Math.min(mayProbeAt, watch.suspectedAt + limits.suspectAfterMs, silentAt);
  }
  return Math.min(Math.max(watch.evidenceAt + limits.probeAfterMs, mayProbeAt), silentAt);
}
