// Applies a readmission, which lets a replica that lost its storage vote again. Each storage of a replica has an
// incarnation number: from here on the new one counts toward quorums, and older ones are fenced.

import type { CommandOf, CommandResult } from '../state/commands.ts';
import { incarnationOf } from '../state/incarnations.ts';
import type { Step } from '../state/step.ts';

export function applyReadmit(step: Step, { member: replica, incarnation }: Readmit): CommandResult {
  const { head, identity } = step.state;
  const known = incarnationOf(head, replica);
  if (incarnation > known) {
    head.incarnations = Array.from({ length: identity.memberCount }, (_, one) =>
      one === replica ? incarnation : incarnationOf(head, one),
    );
  }
  const { log } = step.state;
  log.readmissions = log.readmissions.filter(
    (one) => one.replica !== replica || one.incarnation > incarnation,
  );
  // Persisted before it counts: after a reboot the replica must not wait again for what it already knew.
  step.flush = true;
  fenceIfReplaced(step);
  return { type: 'done' };
}

/**
 * Fences this storage if a later incarnation of this replica was readmitted, which means that another storage has
 * replaced it.
 */
export function fenceIfReplaced({ state }: Step): void {
  const { head, identity } = state;
  if (incarnationOf(head, identity.memberId) > identity.incarnation) state.loss.isFenced = true;
}

export type Readmit = CommandOf<'readmit'>;

/** The primary reports the readmission as an event for operators. */
export function reportReadmitted({ state, outputs }: Step, { member: replica, incarnation }: Readmit): void {
  const { groupId, shard } = state.identity;
  const detail = { shard, member: replica, incarnation };
  outputs.push({ type: 'event', name: 'member-readmitted', subject: groupId, detail });
}
