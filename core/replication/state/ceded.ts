// Tracks the hash slots whose cached responses a replica group has permanently given up ("ceded") to other groups in
// resharding, so that it refuses requests for them (apply/apply-cede.ts). Its key-value entries are not affected.
import { isResponseKey } from '../../sharding/entry-key.ts';
import { slotOfKey } from '../../sharding/slot-map.ts';
import { type RecordKind, readRecord } from './records.ts';
import type { Step } from './step.ts';

export const CEDED: RecordKind<{ readonly upTo: number }> = 'ceded';

type Group = Pick<Step, 'state' | 'store'>;

/** The first slot that is not ceded. */
export function cededUpTo(group: Group): number {
  return readRecord(group, CEDED)?.upTo ?? 0;
}

/** Whether the key is ceded, according to this replica's applied state. O(1) in a group that has ceded nothing. */
export function hasCeded(group: Group, key: string): boolean {
  return isCededBy(cededUpTo(group), key);
}

export function isCededBy(upTo: number, key: string): boolean {
  return upTo > 0 && isResponseKey(key) && slotOfKey(key) < upTo;
}
