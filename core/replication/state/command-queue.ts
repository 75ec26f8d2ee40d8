// The primary's queue of commands that are not logged yet.
//
// A log entry costs each replica a row, whatever it holds. So while stored responses are not read (for example, a
// crawler fetches them), fills wait a moment for more fills: their clients already have the responses. Removals of
// responses wait with them.

import { isKvEntryKey } from '../../sharding/entry-key.ts';
import { type Command, isPlainFill } from './commands.ts';
import { dependsOnClock } from './copies.ts';
import { commandDigest } from './digest.ts';
import type { PendingItem, PrimaryState } from './primary-state.ts';
import { isNormal, isRoundDue } from './replica-predicates.ts';
import type { ReplicaState } from './replica-state.ts';
import { itemBytes } from './sizes.ts';
import { type Step, setTimer } from './step.ts';

/** Queues a command of the primary itself: no caller waits for it, and no request id remembers it. */
export function propose(primary: PrimaryState, command: Command): PendingItem {
  const pending = internalItem(command);
  enqueue(primary, pending);
  return pending;
}

export function internalItem(command: Command): PendingItem {
  const item = { reqId: '', digest: commandDigest(command), command };
  return { item, bytes: itemBytes(item), clients: [] };
}

export function enqueue(primary: PrimaryState, pending: PendingItem): void {
  if (!primary.isClockMarked && dependsOnClock(pending.item.command)) {
    primary.isClockMarked = true;
    propose(primary, { type: 'viewStart' });
  }
  primary.queue.push(pending);
  primary.queueBytes += pending.bytes;
  primary.pendingCount += 1;
  const { reqId, command } = pending.item;
  primary.batching.isUrgent ||= !mayWaitForMore(command);
  primary.mayHavePrepares ||= command.type === 'prepare';
  if (reqId !== '' && !primary.pendingByReqId.has(reqId)) primary.pendingByReqId.set(reqId, pending);
}

/** After replies were sent, the next batch waits for the next turn, because its transaction would hold them back. */
export function armBatch(step: Step, primary: PrimaryState): void {
  const isDue = primary.queue.length > 0 || isRoundDue(step.state, primary);
  if (!isDue || primary.batchArmed || !isNormal(step.state)) return;
  primary.batchArmed = true;
  setTimer(step, 'batch', 0);
}

export function mayWaitForMore(command: Command): boolean {
  const isRemoval = command.type === 'expire' || command.type === 'evict';
  return isPlainFill(command) || (isRemoval && !isKvEntryKey(command.address.key));
}

/** Whether the queue should wait for more. If so, a timer ends the wait. */
export function waitsForMore(step: Step, primary: PrimaryState): boolean {
  const { timers, limits } = step.state;
  const { queue, batching } = primary;
  const { isUrgent, loggedAt, unread } = batching;
  if (queue.length === 0 || isUrgent || unread < limits.unreadFills) return false;
  if (primary.queueBytes >= limits.batchFillsBytes) return false;
  const waitMs = loggedAt + limits.batchFillsMs - step.nowMs;
  // A clock that was set back must not make the wait longer.
  if (waitMs <= 0 || waitMs > limits.batchFillsMs) return false;
  if (!timers.has('batch')) setTimer(step, 'batch', waitMs);
  return true;
}

/**
 * Reading a queued response ends the wait. Returns true if the read must be served after the response is logged.
 * O(items of an entry).
 */
export function expediteQueuedFill({ limits }: ReplicaState, primary: PrimaryState, key: string): boolean {
  const { queue, batching } = primary;
  if (batching.isUrgent || batching.unread < limits.unreadFills) return false;
  if (!queue.some(({ item: { command } }) => command.type === 'fill' && command.key === key)) return false;
  batching.isUrgent = true;
  return true;
}
