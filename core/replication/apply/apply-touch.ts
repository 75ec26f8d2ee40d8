// Applies touches. A touch changes only an entry's expiry; clients use it to extend locks and sessions.

import { marksOfKey } from '../state/change-marks.ts';
import type { CommandOf, CommandResult } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import { etagOf } from '../state/etag.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRows } from '../state/overlay.ts';
import type { Step } from '../state/step.ts';
import { conditionFailure, wouldExceedCapacity } from './apply-put.ts';
import { liveRow, storeRow } from './rows.ts';

export function applyTouch(
  step: Step,
  point: ApplyPoint,
  { key, condition, ttlMs }: CommandOf<'touch'>,
): CommandResult {
  const existing = liveRow(step, key, '', point.t);
  const failure = conditionFailure(step, { key, condition }, existing);
  if (failure !== null) return failure;
  const row = readRows(step.state.overlay, step.store, key).find(({ variant }) => variant === '');
  if (existing === undefined || row === undefined) return { type: 'touched', etag: null };
  const writer = row.carried && { generation: row.carried.generation };
  if (ttlMs === 'keep') return { type: 'touched', etag: etagOf(row, step.state), ...writer };
  const touched = { ...row, expireAt: ttlMs === null ? null : point.t + ttlMs };
  if (wouldExceedCapacity(step, touched)) return { type: 'full' };
  storeRow(step, touched);
  recordChange(step, point, marksOfKey(row.key));
  return { type: 'touched', etag: etagOf(row, step.state), ...writer };
}
