// Stores and removes a replica's rows (key-value entries and cached responses) and tombstones. Applied commands change
// rows through here, so that size totals, the next expiry and the state hash stay in step with the rows.
import { isKvEntryKey } from '../../sharding/entry-key.ts';
import { INLINE_BYTES_MAX, scheduleChunkSweep } from '../state/body-chunks.ts';
import { mixHash } from '../state/digest.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRowHead, readTombstone, setRow, setTombstone } from '../state/overlay.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import type { Step } from '../state/step.ts';
import type { Row, RowHead } from '../state/store.ts';
import { recordUse } from '../state/url-uses.ts';
import { isNewer, type Viewstamp } from '../state/viewstamp.ts';

/** The key-value entry (or variant) if it is live at this point of the log. */
export function liveRow(step: Step, key: string, variant: string, t: number): RowHead | undefined {
  const { overlay } = step.state;
  const row = readRowHead(overlay, step.store, { key, variant });
  if (row === undefined) return undefined;
  return visibilityOf(overlay, step.store, row, t).type === 'live' ? row : undefined;
}

export function storeRow(step: Step, row: Row): void {
  const { state, store } = step;
  const { overlay, head } = state;
  const old = readRowHead(overlay, store, row);
  if (old === undefined) head.entries += 1;
  else updateTotals(step, old, -1);
  updateTotals(step, row, 1);
  setRow(overlay, row, row);
  if (row.expireAt !== null && isKvEntryKey(row.key)) {
    state.nextExpiryAt = Math.min(state.nextExpiryAt ?? row.expireAt, row.expireAt);
  }
  const { born } = row;
  const held = row.isHeld ? ' held' : '';
  updateStateHash(
    step,
    `row ${row.key} ${row.variant} ${born.view}.${born.op} ${row.expireAt} ${row.bytes}${held}`,
  );
}

/** The row must exist. */
export function removeRow(step: Step, row: RowHead): void {
  const { head, primary } = step.state;
  head.entries -= 1;
  if (primary !== null && !isKvEntryKey(row.key)) recordUse(step, primary, row.key, false);
  updateTotals(step, row, -1);
  setRow(step.state.overlay, { key: row.key, variant: row.variant }, null);
  updateStateHash(step, `gone ${row.key} ${row.variant}`);
}

/** A tombstone is only ever replaced by a newer one. */
export function leaveTombstone(step: Step, key: string, stamp: Viewstamp, point: ApplyPoint): void {
  const { overlay } = step.state;
  const old = readTombstone(overlay, step.store, key);
  if (old !== undefined && !isNewer(stamp, old.stamp)) return;
  setTombstone(overlay, { key, stamp, t: point.t });
  updateStateHash(step, `tombstone ${key} ${stamp.view}.${stamp.op}`);
}

/**
 * Whether the entry is exempt from eviction under any policy: it has no TTL, or it is held. The total size of such
 * entries is limited when they are written (`wouldExceedCapacity`).
 */
export function isKept({ expireAt, isHeld }: Pick<RowHead, 'expireAt' | 'isHeld'>): boolean {
  return expireAt === null || isHeld === true;
}

function updateTotals(step: Step, row: RowHead, sign: 1 | -1): void {
  const { head } = step.state;
  if (isKvEntryKey(row.key)) {
    head.kvBytes += sign * row.bytes;
    if (isKept(row)) head.kvKeptBytes += sign * row.bytes;
  } else head.httpBytes += sign * row.bytes;
  if (sign < 0 && row.bytes > INLINE_BYTES_MAX) scheduleChunkSweep(step);
}

function updateStateHash(step: Step, text: string): void {
  step.state.head.stateHash = mixHash(step.state.head.stateHash, text);
}
