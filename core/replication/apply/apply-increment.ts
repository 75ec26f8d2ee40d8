// Applies increments. The shard computes the sum, so no client has to read first. The stored value stays text that all
// other calls can read and write: a decimal integer without leading zeros or a plus sign, and no larger than a JSON
// number holds exactly.

import { marksOfKey } from '../state/change-marks.ts';
import type { Body, CommandOf, CommandResult } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import { etagOf } from '../state/etag.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRows } from '../state/overlay.ts';
import { bodyBytes, rowBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import type { Row } from '../state/store.ts';
import { conditionFailure, wouldExceedCapacity } from './apply-put.ts';
import { liveRow, storeRow } from './rows.ts';

/** Characters of the longest safe integer: "-9007199254740991". */
export const INTEGER_BYTES_MAX = 17;

/** Returns the row after the increment, or the reason why it fails. An existing entry keeps its TTL, tags and type. */
export function computeIncrement(
  step: Step,
  point: ApplyPoint,
  command: CommandOf<'increment'>,
): { readonly type: 'row'; readonly row: Row; readonly sum: number } | CommandResult {
  const { key, by, ttlMs } = command;
  const existing = liveRowWithValue(step, key, point.t);
  const failure = conditionFailure(step, command, existing);
  if (failure !== null) return failure;
  const before = existing === undefined ? 0 : parseStoredInteger(existing.value.body);
  if (existing !== undefined && before === null)
    return { type: 'not-an-integer', etag: etagOf(existing, step.state) };
  const sum = (before ?? 0) + by;
  if (!Number.isSafeInteger(sum)) {
    return { type: 'out-of-range', etag: existing === undefined ? null : etagOf(existing, step.state) };
  }
  const value = { meta: existing?.value.meta ?? command.meta, body: textBody(String(sum)) };
  const address = { key, variant: '' };
  const newExpiry = ttlMs === null ? null : point.t + ttlMs;
  const row: Row = {
    ...address,
    viewstamp: point.stamp,
    item: point.item,
    born: point.stamp,
    writtenAt: point.t,
    expireAt: existing === undefined ? newExpiry : existing.expireAt,
    tags: existing?.tags ?? command.tags,
    bytes: rowBytes(address, value),
    value,
    ...(existing?.isHeld && { isHeld: true }),
  };
  return { type: 'row', row, sum };
}

export function applyIncrement(
  step: Step,
  point: ApplyPoint,
  command: CommandOf<'increment'>,
): CommandResult {
  const made = computeIncrement(step, point, command);
  if (made.type !== 'row') return made;
  const { row, sum } = made;
  if (wouldExceedCapacity(step, row)) return { type: 'full' };
  storeRow(step, row);
  recordChange(step, point, marksOfKey(row.key));
  return { type: 'incremented', value: sum, etag: etagOf(row, step.state) };
}

function liveRowWithValue(step: Step, key: string, t: number): Row | undefined {
  if (liveRow(step, key, '', t) === undefined) return undefined;
  return readRows(step.state.overlay, step.store, key).find(({ variant }) => variant === '');
}

/** Returns null unless the body is a safe decimal integer without leading zeros or a plus sign. */
export function parseStoredInteger(body: Body): number | null {
  if (body.type !== 'inline' || bodyBytes(body) > INTEGER_BYTES_MAX) return null;
  const text = String.fromCharCode(...body.bytes);
  if (!/^(?:0|-?[1-9]\d*)$/.test(text)) return null;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : null;
}

/** The text must be ASCII. */
function textBody(text: string): Body {
  return { type: 'inline', bytes: Uint8Array.from(text, (character) => character.charCodeAt(0)) };
}
