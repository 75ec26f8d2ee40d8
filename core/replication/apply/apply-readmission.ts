// Applies a readmission: from here on the member's new storage counts, and an older one does not.

import type { Command, CommandResult } from '../state/commands.ts';
import { incarnationOf } from '../state/incarnations.ts';
import type { Step } from '../state/step.ts';

export function applyReadmit(step: Step, { member, incarnation }: Readmit): CommandResult {
  const { head, identity } = step.state;
  const known = incarnationOf(head, member);
  if (incarnation > known) {
    head.incarnations = Array.from({ length: identity.memberCount }, (_, one) =>
      one === member ? incarnation : incarnationOf(head, one),
    );
  }
  const { log } = step.state;
  log.readmissions = log.readmissions.filter((one) => one.member !== member || one.incarnation > incarnation);
  // Persisted before it counts: after a reboot the member must not wait again for what it already knew.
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

export type Readmit = Extract<Command, { type: 'readmit' }>;

/** The primary reports the readmission as an event for operators. */
export function reportReadmitted({ state, outputs }: Step, { member, incarnation }: Readmit): void {
  const { groupId, shard } = state.identity;
  const detail = { shard, member, incarnation };
  outputs.push({ type: 'event', name: 'member-readmitted', subject: groupId, detail });
}
