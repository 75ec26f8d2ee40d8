// Two-phase commit at a participant shard. `prepare` checks the writes like an atomic command and stores them as an
// intent, which locks their keys; `finish` applies or discards them. The rows cannot change in between, so both compute
// the same results.

import { chunksOf, scheduleChunkSweep } from '../state/body-chunks.ts';
import { marksOfKey } from '../state/change-marks.ts';
import type { CommandOf, CommandResult, EntryWrite, Prepare } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import { generationOf } from '../state/fence.ts';
import { hasMoved } from '../state/gate.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRowHead } from '../state/overlay.ts';
import { readRecord, setRecord } from '../state/records.ts';
import { commandBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import type { Row } from '../state/store.ts';
import {
  changedKeys,
  INTENT,
  type Intent,
  intentId,
  intentsOf,
  meetsIntent,
  storedWrite,
  writesOfIntent,
} from '../transactions/intents.ts';
import { expectOverdue } from '../transactions/overdue.ts';
import { applyWrite, checkAtomic } from './apply-atomic.ts';
import { removeAll } from './apply-removal.ts';
import { storeRow } from './rows.ts';

/**
 * Limits on intents, which replicas keep in memory. They must be the same on all replicas. The largest transaction
 * fits.
 */
const INTENTS_MAX = 1_024;
const INTENT_BYTES_MAX = 20 * 1024 * 1024;

export function applyPrepare(step: Step, point: ApplyPoint, command: Prepare): CommandResult {
  const { state, store } = step;
  const known = readRecord(step, INTENT, intentId(command));
  if (known !== undefined) return voteOf(step, known.point, writesOfIntent(known));
  if (hasMoved(step)) return { type: 'moved' };
  const bytes = commandBytes(command);
  if (meetsIntent(step, command) || !hasIntentCapacity(step, bytes)) return { type: 'contended' };
  const { attempt, part, home, patienceMs, writes } = command;
  const { failure, grownBy } = checkAtomic(step, point, writes);
  if (failure !== null) return failure;
  const hasTags = (write: EntryWrite) =>
    ('tags' in write && write.tags.length > 0) ||
    (readRowHead(state.overlay, store, { key: write.key, variant: '' })?.tags.length ?? 0) > 0;
  const intent: Intent = {
    attempt,
    part,
    home,
    point,
    dueT: point.t + patienceMs,
    writes: writes.map(storedWrite),
    chunks: chunksOf(command),
    bytes,
    reservedBytes: Math.max(0, grownBy),
    hasTags: writes.some(hasTags),
  };
  const vote = voteOf(step, point, writes);
  setRecord(step, INTENT, intentId(intent), intent);
  state.overlay.bytes += bytes;
  reserve(step, intent.reservedBytes);
  // From here on the transaction may be confirmed, so no reply may revalidate a cached copy of these keys.
  recordChange(step, point, changedKeys(intent).flatMap(marksOfKey));
  expectOverdue(step, intent.dueT);
  return vote;
}

/** The rows of such a part are persisted soon. Several parts would fill the overlays of all replicas at the same op. */
const LARGE_PART_KEYS = 200;

/**
 * Removes the intent, and applies its writes if it is the committed one. An intent from any other op comes from a
 * prepare that arrived twice, and is discarded.
 */
export function applyFinish(step: Step, point: ApplyPoint, command: CommandOf<'finish'>): CommandResult {
  const intent = readRecord(step, INTENT, intentId(command));
  if (intent === undefined) return { type: 'finished', op: null };
  const { op } = intent.point.stamp;
  setRecord(step, INTENT, intentId(intent), null);
  reserve(step, -intent.reservedBytes);
  if (intent.chunks.length > 0) scheduleChunkSweep(step);
  const writes = writesOfIntent(intent);
  if (command.committedOp === op) commitWrites(step, point, intent.point, writes);
  if (writes.length >= LARGE_PART_KEYS) step.state.overlay.isOverdue = true;
  scheduleExpiry(step, writes);
  return { type: 'finished', op };
}

function hasIntentCapacity(step: Step, bytes: number): boolean {
  const intents = [...intentsOf(step).values()];
  const total = intents.reduce((sum, intent) => sum + intent.bytes, bytes);
  return intents.length < INTENTS_MAX && total <= INTENT_BYTES_MAX;
}

function reserve({ state: { head } }: Step, bytes: number): void {
  head.kvBytes += bytes;
  head.kvKeptBytes += bytes;
}

/** The home shard stores these results, so they include the generation of their fencing tokens. */
function voteOf(step: Step, point: ApplyPoint, writes: readonly EntryWrite[]): CommandResult {
  const generation = generationOf(step.state.identity.groupId);
  const results = dryRun(step, point, writes).map(({ result }) =>
    result.type === 'deleted' ? result : { generation, ...result },
  );
  return { type: 'prepared', op: point.stamp.op, results };
}

function commitWrites(
  step: Step,
  point: ApplyPoint,
  prepared: ApplyPoint,
  writes: readonly EntryWrite[],
): void {
  for (const { write, row } of dryRun(step, prepared, writes)) {
    if (write.type === 'delete') removeAll(step, point, write.key);
    else if (row) {
      storeRow(step, write.type === 'touch' ? row : { ...row, born: point.stamp });
      recordChange(step, point, marksOfKey(write.key));
    }
  }
}

interface DryRunResult {
  readonly write: EntryWrite;
  readonly result: CommandResult;
  /** The row that the write stores, if any. */
  readonly row: Row | null | undefined;
}

/** Applies the writes to a copy of the state that has only their rows and no size limit. */
function dryRun(step: Step, point: ApplyPoint, writes: readonly EntryWrite[]): DryRunResult[] {
  const { state } = step;
  const rows = new Map(writes.map(({ key }) => [key, new Map(state.overlay.rows.get(key))]));
  const copy: Step = {
    ...step,
    state: {
      ...state,
      head: { ...state.head },
      limits: { ...state.limits, kvBytesMax: Infinity },
      recentChanges: { afterT: 0, list: [] },
      overlay: { ...state.overlay, rows, tombstones: new Map() },
    },
  };
  return writes.map((write) => {
    const before = rows.get(write.key)?.get('');
    const result = applyWrite(copy, point, write);
    const after = rows.get(write.key)?.get('');
    return { write, result, row: after === before ? undefined : after };
  });
}

/** Schedules the expiry of these rows, which was skipped while they were locked. */
function scheduleExpiry({ state, store }: Step, writes: readonly EntryWrite[]): void {
  for (const { key } of writes) {
    const expireAt = readRowHead(state.overlay, store, { key, variant: '' })?.expireAt ?? null;
    if (expireAt !== null) state.nextExpiryAt = Math.min(state.nextExpiryAt ?? expireAt, expireAt);
  }
}
