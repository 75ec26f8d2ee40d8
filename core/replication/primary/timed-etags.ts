// When a group begins to make etags from logged time (etag, fence). Members that run older code would make others, and
// refuse the command that begins it. So while one of them is heard, the group goes on as it did. Otherwise the command
// is logged ahead of the first write of a pair: a storage that was put back may be from before it, and a single write
// without it would get a fencing token that is too low.

import { ownItem } from '../state/command-queue.ts';
import type { Command } from '../state/commands.ts';
import { TIMED_ETAGS_PROTOCOL } from '../state/messages.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import type { ReplicaState } from '../state/replica-state.ts';

/** Call it before an entry is made from the queue. False: the queue must wait until a majority has been heard. */
export function settleEtags(state: ReplicaState, primary: PrimaryState): boolean {
  const { head, protocols, identity, log } = state;
  if (head.timedFrom > 0 || primary.isTimedLogged) return true;
  if (!primary.queue.some(({ item }) => makesEtags(item.command))) return true;
  // An empty log may be that of a reborn shard, whose tokens must be above the timed ones of the group before.
  if (log.last.op > 0) {
    if ([...protocols.values()].some((protocol) => protocol < TIMED_ETAGS_PROTOCOL)) return true;
    if (2 * (protocols.size + 1) <= identity.memberCount) return false;
  }
  const pending = ownItem({ type: 'timedEtags' });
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
