// The replicated state machine. Committed commands take effect here and nowhere else, in log order, in the same way on
// every replica. So an outcome may depend only on replicated state and the entry's timestamp (its "logged time"), never
// on a clock, the order of arrival, or the primary's memory. Changes go to the overlay (the in-memory write buffer) and
// into the rolling state hash.

import { slotOfKey } from '../../sharding/slot-map.ts';
import { assert } from '../state/assert.ts';
import type { Command, CommandResult } from '../state/commands.ts';
import { recordClockMark } from '../state/copies.ts';
import { mixHash } from '../state/digest.ts';
import { TOMBSTONE_TTL_MS } from '../state/limits.ts';
import type { ApplyPoint, LogEntry, LogItem } from '../state/log-entry.ts';
import { readLog } from '../state/op-log.ts';
import { readDedupe, setDedupe } from '../state/overlay.ts';
import type { Step } from '../state/step.ts';
import type { DedupeRow } from '../state/store.ts';
import type { Viewstamp } from '../state/viewstamp.ts';
import { meetsIntent } from '../transactions/intents.ts';
import { applyAtomic } from './apply-atomic.ts';
import { applyBound, applyBoundSettled } from './apply-bound.ts';
import { applyCede, isForCededKey } from './apply-cede.ts';
import { applyCommit, applyForget, applySettle } from './apply-commit.ts';
import { applyFill } from './apply-fill.ts';
import { applyHandover, isRejectedAsMoved } from './apply-handover.ts';
import { applyIncrement } from './apply-increment.ts';
import { applyFinish, applyPrepare } from './apply-prepare.ts';
import { applyFloor, applyPurge, leavesStamp } from './apply-purge.ts';
import { applyPut } from './apply-put.ts';
import { applyReadmit } from './apply-readmission.ts';
import { applyDelete, applyRemoval } from './apply-removal.ts';
import { applyTouch } from './apply-touch.ts';
import { isInDedupeWindow } from './compaction.ts';
import { recordHashMark } from './state-hash.ts';

const READ_BYTES = 1024 * 1024;

/**
 * Applies every committed entry that is not applied yet. `onApplied` gets each entry's results in item order.
 * O(items), plus the reads they need.
 */
export function applyCommitted(
  step: Step,
  onApplied: (entry: LogEntry, results: readonly CommandResult[]) => void,
): void {
  const { state, store } = step;
  const { head } = state;
  while (head.applied < head.commit) {
    const entries = readLog(state, store, head.applied + 1, READ_BYTES);
    assert(entries.length > 0, () => `committed op ${head.applied + 1} is not in the log`);
    for (const entry of entries) {
      if (entry.op > head.commit) break;
      onApplied(entry, applyEntry(step, entry));
    }
  }
}

function applyEntry(step: Step, entry: LogEntry): CommandResult[] {
  const { state } = step;
  const { head } = state;
  assert(entry.op === head.applied + 1, () => `op ${entry.op} cannot be applied after op ${head.applied}`);
  const stamp = { view: entry.view, op: entry.op };
  moveFillFloor(step, stamp, entry.t);
  const results = entry.items.map((item, index) => applyItem(step, { stamp, item: index, t: entry.t }, item));
  head.applied = entry.op;
  head.appliedT = entry.t;
  state.appliedView = entry.view;
  state.overlay.ops += 1;
  recordHashMark(state);
  return results;
}

/**
 * If a request id comes again within the deduplication window, nothing is done and the first result is returned
 * (`request-mismatch` if the command differs).
 */
function applyItem(step: Step, point: ApplyPoint, item: LogItem): CommandResult {
  const { state, store } = step;
  const { overlay } = state;
  const { reqId, digest } = item;
  const needsRow = reqId !== '' && !leavesStamp(item.command);
  const first = !needsRow ? undefined : readDedupe(overlay, store, reqId);
  if (first !== undefined && isInDedupeWindow(first, point.stamp.op, point.t)) {
    return first.digest === digest ? first.result : { type: 'request-mismatch' };
  }
  if (isRejectedAsMoved(step, item.command)) return { type: 'moved' };
  if (isForCededKey(step, item.command)) return { type: 'moved' };
  if (!('attempt' in item.command) && meetsIntent(step, item.command)) return { type: 'busy' };
  const result = applyCommand(step, point, item);
  if (result.type === 'moved') return result;
  if (needsRow) {
    setDedupe(overlay, { reqId, digest, result, op: point.stamp.op, t: point.t, ...slotOf(item.command) });
  }
  state.head.stateHash = mixHash(
    state.head.stateHash,
    `${point.stamp.op}.${point.item} ${reqId} ${digest} ${JSON.stringify(result)}`,
  );
  return result;
}

/** An atomic command is routed by the first of its keys, so that key's slot counts. */
function slotOf(command: Command): Pick<DedupeRow, 'slot'> {
  const key = command.type === 'atomic' ? command.writes[0]?.key : 'key' in command ? command.key : undefined;
  return key === undefined ? {} : { slot: slotOfKey(key) };
}

function applyCommand(step: Step, point: ApplyPoint, { reqId, command }: LogItem): CommandResult {
  switch (command.type) {
    case 'put':
      return applyPut(step, point, command);
    case 'increment':
      return applyIncrement(step, point, command);
    case 'touch':
      return applyTouch(step, point, command);
    case 'atomic':
      return applyAtomic(step, point, command);
    case 'prepare':
      return applyPrepare(step, point, command);
    case 'commit':
      return applyCommit(step, point, command);
    case 'finish':
      return applyFinish(step, point, command);
    case 'settle':
      return applySettle(step, point, command);
    case 'forget':
      return applyForget(step, point, command);
    case 'fill':
      return applyFill(step, point, command);
    case 'delete':
      return applyDelete(step, point, command);
    case 'purge':
      return applyPurge(step, point, reqId, command);
    case 'floor':
      return applyFloor(step, point, command);
    case 'expire':
    case 'evict':
    case 'discard':
      return applyRemoval(step, point, command);
    case 'bound':
      return applyBound(step, command);
    case 'boundSettled':
      return applyBoundSettled(step, command);
    case 'readmit':
      return applyReadmit(step, command);
    case 'take':
    case 'seal':
    case 'unseal':
    case 'open':
    case 'retire':
      return applyHandover(step, point, command);
    case 'cede':
      return applyCede(step, point, command.upTo);
    case 'timedEtags':
      step.state.head.timedFrom ||= point.stamp.op;
      return { type: 'done' };
    case 'viewStart':
      recordClockMark(step, point);
      return { type: 'done' };
  }
}

/**
 * Tombstones cannot be kept for ever, and an expiry by logged time alone is not safe: if the clock is set back between
 * a token and a purge, the tombstone could be deleted while the token still counts. So the log itself moves a floor. A
 * mark is set at an op; once more than 60 s of logged time have passed, fills with a token older than that op are
 * refused, and tombstones up to it may be deleted. A token that is still in time is never older than the mark, since
 * its `t` is not above the mark's. O(1).
 */
function moveFillFloor(step: Step, stamp: Viewstamp, t: number): void {
  const { head } = step.state;
  if (t - head.fillMarkT <= TOMBSTONE_TTL_MS) return;
  head.fillFloor = head.fillMark;
  head.fillMark = stamp;
  head.fillMarkT = t;
  if (head.fillFloor.op > 0) step.state.sweptAtOp = -Infinity;
}
