// Upgrades a group from ETags made from the op (log index) to ETags made from the log timestamp (etag.ts, fence.ts).
// Replicas that run older code would make different ETags, and refuse the command that switches. So while one of them
// is in contact, the group keeps the old form. Otherwise the command is logged ahead of the first key-value write: a
// storage that was rolled back may be from before it, and a single write without it would get a fencing token that is
// too low.

import { internalItem } from '../state/command-queue.ts';
import type { Command } from '../state/commands.ts';
import { TIMED_ETAGS_PROTOCOL } from '../state/messages.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import type { ReplicaState } from '../state/replica-state.ts';

/**
 * Puts `timedEtags` at the head of the queue if the switch is due. Call it before a log entry is made. Returns false if
 * the queue must wait until the protocols of a majority are known.
 */
export function settleEtags(state: ReplicaState, primary: PrimaryState): boolean {
  const { head, protocols, identity, log } = state;
  if (head.timedFrom > 0 || primary.isTimedLogged) return true;
  if (!primary.queue.some(({ item }) => makesEtags(item.command))) return true;
  // An empty log may be that of a shard after a reset, whose tokens must be above the timed ones of the group before.
  if (log.last.op > 0) {
    if ([...protocols.values()].some((protocol) => protocol < TIMED_ETAGS_PROTOCOL)) return true;
    if (2 * (protocols.size + 1) <= identity.memberCount) return false;
  }
  const pending = internalItem({ type: 'timedEtags' });
  primary.isTimedLogged = true;
  primary.queue.unshift(pending);
  primary.queueBytes += pending.bytes;
  primary.pendingCount += 1;
  return true;
}

export function makesEtags({ type }: Command): boolean {
  return (
    type === 'put' || type === 'increment' || type === 'atomic' || type === 'prepare' || type === 'commit'
  );
}
