// Finds the shard (replica group) that stores a key. Cached responses and key-value entries (`pairs`) have separate
// groups, since each kind needs a different number of replicas. In deployments created by version 0.1.0 the same groups
// store both.
import { isKvEntryKey } from './entry-key.ts';
import { slotOfKey } from './slot-map.ts';

export type EntryKind = 'responses' | 'pairs';

/** The part of the Directory's map that determines where keys are stored. */
export interface SlotOwners {
  /** Shard of each slot, for key-value entries. Also for responses, if these have no groups of their own. */
  readonly slots: readonly number[];
  /** Shard of each slot, for responses. Absent if the groups in `slots` store them too. */
  readonly responseSlots?: readonly number[];
}

/** A replica group, as far as the kind of its entries is concerned. */
export interface Holder {
  /** The only kind that it stores; absent if it stores both. */
  readonly holds?: EntryKind;
}

/** O(length of the key). */
export function shardOfKey({ slots, responseSlots = slots }: SlotOwners, entryKey: string): number {
  const owners = isKvEntryKey(entryKey) ? slots : responseSlots;
  const shard = owners[slotOfKey(entryKey)];
  if (shard === undefined)
    throw new Error(`Cannot find the shard of a key: the map has ${owners.length} slots`);
  return shard;
}

/** True if the group can have entries of this kind. */
export function mayHold({ holds }: Holder, kind: EntryKind): boolean {
  return holds === undefined || holds === kind;
}
