// Delays writes while capacity can still be reclaimed. Purged and expired entries count against a shard's limit until
// they are removed, and `full` is a final result. So a write that may not fit is not logged while such entries may be
// stored: it waits a moment, and their removal goes first. Commands behind it wait too, so that none overtakes another.
// Only the primary's timing is decided here, never a result.
import { isKvEntryKey } from '../../sharding/entry-key.ts';
import type { Command } from '../state/commands.ts';
import { groupTime } from '../state/group-time.ts';
import { readNextExpiry, readRowHead } from '../state/overlay.ts';
import type { PendingItem, PrimaryState } from '../state/primary-state.ts';
import { commandBytes, rowBytes } from '../state/sizes.ts';
import { type Step, setTimer } from '../state/step.ts';
import { mayHoldPurged } from './discard.ts';

/** After this long the write is logged regardless. It is less than a caller waits before it tries another replica. */
const CAPACITY_WAIT_MS = 1_000;
/** The digits of a safe integer, and its sign. */
const COUNTER_BYTES = 17;

/**
 * Whether the next entry must hold only the primary's own commands. If so, a timer ends the wait. O(commands of that entry
 * and of those in flight).
 */
export function waitsForCapacity(step: Step, primary: PrimaryState): boolean {
  const { state, nowMs } = step;
  const next = primary.queue.slice(0, state.limits.entryItemsMax);
  if (!mayOverflow(step, primary, next) || !(mayHoldPurged(state, primary) || holdsExpired(step))) {
    primary.capacityWantedAt = null;
    return false;
  }
  primary.capacityWantedAt ??= nowMs;
  const waitMs = primary.capacityWantedAt + CAPACITY_WAIT_MS - nowMs;
  // A clock that was set back must not make the wait longer.
  if (waitMs <= 0 || waitMs > CAPACITY_WAIT_MS) return false;
  if (!state.timers.has('batch')) setTimer(step, 'batch', waitMs);
  return true;
}

/** Entries that were removed in memory count until that is persisted. */
export function holdsExpired({ state, store, nowMs }: Step): boolean {
  return (readNextExpiry(state.overlay, store, 0) ?? Infinity) <= groupTime(state, nowMs);
}

function mayOverflow(step: Step, { pendingByOp }: PrimaryState, next: readonly PendingItem[]): boolean {
  const { head, limits } = step.state;
  const growthOf = (items: readonly PendingItem[]): number =>
    items.reduce((sum, { item }) => sum + keptBytesAtMost(step, item.command), 0);
  let growth = growthOf(next);
  if (growth === 0) return false;
  for (const inFlight of pendingByOp.values()) growth += growthOf(inFlight);
  return head.kvKeptBytes + growth > limits.kvBytesMax;
}

/** An upper bound on the bytes that the command adds to the data that is never evicted. */
function keptBytesAtMost(step: Step, command: Command): number {
  switch (command.type) {
    case 'put': {
      const { key, value, ttlMs, hold } = command;
      const mayBeKept = isKvEntryKey(key) && (typeof ttlMs !== 'number' || hold === true);
      return mayBeKept ? rowBytes({ key, variant: '' }, value) : 0;
    }
    case 'increment':
      return commandBytes(command) + COUNTER_BYTES;
    case 'touch': {
      if (command.ttlMs !== null) return 0;
      return readRowHead(step.state.overlay, step.store, { key: command.key, variant: '' })?.bytes ?? 0;
    }
    case 'atomic':
    case 'prepare':
    case 'commit':
      return command.writes.reduce((sum, write) => sum + keptBytesAtMost(step, write), 0);
    default:
      return 0;
  }
}
