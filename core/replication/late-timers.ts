// Handles a replica's timers that fire late. workerd's event loop (kj) checks timers only when it has nothing else to
// do: replicas of one process that keep each other busy get none, and a process that was paused gets all of them at
// once. Neither means that other replicas have failed. So the next step does what overdue timers were for, and time in
// which this replica did not run does not count as silence of the others.
import type { Step } from './state/step.ts';
import { handleTimer } from './timers.ts';

/** A timer is late from this delay on. */
const LATE_MS = 250;

/** Called before the event. Time counts toward the timeouts for other replicas only while this one was running. */
export function compensateForPause({ state, nowMs }: Step): void {
  const { timers, failureDetector, joining, primary, install, snapshot } = state;
  const awaitedAt = Math.max(state.steppedAt, Math.min(...timers.values()));
  state.steppedAt = nowMs;
  const lostMs = nowMs - awaitedAt;
  if (state.isQuiesced || timers.size === 0 || lostMs < LATE_MS) return;
  failureDetector.evidenceAt += lostMs;
  if (failureDetector.suspectedAt !== null) failureDetector.suspectedAt += lostMs;
  if (joining !== null) joining.since += lostMs;
  if (primary !== null) primary.quorumSeenAt += lostMs;
  if (install !== null) install.progressAt += lostMs;
  if (snapshot !== null) snapshot.requestedAt += lostMs;
}

/** Runs the handlers of overdue timers. Call it after the event. */
export function runLateTimers(step: Step): void {
  const { state, nowMs } = step;
  if (state.isQuiesced) return;
  for (const [name, dueAt] of [...state.timers]) if (nowMs - dueAt >= LATE_MS) handleTimer(step, name);
}
