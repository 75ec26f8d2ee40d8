// Replays the committed log with the model and compares. Every acknowledged write is in the log and took effect once,
// with the result that the client got. Every read shows the state of the op that it names. The order of the log fits
// real time. The log is the witness, so no search is needed; `linearizable.ts` checks without it.

import type { LiveRow } from '../../../core/replication/state/client-requests.ts';
import type { CommandResult } from '../../../core/replication/state/commands.ts';
import { DEDUPE_TTL_MS } from '../../../core/replication/state/limits.ts';
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import type { ObservedHistory, ObservedRead, ObservedWrite } from '../clients/history.ts';
import { COUNTER } from '../clients/keys.ts';
import { must } from '../engine/violation.ts';
import { type Expected, type LiveModelRow, Model } from './model.ts';

interface AppliedCommand {
  readonly op: number;
  readonly t: number;
  readonly expected: Expected;
}

/** `shard`: the group of this log. `history`: what clients saw of it. */
export function checkReplay(
  history: ObservedHistory,
  committed: readonly LogEntry[],
  {
    shard,
    groupId,
    observeOp = () => {},
    stamped = new Set(),
  }: {
    readonly shard: number;
    readonly groupId?: string;
    /** Gets the state after each op, and at 0 the state before any. */
    readonly observeOp?: (op: number, model: Model) => void;
    /** `OP.ITEM` of the purges that left a stamp. */
    readonly stamped?: ReadonlySet<string>;
  },
): Model {
  const applied = new Map<string, AppliedCommand>();
  const observedResults = new Map(history.writes.map((write) => [write.reqId, write.result]));
  const model = new Model(groupId);
  const readsByOp = Map.groupBy(history.reads, ({ bookmark }) => bookmark.op);
  for (const read of history.reads) {
    must(
      read.bookmark.op <= committed.length,
      'I2',
      () => `a read saw op ${read.bookmark.op}, which was never committed`,
    );
  }
  const checkReadsAt = (op: number): void => {
    for (const read of readsByOp.get(op) ?? []) checkRead(read, model);
    observeOp(op, model);
  };
  checkReadsAt(0);
  for (const entry of committed) {
    for (let item = 0; item < entry.items.length; item++) {
      const { reqId, command } = entry.items[item] as LogEntry['items'][number];
      const first = applied.get(reqId);
      // A purge's id is removed with its stamp, so a late retry may purge again.
      const purgesAgain = first && entry.t - first.t >= DEDUPE_TTL_MS && stamped.has(`${entry.op}.${item}`);
      if (first && !purgesAgain) continue;
      const expected = model.apply(entry, item, command, observedResults.get(reqId) ?? null);
      if (reqId !== '' && !first && expected?.type !== 'moved')
        applied.set(reqId, { op: entry.op, t: entry.t, expected });
    }
    checkReadsAt(entry.op);
  }
  for (const write of history.writes) checkWrite(write, applied.get(write.reqId));
  checkRealTime(history, applied, shard);
  return model;
}

/** The rows that this read should return, at the time given in its reply. */
function expectedBy({ key, t, variant }: ObservedRead, model: Model): LiveModelRow[] {
  const live = model.live(key, t);
  return variant === null ? live : live.filter((row) => row.variant === variant);
}

/** Whether the read saw exactly these rows. */
export function showsState(read: ObservedRead, model: Model): boolean {
  if (model.hasCeded(read.key)) return false;
  const expected = expectedBy(read, model);
  const { rows } = read;
  const isSame = (row: LiveRow, expectedRow: LiveModelRow | undefined): boolean =>
    expectedRow !== undefined &&
    row.value.meta === expectedRow.meta &&
    numberIn(row) === expectedRow.number &&
    (row.staleFrom !== null) === expectedRow.isStale;
  return rows.length === expected.length && rows.every((row, i) => isSame(row, expected[i]));
}

