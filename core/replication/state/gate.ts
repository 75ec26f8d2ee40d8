// Tracks whether a replica group serves clients during resharding. A target group is closed from its creation until the
// `open` command. A source group is sealed (it rejects clients) by a cutover attempt, which may still be cancelled. So
// at most one group serves a key at any time.
import { isSuccessor } from './fence.ts';
import { type RecordKind, readRecord } from './records.ts';
import type { Step } from './step.ts';

export interface Seal {
  /** The cutover attempt that has sealed the group; 0 if it is not sealed. */
  readonly attempt: number;
  /** Attempts up to this one are cancelled, and their seals are refused for ever. */
  readonly lifted: number;
  /** Other groups have opened and replaced this one. */
  readonly isRetired?: true;
}

export const SEAL: RecordKind<Seal> = 'seal';
export const OPEN: RecordKind<object> = 'open';

const NEVER_SEALED: Seal = { attempt: 0, lifted: 0 };

type Group = Pick<Step, 'state' | 'store'>;

export function sealOf(group: Group): Seal {
  return readRecord(group, SEAL) ?? NEVER_SEALED;
}

export function isSealed(group: Group): boolean {
  return sealOf(group).attempt > 0;
}

/** Whether the replica will never apply anything for a client again. */
export function isRetired(group: Group): boolean {
  return sealOf(group).isRetired === true || group.state.maintenance.isFrozen === true;
}

/**
 * Whether this is a target group that has not opened yet. The group id marks a target, because a backup that has
 * applied nothing yet must not report entries as absent either.
 */
export function isClosed(group: Group): boolean {
  return isSuccessor(group.state.identity.groupId) && readRecord(group, OPEN) === undefined;
}

/** Whether the group is sealed or closed, according to this replica's applied state. O(1). */
export function hasMoved(group: Group): boolean {
  return isSealed(group) || isClosed(group);
}
