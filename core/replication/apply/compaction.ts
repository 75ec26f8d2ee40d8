// Log compaction and garbage collection: a replica deletes old applied log entries, and request ids and tombstones that
// can no longer change an outcome. No outcome depends on whether these were already deleted.

import { INLINE_BYTES_MAX, scheduleChunkSweep } from '../state/body-chunks.ts';
import { DEDUPE_OPS, DEDUPE_TTL_MS } from '../state/limits.ts';
import { inTail } from '../state/op-log.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';
import type { DedupeRow, Write } from '../state/store.ts';
import type { Viewstamp } from '../state/viewstamp.ts';

/**
 * Request ids and tombstones are swept every so many ops, since a sweep costs a query even if it finds nothing, and
 * whenever the fill floor has moved.
 */
const SWEEP_EVERY_OPS = 32;
/** The most ops whose request ids are deleted at once, as after a burst followed by silence. */
const SWEEP_OPS_MAX = 4_096;

/** Most entries removed from the log in one step, so that no step takes long. */
const COMPACT_ENTRIES_MAX = 512;
/** On a small disk, this share of the database's limit replaces the log's lower limits. */
const LOG_DISK_SHARE = 1 / 8;

/**
 * Whether the first outcome of a request id still counts when the id comes again at (`op`, `t`). It is forgotten once
 * ten minutes of logged time *and* 1,000 ops have passed: by time alone, a primary whose clock jumps ahead would
 * forget every id at once. O(1).
 */
export function isInDedupeWindow(row: DedupeRow, op: number, t: number): boolean {
  return t - row.t <= DEDUPE_TTL_MS || op - row.op <= DEDUPE_OPS;
}

/**
 * Compacts the log in memory, and returns the storage writes that delete what is no longer needed. They must come after
 * the `applied` record of the same step.
 */
export function compactAndSweep(step: Step): Write[] {
  const { state } = step;
  const { head } = state;
  const writes: Write[] = [];
  const ops = Math.min(head.applied - state.sweptAtOp, SWEEP_OPS_MAX);
  if (ops >= SWEEP_EVERY_OPS) {
    state.sweptAtOp = head.applied;
    writes.push(
      { type: 'forgetTombstones', upTo: head.fillFloor },
      {
        type: 'forgetDedupe',
        beforeT: head.appliedT - DEDUPE_TTL_MS,
        beforeOp: head.applied - DEDUPE_OPS,
        limit: 256 * ops,
      },
    );
  }
  const before = compactLog(step);
  const isOnDisk = state.limits.diskBytesMax < Infinity;
  if (before !== null) writes.push({ type: 'truncatePrefix', before, ...(isOnDisk && { frees: true }) });
  return writes;
}

/**
 * The oldest applied entries are removed once the newer ones exceed both lower limits. Entries that a backup still
 * lacks stay until one of the two upper limits is reached; beyond that the backup needs a snapshot. Returns the
 * position of the last entry removed. O(entries removed).
 */
function compactLog(step: Step): Viewstamp | null {
  const { state, store } = step;
  const { log, limits, head } = state;
  const overLower = (op: number): boolean =>
    (log.last.op - op >= limits.logOps && log.bytes > limits.logBytes) ||
    log.bytes > LOG_DISK_SHARE * limits.diskBytesMax;
  const overUpper = (op: number): boolean =>
    log.last.op - op >= limits.logOpsMax || log.bytes > limits.logBytesMax;
  const first = log.before.op + 1;
  if (!overLower(first) && !overUpper(first)) return null;
  const heldByAll = leastVerified(state);
  const held = state.primary === null ? Infinity : heldForInstalls(state.primary, step.nowMs);
  let cut: Viewstamp | null = null;
  for (const position of store.logHeaders(first, COMPACT_ENTRIES_MAX)) {
    const { op } = position;
    // If this step replaced a contradicted entry, the store still shows the old one.
    const kept = inTail(state, op);
    const { view } = kept?.entry ?? position;
    const { bytes } = kept ?? position;
    const mayDelete =
      op <= Math.min(head.applied, held) && ((overLower(op) && op <= heldByAll) || overUpper(op));
    if (!mayDelete) break;
    log.bytes -= bytes;
    cut = { view, op };
    if (bytes > INLINE_BYTES_MAX) scheduleChunkSweep(step);
  }
  if (cut !== null) log.before = cut;
  return cut;
}

function leastVerified(state: ReplicaState): number {
  if (state.primary === null) return Number.POSITIVE_INFINITY;
  return Math.min(...state.primary.peers.map((peer) => peer.verified), Number.POSITIVE_INFINITY);
}

/** If a backup was silent for this long, the log is no longer kept for its snapshot. */
const INSTALL_TIMEOUT_MS = 60_000;

/**
 * The op after which a backup will need the log once its snapshot is complete; Infinity if no backup is installing one.
 */
export function heldForInstalls(primary: PrimaryState, nowMs: number): number {
  const held = primary.peers.map(({ mode, installAt, installReportedAt }) =>
    mode === 'behind' && installAt !== null && nowMs - installReportedAt < INSTALL_TIMEOUT_MS
      ? installAt
      : Infinity,
  );
  return Math.min(Infinity, ...held);
}