function checkRead(read: ObservedRead, model: Model): void {
  const { rows } = read;
  must(
    !model.hasCeded(read.key),
    'I9',
    () => `${read.key} was read at op ${read.bookmark.op} of a group that had ceded it`,
  );
  must(showsState(read, model), 'I5', () => {
    const expected = expectedBy(read, model);
    const seen = rows.map(({ value, staleFrom }) => `${value.meta}${staleFrom === null ? '' : ' (stale)'}`);
    const expectedRow = expected.map(({ meta, isStale }) => `${meta}${isStale ? ' (stale)' : ''}`);
    return `a read of ${read.key} at op ${read.bookmark.op} saw [${seen}] where [${expectedRow}] was`;
  });
}

/** The counter's value; null if the row is not a counter. */
function numberIn({ value: { meta, body } }: LiveRow): number | null {
  return meta === COUNTER && body.type === 'inline' ? Number(String.fromCharCode(...body.bytes)) : null;
}

/** I2, I6: the write is in the log once, and its result is that of the first occurrence. */
function checkWrite(write: ObservedWrite, applied: AppliedCommand | undefined): void {
  const { reqId, result, bookmark } = write;
  must(
    !write.isRefused || applied === undefined,
    'I6',
    () => `${reqId} was refused, but is in the committed log`,
  );
  // What a repeated purge promises is checked by the versions that readers get.
  if (result === null || bookmark === null || write.isRepeatedPurge) return;
  must(applied !== undefined, 'I2', () => `${reqId} was acknowledged, but is not in the committed log`);
  must(applied.op <= bookmark.op, 'I7', () => `the bookmark of ${reqId} does not cover it`);
  const { expected } = applied;
  if (expected?.type === 'exactly') {
    must(
      sameResult(result, expected.result),
      'I6',
      () => `${reqId} received ${JSON.stringify(result)}, but it did ${JSON.stringify(expected.result)}`,
    );
  } else if (expected?.type === 'fill') {
    const tooOld = result.type === 'fill-refused' && result.reason === 'token-below-floor';
    const accepted = result.type === 'filled';
    must(
      accepted === expected.accepted || tooOld,
      'I10',
      () =>
        `${reqId} received ${JSON.stringify(result)}, but its token ${expected.accepted ? 'was good' : 'was older than what happened since'}`,
    );
  }
}

function sameResult(a: CommandResult, b: CommandResult): boolean {
  return a === b || JSON.stringify(a, Object.keys(a).sort()) === JSON.stringify(b, Object.keys(b).sort());
}

/** I5: if one write was acknowledged before another was sent, it comes first in the log. */
function checkRealTime(
  history: ObservedHistory,
  applied: ReadonlyMap<string, AppliedCommand>,
  shard: number,
): void {
  const points: { at: number; invoked: boolean; op: number; what: string }[] = [];
  for (const { reqId, invokedAt, repliedAt, isRepeatedPurge } of history.writes) {
    const op = applied.get(reqId)?.op;
    if (op === undefined || isRepeatedPurge) continue;
    points.push({ at: invokedAt, invoked: true, op, what: reqId });
    if (repliedAt !== null) points.push({ at: repliedAt, invoked: false, op, what: reqId });
  }
  for (const { purgeId, invokedAt, repliedAt, bookmarks } of history.purges) {
    const bookmark = bookmarks.get(shard);
    if (repliedAt === null || bookmark === undefined) continue;
    points.push({ at: invokedAt, invoked: true, op: bookmark.op, what: purgeId });
    points.push({ at: repliedAt, invoked: false, op: bookmark.op, what: purgeId });
  }
  for (const { level, invokedAt, repliedAt, bookmark, key } of history.reads) {
    if (level === 'linearizable') points.push({ at: invokedAt, invoked: true, op: bookmark.op, what: key });
    // Whatever a client saw, at any level, was committed, so all later reads must find it.
    points.push({ at: repliedAt, invoked: false, op: bookmark.op, what: key });
  }
  points.sort((a, b) => a.at - b.at);
  let newest = { op: 0, what: 'the beginning' };
  for (const { invoked, op, what } of points) {
    if (!invoked) newest = op > newest.op ? { op, what } : newest;
    else
      must(
        op >= newest.op,
        'I5',
        () => `${what} at op ${op} began after ${newest.what} had shown op ${newest.op}`,
      );
  }
}
