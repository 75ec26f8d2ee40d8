// The group's time: a monotonic clock by which TTLs expire. It runs like the replicas' clocks, but does not go back if
// one of them is set back: each replica keeps how far the group's time is ahead of its own clock. The primary supplies
// the time with every prepare, so the next primary continues from there. A replica that boots has the offset on its
// disk, but its clock may have been set meanwhile: if it becomes the primary before it has received the time, it takes
// the time of those that join its view. If none of them knows it either, and the clock is behind the log's last time,
// the pause in between is unknown and counts as zero.

import { inTail } from './op-log.ts';
import type { ReplicaState } from './replica-state.ts';
import type { Step } from './step.ts';

/** A smaller difference is not worth a write: a boot is off by as much. */
export const STORED_FROM_MS = 1_000;

/** The rates of two clocks differ by less than this. */
const DRIFT_MAX = 0.02;

/** Whole epoch ms, as the log counts them. */
export function groupTime({ clock }: Pick<ReplicaState, 'clock'>, nowMs: number): number {
  return Math.floor(nowMs + clock.aheadMs);
}

/** The time on this replica's clock when the group's time will be `t`. */
export function toLocalTime({ clock }: Pick<ReplicaState, 'clock'>, t: number): number {
  return t - clock.aheadMs;
}

/**
 * Call it at the start of a view. `peerOffsetsMs`: how far the time of others was ahead of this replica's clock. A late
 * message shows too little, so the highest counts.
 */
export function initPrimaryTime(step: Step, peerOffsetsMs: readonly number[]): void {
  const { clock } = step.state;
  if (!clock.isKnown && peerOffsetsMs.length > 0) clock.aheadMs = Math.max(...peerOffsetsMs);
  clock.isKnown = true;
  resumeTime(step);
}

/** Call it at boot, and when the clock was set back. The group's time is never before the log's last time. */
export function resumeTime({ state, nowMs }: Step): void {
  const { clock, log } = state;
  if (log.lastT > 0) clock.aheadMs = Math.max(clock.aheadMs, log.lastT - nowMs);
}

/**
 * Takes the time that the primary sent. A late message shows too little, so after the first one of a view it lowers the
 * time by no more than clocks drift.
 */
export function receiveTime({ state, nowMs }: Step, t: number): void {
  const { clock } = state;
  const offsetMs = t - nowMs;
  const drift = clock.receivedAt === null ? Infinity : DRIFT_MAX * Math.max(0, nowMs - clock.receivedAt);
  clock.aheadMs = Math.max(offsetMs, clock.aheadMs - drift);
  clock.receivedAt = nowMs;
  clock.isKnown = true;
}

/** Adds the clock offset to the step's writes if it has changed by a second or more. */
export function persistTimeOffset({ state, writes }: Step): void {
  const { clock } = state;
  if (Math.abs(clock.aheadMs - clock.storedMs) < STORED_FROM_MS) return;
  clock.storedMs = clock.aheadMs;
  writes.push({ type: 'ahead', aheadMs: Math.round(clock.aheadMs) });
}

/**
 * The time by which a read decides what has expired: now, but at most the time of the oldest unapplied entry and at
 * least that of the last applied one. An unapplied entry will be evaluated at its own logged time. If a read that is
 * served earlier used a later time, it could find a row expired that the entry then finds alive, and no order of the
 * two would explain both. O(1).
 */
export function readTime(state: ReplicaState, nowMs: number): number {
  const { applied, appliedT } = state.head;
  const waiting = inTail(state, applied + 1);
  const now = groupTime(state, nowMs);
  const latest = waiting === undefined ? now : Math.min(now, waiting.entry.t);
  return Math.max(latest, appliedT);
}
