// The replicated log. Entries are appended at one end and compacted at the other once they are applied. Entries at its
// tail are removed only if a newer view contradicts them. The newest entries are kept in memory too, because a step
// cannot read back what it is about to write.
import { assert } from './assert.ts';
import { chunksOf, INLINE_BYTES_MAX, scheduleChunkSweep } from './body-chunks.ts';
import { readmissionsOf } from './incarnations.ts';
import type { LogEntry } from './log-entry.ts';
import type { LogEnd } from './messages.ts';
import type { ReplicaState, TailEntry } from './replica-state.ts';
import { entryBytes } from './sizes.ts';
import type { Step } from './step.ts';
import type { ReplicaStore } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

/** Applied entries stay in memory for backups that are a little slower than the majority. */
const TAIL_ENTRIES = 32;
const TAIL_BYTES = 2 * 1024 * 1024;

/** Entries must continue the log: `op` by one, `t` strictly upwards. O(entries). */
export function appendToLog(step: Step, entries: readonly LogEntry[]): void {
  const { log, chunksInUse } = step.state;
  for (const entry of entries) {
    assert(entry.op === log.last.op + 1, () => `op ${entry.op} cannot follow op ${log.last.op}`);
    log.last = { view: entry.view, op: entry.op };
    log.lastT = entry.t;
    const bytes = entryBytes(entry);
    log.bytes += bytes;
    log.tail.push({ entry, bytes });
    for (const { command } of entry.items) for (const hash of chunksOf(command)) chunksInUse.delete(hash);
    const readmissions = readmissionsOf(entry);
    if (readmissions.length > 0) log.readmissions = [...log.readmissions, ...readmissions];
  }
  if (entries.length > 0) step.writes.push({ type: 'append', entries });
}

/**
 * Removes the entries from `fromOp` on, because a newer view contradicts them. That never happens to committed
 * entries (invariant I1). It is checked, since an acknowledged write would be lost otherwise. O(entries removed).
 */
export function truncateSuffix(step: Step, fromOp: number): void {
  const { state, store } = step;
  const { log, head } = state;
  assert(fromOp > head.commit, () => `op ${fromOp} is contradicted, but ${head.commit} ops are committed`);
  const last = viewstampAt(state, store, fromOp - 1);
  assert(last !== undefined, () => `op ${fromOp - 1} is missing before a contradicted one`);
  for (let op = fromOp; op <= log.last.op; op++) {
    const bytes = inTail(state, op)?.bytes ?? store.logHeaders(op, 1)[0]?.bytes ?? 0;
    log.bytes -= bytes;
    if (bytes > INLINE_BYTES_MAX) scheduleChunkSweep(step);
  }
  log.lastT = inTail(state, last.op)?.entry.t ?? store.logHeaders(last.op, 1)[0]?.t ?? head.appliedT;
  while ((log.tail.at(-1)?.entry.op ?? 0) >= fromOp) log.tail.pop();
  log.readmissions = log.readmissions.filter(({ op }) => op < fromOp);
  log.last = last;
  step.writes.push({ type: 'truncateSuffix', fromOp });
}

/** The viewstamp of `op`; undefined if it is before the log's beginning or after its end. O(1) or one read. */
export function viewstampAt(state: ReplicaState, store: ReplicaStore, op: number): Viewstamp | undefined {
  const { log } = state;
  if (op === log.last.op) return log.last;
  if (op === log.before.op) return log.before;
  if (op < log.before.op || op > log.last.op) return undefined;
  const view = inTail(state, op)?.entry.view ?? store.viewAt(op);
  return view === undefined ? undefined : { view, op };
}

/** The logged time of `op`; undefined if the log does not hold it. O(1) or one read. */
export function timeAt(state: ReplicaState, store: ReplicaStore, op: number): number | undefined {
  const { log } = state;
  if (op <= log.before.op || op > log.last.op) return undefined;
  return op === log.last.op ? log.lastT : (inTail(state, op)?.entry.t ?? store.logHeaders(op, 1)[0]?.t);
}

export function logEndOf({ log, view }: ReplicaState): LogEnd | undefined {
  return log.last.view === view && log.last.op > log.before.op
    ? { op: log.last.op, t: log.lastT }
    : undefined;
}

/**
 * Entries from `fromOp` on: at least one if there is one, then as many as fit in `bytesMax`. There may be fewer,
 * where the part in the store ends and the part in memory begins.
 */
export function readLog(
  state: ReplicaState,
  store: ReplicaStore,
  fromOp: number,
  bytesMax: number,
): readonly LogEntry[] {
  const { tail } = state.log;
  const first = tail[0]?.entry.op ?? state.log.last.op + 1;
  if (fromOp < first) {
    return store.logEntries(fromOp, bytesMax).filter((entry) => entry.op < first);
  }
  const entries: LogEntry[] = [];
  let bytes = 0;
  for (let i = fromOp - first; i < tail.length; i++) {
    const kept = tail[i];
    if (kept === undefined) break;
    bytes += kept.bytes;
    if (entries.length > 0 && bytes > bytesMax) break;
    entries.push(kept.entry);
  }
  return entries;
}

/**
 * Removes applied entries from memory, except the newest few. Only at the end of a step, since the store shows them
 * from then on.
 */
export function trimTail(state: ReplicaState): void {
  const { tail } = state.log;
  let bytes = 0;
  let keep = 0;
  for (let i = tail.length - 1; i >= 0; i--) {
    const kept = tail[i];
    if (kept === undefined) break;
    bytes += kept.bytes;
    const unapplied = kept.entry.op > state.head.applied;
    if (!unapplied && (keep >= TAIL_ENTRIES || bytes > TAIL_BYTES)) break;
    keep += 1;
  }
  tail.splice(0, tail.length - keep);
}

/** Returns the entry if it is in the in-memory tail of the log. */
export function inTail(state: ReplicaState, op: number): TailEntry | undefined {
  const first = state.log.tail[0]?.entry.op;
  return first === undefined ? undefined : state.log.tail[op - first];
}
