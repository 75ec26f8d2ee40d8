// Handles timers that fire late. kj's event loop looks for timers only when it has nothing else to do: members of one
// process that keep each other busy get none, and a process that stood still gets all of them at once. Neither says
// anything about other members. So the next step does what overdue timers were for, and time in which this member did
// not run does not count as silence of the others.
import type { Step } from './state/step.ts';
import { handleTimer } from './timers.ts';

/** A timer is late from this delay on. */
const LATE_MS = 250;

/** Call it before the event. Waiting for other members counts only while this member could hear them. */
export function makeUpForStandstill({ state, nowMs }: Step): void {
  const { timers, watch, joining, primary, install, snapshot } = state;
  const awaitedAt = Math.max(state.steppedAt, Math.min(...timers.values()));
  state.steppedAt = nowMs;
  const lostMs = nowMs - awaitedAt;
  if (state.isAtRest || timers.size === 0 || lostMs < LATE_MS) return;
  watch.evidenceAt += lostMs;
  if (watch.suspectedAt !== null) watch.suspectedAt += lostMs;
  if (joining !== null) joining.since += lostMs;
  if (primary !== null) primary.quorumSeenAt += lostMs;
  if (install !== null) install.movedAt += lostMs;
  if (snapshot !== null) snapshot.requestedAt += lostMs;
}

/** Call it after the event. */
export function runLateTimers(step: Step): void {
  const { state, nowMs } = step;
  if (state.isAtRest) return;
  for (const [name, dueAt] of [...state.timers]) if (nowMs - dueAt >= LATE_MS) handleTimer(step, name);
}
