// Converts the single row of the `head` table, which holds a replica's durable metadata (identity, view, commit and
// apply positions, size totals), to the `DurableHead` that the replication core boots from. Names that end in T are log
// timestamps.
import type { DurableHead } from '../../core/replication/state/store.ts';
import type { LogEnds } from './log-table.ts';

export type HeadRow = {
  groupId: string;
  shard: number;
  memberId: number;
  memberCount: number;
  incarnation: number;
  epoch: number;
  view: number;
  floorView: number;
  floorOp: number;
  commit: number;
  applied: number;
  appliedT: number;
  fillFloorView: number;
  fillFloorOp: number;
  fillMarkView: number;
  fillMarkOp: number;
  fillMarkT: number;
  httpBytes: number;
  kvBytes: number;
  kvKeptBytes: number;
  entries: number;
  stateHash: number;
  boundMs: number;
  boundSince: number;
  boundMaxMs: number;
  changedT: number;
  clockT: number;
  /**
   * The value of `appliedT` when `changedT` and `clockT` were last written. Older code updates `appliedT` without them.
   */
  notedT: number;
  /** JSON; null before any readmission. */
  incarnations: string | null;
  /** JSON (change-store.ts); null if no list of changes is kept. */
  changes: string | null;
};

/** The parts of the head that are not in its row. */
type HeadFacts = Pick<DurableHead, 'isInstalling' | 'forsaken' | 'aheadMs' | 'timedFrom'>;

export function headFromRow(row: HeadRow, log: LogEnds, facts: HeadFacts): DurableHead {
  const { groupId, shard, memberId, memberCount, incarnation, epoch } = row;
  const { commit, applied, appliedT, fillMarkT, httpBytes, kvBytes, kvKeptBytes, entries, stateHash } = row;
  return {
    identity: { groupId, shard, memberId, memberCount, incarnation, epoch },
    view: row.view,
    lastLogged: { view: log.last.view, op: log.last.op },
    lastT: log.lastT ?? appliedT,
    firstOp: log.before.op + 1,
    beforeFirst: { view: log.before.view, op: log.before.op },
    logBytes: log.bytes,
    floor: { view: row.floorView, op: row.floorOp },
    ...facts,
    commit,
    applied,
    appliedT,
    fillFloor: { view: row.fillFloorView, op: row.fillFloorOp },
    fillMark: { view: row.fillMarkView, op: row.fillMarkOp },
    fillMarkT,
    httpBytes,
    kvBytes,
    kvKeptBytes,
    entries,
    stateHash,
    boundMs: row.boundMs,
    boundSince: row.boundSince,
    boundMaxMs: row.boundMaxMs,
    // Older code did not record what changed, so anything may have.
    changedT: row.notedT === appliedT ? row.changedT : appliedT,
    clockT: row.notedT === appliedT ? row.clockT : appliedT,
    incarnations: row.incarnations === null ? [] : JSON.parse(row.incarnations),
  };
}
