// The group's time, by which lifetimes count. It runs like the members' clocks, but does not go back if one of them
// is set back: each member keeps how far the group's time is ahead of its own clock. The primary gives the time, and
// its backups hear it with every prepare, so the next primary continues from there. A member that boots has it on its
// disk, but its clock may have been set meanwhile: if it becomes the primary before it has heard the time, it takes the
// time of those that join its view. If none of them knows it either, and the clock shows less than the log's last time,
// the pause in between is unknown and counts as nothing.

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

/** The time on this member's clock when the group's time will be `t`. */
export function ownTime({ clock }: Pick<ReplicaState, 'clock'>, t: number): number {
  return t - clock.aheadMs;
}

/**
 * Call it at the start of a view. `toldMs`: how far the time of others was ahead of this member's clock. A late message
 * shows too little, so the highest counts.
 */
export function leadTime(step: Step, toldMs: readonly number[]): void {
  const { clock } = step.state;
  if (!clock.isKnown && toldMs.length > 0) clock.aheadMs = Math.max(...toldMs);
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
export function hearTime({ state, nowMs }: Step, t: number): void {
  const { clock } = state;
  const told = t - nowMs;
  const drift = clock.heardAt === null ? Infinity : DRIFT_MAX * Math.max(0, nowMs - clock.heardAt);
  clock.aheadMs = Math.max(told, clock.aheadMs - drift);
  clock.heardAt = nowMs;
  clock.isKnown = true;
}

/** Written along with other writes, never alone. */
export function keepTime({ state, writes }: Step): void {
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
