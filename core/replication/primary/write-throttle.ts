// Write throttling at the primary. A resharding whose copy cannot keep up with a group's writes slows them down, and an
// export of several groups pauses them for a moment to get a consistent snapshot. Both are only in the primary's
// memory: if the requester disappears, writes soon return to full speed.
import { isSealed } from '../state/gate.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { type Step, setTimer } from '../state/step.ts';

/** The longest delay between log entries. It is well below the time after which a caller suspects the primary. */
export const THROTTLE_MS_MAX = 500;
/** How long throttling lasts after the last page that requested it. */
const THROTTLE_TTL_MS = 2_000;

export function throttleWrites({ nowMs }: Step, primary: PrimaryState, everyMs: number): void {
  primary.throttle =
    everyMs > 0 ? { everyMs: Math.min(everyMs, THROTTLE_MS_MAX), until: nowMs + THROTTLE_TTL_MS } : null;
}

/** Whether the next entry must wait. If so, a timer ends the wait. */
export function waitsForThrottle(step: Step, { throttle, batching }: PrimaryState): boolean {
  if (throttle === null || step.nowMs >= throttle.until || isSealed(step)) return false;
  const waitMs = batching.loggedAt + throttle.everyMs - step.nowMs;
  // A clock that was set back must not make the wait longer.
  if (waitMs <= 0 || waitMs > throttle.everyMs) return false;
  if (!step.state.timers.has('batch')) setTimer(step, 'batch', waitMs);
  return true;
}

export function pauseWrites({ nowMs }: Step, primary: PrimaryState, ms: number): void {
  primary.pause = { since: nowMs, until: nowMs + ms };
}

/**
 * Whether writes are paused. They are rejected rather than held, because a transaction must be able to release what it
 * has locked elsewhere.
 */
export function isPaused({ nowMs }: Step, { pause }: PrimaryState): boolean {
  return pause !== null && nowMs >= pause.since && nowMs < pause.until;
}
