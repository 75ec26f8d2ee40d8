// Applies deletes, expiry, eviction, and the removal of purged rows. A tombstone (or the fill floor) then rejects cache
// fills of older data, so that a slow origin fetch never restores it.

import { isKvEntryKey, namespaceOf } from '../../sharding/entry-key.ts';
import { marksOfKey } from '../state/change-marks.ts';
import type { CommandOf, CommandResult } from '../state/commands.ts';
import { isAgeKnown, recordChange } from '../state/copies.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRowHead, readRowHeads } from '../state/overlay.ts';
import { isUseless, visibilityOf } from '../state/row-visibility.ts';
import type { Step } from '../state/step.ts';
import { isNewer, sameViewstamp } from '../state/viewstamp.ts';
import { intentOn } from '../transactions/intents.ts';
import { conditionFailure } from './apply-put.ts';
import { isKept, leaveTombstone, liveRow, removeRow } from './rows.ts';

export function applyDelete(step: Step, point: ApplyPoint, command: CommandOf<'delete'>): CommandResult {
  const { key } = command;
  const existing = liveRow(step, key, '', point.t);
  const failure = conditionFailure(step, command, existing);
  if (failure !== null) return failure;
  removeAll(step, point, key);
  return { type: 'deleted', existed: existing !== undefined };
}

/**
 * The primary proposed these removals from an earlier state, so each is checked again. It has no effect if the row was
 * written since, has not expired by logged time, is not purged, is non-evictable key-value data, or is a row that a
 * prepared intent depends on.
 */
export function applyRemoval(
  step: Step,
  point: ApplyPoint,
  command: CommandOf<'expire' | 'evict' | 'discard'>,
): CommandResult {
  const { overlay, head } = step.state;
  const row = readRowHead(overlay, step.store, command.address);
  const done: CommandResult = { type: 'done' };
  if (row === undefined || !sameViewstamp(row.viewstamp, command.viewstamp)) return done;
  if (command.type === 'expire' && (row.expireAt === null || row.expireAt > point.t)) return done;
  if (command.type === 'discard' && !isUseless(visibilityOf(overlay, step.store, row, point.t), point.t)) {
    return done;
  }
  if (command.type === 'evict' && isKvEntryKey(row.key) && isKept(row)) return done;
  const intent = intentOn(step, row.key);
  if (intent !== undefined && liveRow(step, row.key, '', intent.point.t) !== undefined) return done;
  removeRow(step, row);
  if (command.type === 'evict' && isKvEntryKey(row.key)) countEviction(step, point, row.key);
  // The copies of a purged row ended with the purge. Those of an expired response may have a longer stale window.
  const haveCopiesExpired = isKvEntryKey(row.key) && isAgeKnown(step, row);
  if (command.type === 'evict' || (command.type === 'expire' && !haveCopiesExpired))
    recordChange(step, point, marksOfKey(row.key));
  // The row's `born` rejected older fills, so a tombstone must take over. Below the fill floor no such fill is left.
  if (isNewer(row.born, head.fillFloor)) leaveTombstone(step, row.key, row.born, point);
  return done;
}

/** Every replica applies an op, some again after a restart. Only the primary that proposed it counts it. */
function countEviction({ state: { primary } }: Step, { stamp }: ApplyPoint, key: string): void {
  if (!primary?.pendingByOp.has(stamp.op)) return;
  const namespace = namespaceOf(key);
  primary.evicted.set(namespace, (primary.evicted.get(namespace) ?? 0) + 1);
}

/**
 * Removes every variant, and refuses those that are still being fetched. A URL without a row has no usable copy, since
 * each removal of a response has ended its copies.
 */
export function removeAll(
  step: Step,
  point: ApplyPoint,
  key: string,
  isAlwaysChange = isKvEntryKey(key),
): void {
  const rows = readRowHeads(step.state.overlay, step.store, key);
  for (const row of rows) removeRow(step, row);
  leaveTombstone(step, key, point.stamp, point);
  if (rows.length > 0 || isAlwaysChange) recordChange(step, point, marksOfKey(key));
}
