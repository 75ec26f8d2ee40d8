// Holds session reads at a backup that has not yet applied what the session has seen. Usually that was committed a
// moment ago and the commit index is about to arrive. So the read waits, for a limited time and in limited number,
// before its caller is redirected to the primary. It does not wait if nothing suggests that the commit will arrive
// soon.

import { isPrimarySuspected } from '../state/replica-predicates.ts';
import type { ReplicaState, WaitingSession } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';
import { isWithinBound } from './freshness.ts';

/** Returns whether the read waits from now on. O(1). */
export function awaitSession(step: Step, id: number, request: WaitingSession['request']): boolean {
  const { state, nowMs } = step;
  const { level, bookmark = null } = request;
  if (level !== 'session' || bookmark === null || state.head.applied >= bookmark.op) return false;
  const { sessionWaitMs, queueMax, windowMax } = state.limits;
  const isNear = bookmark.op - state.log.last.op <= windowMax;
  const isFollowing = state.joining === null && !state.isQuiesced && !isPrimarySuspected(state, nowMs);
  if (!isNear || !isFollowing || !isWithinBound(state, nowMs)) return false;
  if (state.sessions.length >= queueMax) return false;
  state.sessions.push({ id, request, until: nowMs + sessionWaitMs });
  return true;
}

/** Takes the reads that need not wait any longer: what they need is applied, or will not be soon. */
export function takeReadySessions({ state, nowMs }: Step): readonly WaitingSession[] {
  if (state.sessions.length === 0) return [];
  const isOver = state.primary !== null || state.joining !== null || state.isInstalling || state.isQuiesced;
  const [ready, waiting]: [WaitingSession[], WaitingSession[]] = [[], []];
  for (const session of state.sessions) {
    const seen = session.request.bookmark?.op ?? 0;
    const isReady = isOver || state.head.applied >= seen || session.until <= nowMs;
    (isReady ? ready : waiting).push(session);
  }
  if (ready.length > 0) state.sessions = waiting;
  return ready;
}

/** Infinity: no read waits. */
export function sessionsDueAt({ sessions }: ReplicaState): number {
  return sessions[0]?.until ?? Number.POSITIVE_INFINITY;
}
