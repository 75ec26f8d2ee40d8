// Determines since which op (log index) a key has been absent, so that a conditional write can verify that the key was
// not created and deleted in between. A write leaves a row, and removing the row leaves a tombstone. Tombstones are
// kept only after the op `fillFloor`, so nothing is known before it.
import { readRowHead, readTombstone } from '../state/overlay.ts';
import type { Step } from '../state/step.ts';

/** For a key without a live row: no op after the returned one has written it. The same on every replica. */
export function absentFrom({ state, store }: Pick<Step, 'state' | 'store'>, key: string): number {
  const { overlay, head } = state;
  const dead = readRowHead(overlay, store, { key, variant: '' });
  return Math.max(head.fillFloor.op, dead?.born.op ?? 0, readTombstone(overlay, store, key)?.stamp.op ?? 0);
}

/** Whether nothing has written the key since this op. False if that cannot be known. */
export function isAbsentSince(
  step: Step,
  key: string,
  { groupId, op }: { readonly groupId: string; readonly op: number },
): boolean {
  const { identity, head } = step.state;
  return groupId === identity.groupId && op <= head.applied && absentFrom(step, key) <= op;
}
