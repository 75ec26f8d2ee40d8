// Applies changes of the staleness bound: how out of date a bounded read, or an edge's cached copy, may be. Changes go
// through the log, and a larger old bound is remembered until the replies given under it have expired.

import type { CommandOf, CommandResult } from '../state/commands.ts';
import { mixHash } from '../state/digest.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';

/** The staleness bound in force at this replica's applied state. */
export function boundMsOf({ head, limits }: ReplicaState): number {
  return head.boundMs === 0 ? limits.boundMs : head.boundMs;
}

/** The largest bound that applies to any reply from before the op applied last. */
export function boundMaxMsOf(state: ReplicaState): number {
  return Math.max(state.head.boundMaxMs, boundMsOf(state));
}

export function applyBound({ state, nowMs }: Step, { boundMs, since }: CommandOf<'bound'>): CommandResult {
  const { head } = state;
  if (since <= head.boundSince) return { type: 'done' };
  head.boundMaxMs = Math.max(boundMaxMsOf(state), boundMs);
  head.boundMs = boundMs;
  head.boundSince = since;
  head.stateHash = mixHash(head.stateHash, `bound ${boundMs} ${head.boundMaxMs} ${since}`);
  state.boundKnownAt = nowMs;
  return { type: 'done' };
}

/**
 * Records that replies read under the older, larger bound have expired. Has no effect if a newer bound was logged
 * meanwhile.
 */
export function applyBoundSettled({ state }: Step, { since }: CommandOf<'boundSettled'>): CommandResult {
  const { head } = state;
  if (since !== head.boundSince) return { type: 'done' };
  head.boundMaxMs = head.boundMs;
  head.stateHash = mixHash(head.stateHash, `bound ${head.boundMs} settled`);
  return { type: 'done' };
}
