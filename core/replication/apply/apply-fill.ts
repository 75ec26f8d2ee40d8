// Applies cache fills: commands that store a response fetched from the origin. It is stored only if its key was not
// written or purged since the fetch began; the fill token records that log position. Acceptance depends on the token
// and on replicated state alone, never on who holds a lease. (Nishtala et al. 2013 §3.2.1 uses leases against stale
// sets: there memory decides, here the log does.)

import { marksOfKey } from '../state/change-marks.ts';
import type { CommandOf, CommandResult, FillRefusal } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import { TOMBSTONE_TTL_MS } from '../state/limits.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRowHeads, readTombstone } from '../state/overlay.ts';
import { isPurgedSince, visibilityOf } from '../state/row-visibility.ts';
import { rowBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import type { RowHead } from '../state/store.ts';
import { compareViewstamps, isNewer } from '../state/viewstamp.ts';
import { removeAll } from './apply-removal.ts';
import { affectsCachedCopies } from './fill-changes.ts';
import { removeRow, storeRow } from './rows.ts';

type Fill = CommandOf<'fill'>;

/**
 * The row's `born` is the position at which its token was issued, not that of the fill: later purges and fills are
 * compared with it.
 */
export function applyFill(step: Step, point: ApplyPoint, command: Fill): CommandResult {
  const { key, variant, value, token, ttlMs, tags, purges = false } = command;
  const siblings = readRowHeads(step.state.overlay, step.store, key);
  const reason = rejectionReason(step, point, command, siblings);
  // The fill is not compared with its own purge. The tombstone refuses fetches that began before it.
  if (purges) removeAll(step, point, key);
  if (reason !== null) return { type: 'fill-refused', reason };

  if (siblings.length > 0 && affectsCachedCopies(step, point, command))
    recordChange(step, point, marksOfKey(key));
  if (!purges) evictVariants(step, point, command, siblings);
  if (siblings.some((row) => row.variant === variant)) step.state.overlay.refills += 1;
  storeRow(step, {
    key,
    variant,
    viewstamp: point.stamp,
    item: point.item,
    born: { view: token.view, op: token.op },
    writtenAt: point.t,
    expireAt: point.t + ttlMs,
    tags,
    bytes: rowBytes({ key, variant }, value),
    value,
  });
  return { type: 'filled' };
}

/** True if a purge by tag, by prefix or of everything has come after the token, or its stamp may be forgotten. */
export function isOutdatedByPurge(
  { state, store }: Step,
  fill: Pick<Fill, 'key' | 'tags' | 'token'>,
): boolean {
  return isBelowFloor(state, fill) || isPurgedSince(state.overlay, store, fill, fill.token);
}

function isBelowFloor({ floor, head }: Step['state'], { token }: Pick<Fill, 'token'>): boolean {
  return isNewer(floor, token) || isNewer(head.fillFloor, token);
}

function rejectionReason(
  step: Step,
  point: ApplyPoint,
  fill: Fill,
  siblings: readonly RowHead[],
): FillRefusal | null {
  const { identity, overlay } = step.state;
  const { token, key } = fill;
  if (token.groupId !== identity.groupId) return 'foreign-group';
  if (point.t < token.t) return 'time-went-back';
  if (point.t - token.t > TOMBSTONE_TTL_MS) return 'token-expired';
  if (isBelowFloor(step.state, fill)) return 'token-below-floor';
  const tombstone = readTombstone(overlay, step.store, key);
  if (tombstone !== undefined && isNewer(tombstone.stamp, token)) return 'purged-since-token';
  if (isPurgedSince(overlay, step.store, fill, token)) return 'purged-since-token';
  if (siblings.some((row) => isNewer(row.born, token))) return 'written-since-token';
  return null;
}

/**
 * Removes the key's purged variants, since the key is written anyway, and evicts the oldest other one if the limit on
 * variants is reached. Only one, because a fill without a limit may follow those with a higher one.
 */
function evictVariants(step: Step, point: ApplyPoint, fill: Fill, siblings: readonly RowHead[]): void {
  const { variant, variantsMax = 16 } = fill;
  const { overlay } = step.state;
  const others: RowHead[] = [];
  for (const row of siblings) {
    if (row.variant === variant) continue;
    if (visibilityOf(overlay, step.store, row, point.t).type === 'purged') removeRow(step, row);
    else others.push(row);
  }
  if (others.length < variantsMax) return;
  const [oldest] = others.sort((a, b) => compareViewstamps(a.viewstamp, b.viewstamp) || a.item - b.item);
  if (oldest === undefined) return;
  removeRow(step, oldest);
  recordChange(step, point, marksOfKey(oldest.key));
}
