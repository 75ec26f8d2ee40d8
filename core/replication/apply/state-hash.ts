// Detects diverged replicas. At regular ops, each replica records the rolling hash of its applied state (a hash mark),
// and sends its newest mark with each confirmation. The primary compares the marks (quarantine.ts).

import type { HashMark } from '../state/messages.ts';
import type { ReplicaState } from '../state/replica-state.ts';

/** Several marks are kept, since replicas may be a little behind or ahead of each other. */
const MARKS_MAX = 8;

/** Called after each op. The marks are only in memory: after a boot, comparing starts again with the next one. */
export function recordHashMark(state: ReplicaState): void {
  const { applied, stateHash } = state.head;
  if (applied % state.limits.hashEveryOps !== 0) return;
  state.hashMarks.push({ op: applied, hash: stateHash });
  if (state.hashMarks.length > MARKS_MAX) state.hashMarks.shift();
}

export function newestMark(state: ReplicaState): HashMark | null {
  return state.isInstalling ? null : (state.hashMarks.at(-1) ?? null);
}
