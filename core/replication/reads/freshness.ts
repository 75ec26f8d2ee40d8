// Bounded staleness: how old the state of this replica can be, by its own clock alone: no two clocks are ever compared.
// `freshAsOf = x` means that everything committed before x is applied here.
//
// At the primary, x is the start of a confirmed round, or the time when a committed op was appended. A backup sends its
// own time along with a reply that it wrote a row for. The primary returns that time with the commit index of a round
// that began after it arrived. Once the backup has applied that much, x is the returned time. This is only in memory,
// so a replica that boots knows nothing until the next such exchange.
import { boundMsOf } from '../apply/apply-bound.ts';
import { groupTime } from '../state/group-time.ts';
import type { Clock, Echo } from '../state/messages.ts';
import type { ConfirmRound, PrimaryState } from '../state/primary-state.ts';
import type { ReplicaState } from '../state/replica-state.ts';

export function ownClock(state: ReplicaState, nowMs: number): Clock {
  return { s: nowMs, nonce: state.nonce };
}

/**
 * Call it once a majority has confirmed a round. Each backup whose time was known when the round began gets it back.
 */
export function echoClocks(
  state: ReplicaState,
  primary: PrimaryState,
  { clocks }: ConfirmRound,
  nowMs: number,
): void {
  const t = primaryTime(state, nowMs);
  for (const peer of primary.peers) {
    const clock = clocks.get(peer.replica);
    if (clock !== undefined) peer.echo = { ...clock, commit: state.head.commit, t };
  }
}

/** Keeps one echo until its commit is applied. If later echoes replaced it, a slow backup would never finish one. */
export function receiveEcho(state: ReplicaState, echo: Echo | null): void {
  if (echo?.nonce !== state.nonce) return;
  state.echo ??= echo;
  settleEcho(state);
}

/** Call it after anything was applied. O(1). */
export function settleEcho(state: ReplicaState): void {
  const { echo } = state;
  if (echo === null || state.head.applied < echo.commit) return;
  state.echo = null;
  markFreshAsOf(state, echo.s, echo.t);
}

/** `latestT`: the group's time was no later than this at that moment, if known. */
export function markFreshAsOf(state: ReplicaState, at: number, latestT?: number): void {
  if (state.freshAsOf !== null && at < state.freshAsOf) return;
  state.freshAsOf = at;
  state.latestT = latestT ?? null;
}

/** Returns how stale this replica's state can be, or null if that is unknown, as after the clock went back. */
export function ageMsOf({ freshAsOf }: ReplicaState, nowMs: number): number | null {
  return freshAsOf === null || nowMs < freshAsOf ? null : nowMs - freshAsOf;
}

/** Returns an upper bound on the group's time, or null if none is known. */
export function latestTime(state: ReplicaState, nowMs: number): number | null {
  const { primary, latestT, head } = state;
  if (primary !== null) return primaryTime(state, nowMs);
  const ageMs = ageMsOf(state, nowMs);
  // A time sent by the primary before it restarted may be too low.
  return ageMs === null || latestT === null || latestT < head.clockT ? null : latestT + ageMs;
}

/** The group's time as the primary would log it. */
function primaryTime(state: ReplicaState, nowMs: number): number {
  return Math.max(groupTime(state, nowMs), state.log.lastT);
}

export function isWithinBound(state: ReplicaState, nowMs: number): boolean {
  const ageMs = ageMsOf(state, nowMs);
  return ageMs !== null && ageMs <= boundMsOf(state);
}
