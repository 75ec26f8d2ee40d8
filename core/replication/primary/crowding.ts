// Whether a group's pairs call for more shards.
import { CROWDED_RATIO } from '../state/limits.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { mayHoldPurged } from './discard.ts';

/** A shard that is purged all the time may always hold purged pairs, and must grow all the same. */
const CROWDED_ANYWAY_RATIO = 0.75;

/** True only at a primary. Pairs that can be evicted do not count; purged ones do, until they are removed. O(1). */
export function isCrowded(state: ReplicaState): boolean {
  const { head, limits, primary } = state;
  const ratio = head.kvKeptBytes / limits.kvBytesMax;
  if (ratio <= CROWDED_RATIO || primary === null) return false;
  return ratio > CROWDED_ANYWAY_RATIO || !mayHoldPurged(state, primary);
}
