// Schedules a replica's single Durable Object alarm, for expiry, garbage collection and other background work. Every
// due time follows from what is stored, so a replica that has hibernated finds the same ones. A replica with nothing to
// do sets no alarm, and a quiesced (idle) group wakes as rarely as possible.
import { sweepDueAt } from '../apply/sweep-chunks.ts';
import { toLocalTime } from '../state/group-time.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';
import { discardDueT } from './discard.ts';
import { noOpDueT } from './leftovers.ts';
import { boundSettlesAt } from './staleness-bound.ts';

/** Alarms are at least this far apart, so that what is due at nearly the same time is done together. */
export const ALARM_GRAIN_MS = 1_000;
/**
 * Readers notice expiry at once, and waking costs money. So a quiesced group lets expired entries accumulate for this
 * long.
 */
const QUIESCED_EXPIRY_DELAY_MS = 600_000;

/** Call it at the end of every step. Reads nothing from the store. An alarm that finds nothing to do does no harm. */
export function armAlarm({ state, nowMs, outputs }: Step): void {
  // An alarm set by an earlier instance of the object may be for a replica that did not agree to quiesce.
  if (!state.hasWoken) return;
  const soonestAt = nowMs + ALARM_GRAIN_MS;
  const dueAt = Math.max(state.isQuiesced ? dueWhileQuiesced(state) : dueWhileActive(state), soonestAt);
  const setAt = state.alarmAt ?? Infinity;
  // An early alarm is cheaper than moving it with every op, but it would wake a quiesced group.
  if (state.isQuiesced ? Math.max(setAt, soonestAt) === dueAt : setAt <= dueAt) return;
  state.alarmAt = Number.isFinite(dueAt) ? dueAt : null;
  outputs.push({ type: 'setAlarm', atMs: state.alarmAt });
}

/** Used instead of `armAlarm` for a retired group, whose whole storage will be deleted. */
export function dropAlarm({ state, outputs }: Step): void {
  if (state.alarmAt !== null) outputs.push({ type: 'setAlarm', atMs: null });
  state.alarmAt = null;
}

function dueWhileActive(state: ReplicaState): number {
  const boundAt = state.primary === null ? Infinity : boundSettlesAt(state, state.primary);
  return roundUpToGrain(Math.min(expiryDue(state), freeingDue(state), boundAt));
}

/** A group that lacks replicas may be unable to commit, so it does its maintenance when it next checks for them. */
function dueWhileQuiesced(state: ReplicaState): number {
  const workAt = roundUpToGrain(Math.min(expiryDue(state) + QUIESCED_EXPIRY_DELAY_MS, freeingDue(state)));
  const expiryAt = state.isWatched ? expiryDue(state) : Number.POSITIVE_INFINITY;
  return Math.min(state.recheckAt ?? workAt, roundUpToGrain(expiryAt));
}

function roundUpToGrain(dueAt: number): number {
  return Math.ceil(dueAt / ALARM_GRAIN_MS) * ALARM_GRAIN_MS;
}

function expiryDue(state: ReplicaState): number {
  return state.primary === null ? Infinity : toLocalTime(state, state.nextExpiryAt ?? Infinity);
}

function freeingDue(state: ReplicaState): number {
  const { primary } = state;
  const t =
    primary === null
      ? Infinity
      : Math.min(discardDueT(state, primary), noOpDueT(state, primary), primary.overdueT);
  return Math.min(toLocalTime(state, t), sweepDueAt(state));
}
