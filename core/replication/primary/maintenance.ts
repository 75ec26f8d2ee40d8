// Maintenance (expiry and eviction): what a replica does at its alarm, so that an idle group may hibernate, and what a
// primary does when space runs out. Rows are removed through the log: first the purged and expired ones, then live ones
// over the limit.

import { sweepOldChunks } from '../apply/sweep-chunks.ts';
import { armBatch, propose } from '../state/command-queue.ts';
import { projectedBytes } from '../state/disk-limit.ts';
import { isClosed } from '../state/gate.ts';
import { groupTime } from '../state/group-time.ts';
import { readNextExpiry } from '../state/overlay.ts';
import type { PendingItem, PrimaryState } from '../state/primary-state.ts';
import { isNormal } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, setTimer } from '../state/step.ts';
import type { RowHead } from '../state/store.ts';
import { intentOn } from '../transactions/intents.ts';
import { scheduleOverdueCheck } from '../transactions/overdue.ts';
import { ALARM_GRAIN_MS } from './alarm.ts';
import { holdsExpired } from './capacity-wait.ts';
import { discardSome, mayHoldPurged, resumeDiscards } from './discard.ts';
import { evictableBytes, evictableRows, PURGED_SLACK } from './key-space.ts';
import { checkForLeftovers, proposeNoOpIfDue } from './leftovers.ts';
import { pumpAll } from './peers.ts';
import { stayAwake, wake } from './quiescence.ts';

/** Most removals proposed at a time. */
const REMOVALS_MAX = 128;
/**
 * The most expired entries removed at a time. Held entries take capacity from others until they are removed, so this
 * must be more than clients write between two scans.
 */
const EXPIRED_ENTRIES_MAX = 1_024;
/** Keys are evicted for this share of the disk's limit more than a write lacks, so that few writes have to wait. */
const DISK_HEADROOM_SHARE = 1 / 32;
const EXPIRY_RETRY_MS = 5_000;
/** The primary scans for expired responses after this many fills. */
const SCAN_EVERY_FILLS = 32;
const SCAN_ROWS = 4 * SCAN_EVERY_FILLS;
/**
 * The most expired responses removed per scan: only a few more than were added, since a store writes new responses over
 * removed ones. It must be more, or expired ones would pile up.
 */
const EXPIRED_MAX = 1.5 * SCAN_EVERY_FILLS;

/** Called when a replica becomes the primary: reads from the store which work is pending. */
export function resumeMaintenance(step: Step, primary: PrimaryState): void {
  primary.tookOfficeAt = step.nowMs;
  resumeDiscards(step, primary);
  checkForLeftovers(step, primary);
  scheduleOverdueCheck(step, primary, false);
}

export function handleAlarm(step: Step): void {
  const { state, store, nowMs } = step;
  const { primary } = state;
  state.alarmAt = null;
  wake(step, true);
  sweepOldChunks(step);
  if (primary === null) return;
  const t = groupTime(state, nowMs);
  // Expired rows are looked up in the store, so it must be up to date.
  const isBehind = (readNextExpiry(state.overlay, store, 0) ?? Infinity) <= t && state.overlay.changes > 0;
  if (isBehind) step.flush = true;
  let isMore = false;
  if (isNormal(state) && primary.queue.length === 0) {
    const expired = store.expired(t, EXPIRED_ENTRIES_MAX);
    isMore = expired.length === EXPIRED_ENTRIES_MAX;
    proposeExpiry(state, primary, withoutLockedRows(step, expired));
  }
  // Check again soon: the store may lack rows, and removals may not commit.
  const again = primary.queue.length > 0 || isBehind || !isNormal(state);
  const next = readNextExpiry(state.overlay, store, t);
  // The store has the rows after this step.
  const pauseMs = isBehind || isMore ? ALARM_GRAIN_MS : EXPIRY_RETRY_MS;
  state.nextExpiryAt = again ? Math.min(next ?? Infinity, t + pauseMs) : next;
  proposeNoOpIfDue(step, primary);
  scheduleOverdueCheck(step, primary, true);
  if (primary.queue.length > 0) stayAwake(step, primary);
  pumpAll(step, primary);
}

/** Call it in every step of a primary that is awake, after the queue is logged. */
export function freeSpace(step: Step, primary: PrimaryState): void {
  const { head, limits } = step.state;
  const isWanted = primary.capacityWantedAt !== null || primary.lackingDiskBytes > 0;
  const isOver =
    limits.isDiskShort || head.httpBytes > limits.httpBytesMax || head.kvBytes > limits.kvBytesMax;
  if (isWanted || head.kvBytes > limits.kvBytesMax) expireEntriesNow(step, primary);
  discardSome(step, primary, isWanted ? 'write' : isOver ? 'evictions' : 'none');
  proposeEvictions(step, primary);
  expireResponses(step, primary);
}

/** Makes room for a write that does not fit on the disk. Returns false, and evicts no key, if that cannot be enough. */
export function evictForDisk(step: Step, primary: PrimaryState): boolean {
  const { head, limits } = step.state;
  if (isClosed(step)) return false;
  if (holdsExpired(step) || mayHoldPurged(step.state, primary)) return true;
  const keyBytes = evictableBytes(step, REMOVALS_MAX);
  const freeableBytes = head.httpBytes + keyBytes;
  // Writes that still wait in memory count as used space, but not yet as evictable.
  const waitingBytes = projectedBytes(step) - step.store.usedBytes();
  if (freeableBytes === 0 || freeableBytes + waitingBytes < primary.lackingDiskBytes) return false;
  // Responses go first.
  const isFreeing = primary.evicting > 0 || head.httpBytes > 0;
  if (!isFreeing)
    primary.kvBytesToEvict = Math.min(
      keyBytes,
      primary.lackingDiskBytes + DISK_HEADROOM_SHARE * limits.diskBytesMax,
    );
  return true;
}

function expireEntriesNow(step: Step, primary: PrimaryState): void {
  const { state, store, nowMs } = step;
  if (primary.awaited !== null || !holdsExpired(step)) return;
  primary.awaited = proposeExpiry(
    state,
    primary,
    withoutLockedRows(step, store.expired(groupTime(state, nowMs), REMOVALS_MAX)),
  );
  if (primary.awaited !== null) armBatch(step, primary);
  else flushAndRetry(step, primary);
}

/** Rows that could be removed may be only in memory. Persists them, then causes another step. */
function flushAndRetry(step: Step, primary: PrimaryState): void {
  if (step.state.overlay.changes === 0 || primary.batchArmed) return;
  step.flush = true;
  primary.batchArmed = true;
  setTimer(step, 'batch', 0);
}

/**
 * Expired responses are removed as new ones are stored: for each new one, the primary checks a few. So they need no
 * alarm and no index.
 */
function expireResponses(step: Step, primary: PrimaryState): void {
  const { state, store, nowMs } = step;
  if (primary.filledSinceScan < SCAN_EVERY_FILLS || !isNormal(state)) return;
  primary.filledSinceScan -= SCAN_EVERY_FILLS;
  const t = groupTime(state, nowMs);
  proposeExpiry(state, primary, store.expiredResponses(t, SCAN_ROWS, EXPIRED_MAX));
  armBatch(step, primary);
}

/** Proposes the removal of the expired rows, and returns the last proposal. */
function proposeExpiry(
  state: ReplicaState,
  primary: PrimaryState,
  rows: readonly RowHead[],
): PendingItem | null {
  let last: PendingItem | null = null;
  for (const { key, variant, viewstamp } of withoutChangedRows(state, rows)) {
    last = propose(primary, { type: 'expire', address: { key, variant }, viewstamp });
  }
  return last;
}

/**
 * Skips rows that were written or removed since. The store does not show that yet, and a removal would have no
 * effect.
 */
function withoutChangedRows({ overlay }: ReplicaState, rows: readonly RowHead[]): RowHead[] {
  return rows.filter(({ key, variant }) => !overlay.rows.get(key)?.has(variant));
}

/** The removal of a row with an intent would have no effect, and be proposed again at once. */
function withoutLockedRows(step: Step, rows: readonly RowHead[]): RowHead[] {
  return rows.filter(({ key }) => intentOn(step, key) === undefined);
}

/** Proposes evictions while rows of one kind take too much space. The next round waits until these are applied. */
function proposeEvictions(step: Step, primary: PrimaryState): void {
  const { state, store } = step;
  const { head, limits } = state;
  const slack = mayHoldPurged(state, primary) ? PURGED_SLACK : 1;
  const httpExcess = head.httpBytes - Math.min(slack * limits.httpBytesMax, primary.httpBytesOnDiskMax);
  const kvExcess = limits.evictingNamespaces?.length
    ? Math.max(head.kvBytes - slack * limits.kvBytesMax, primary.kvBytesToEvict)
    : 0;
  if ((httpExcess <= 0 && kvExcess <= 0) || primary.evicting > 0 || !isNormal(state)) return;
  // A closed group must not evict: purged entries of its sources still count, and an evicted entry would not be sent
  // again.
  if (isClosed(step)) return;
  if (httpExcess > 0)
    evict(primary, withoutChangedRows(state, store.evictable(httpExcess, REMOVALS_MAX)), httpExcess);
  if (kvExcess > 0) {
    const rows = withoutChangedRows(state, withoutLockedRows(step, evictableRows(step, REMOVALS_MAX)));
    primary.kvBytesToEvict = Math.min(
      primary.kvBytesToEvict,
      evict(primary, rows, kvExcess),
      evictableBytes(step, 1),
    );
  }
  // A cache that was made smaller has many rounds to go.
  primary.batching.isUrgent ||= primary.evicting >= REMOVALS_MAX;
  if (primary.evicting > 0) armBatch(step, primary);
  else flushAndRetry(step, primary);
}

/** Returns the excess that remains. */
function evict(primary: PrimaryState, rows: readonly RowHead[], excessBytes: number): number {
  let excess = excessBytes;
  for (const { key, variant, viewstamp, bytes } of rows) {
    if (excess <= 0) break;
    propose(primary, { type: 'evict', address: { key, variant }, viewstamp });
    primary.evicting += 1;
    excess -= bytes;
  }
  return excess;
}

/**
 * Records that clients watch keys, so that entries are expired on time. A quiesced primary has set its alarm for long
 * after the next expiry, so it wakes for a moment to set it again.
 */
export function expectWatchers(step: Step): void {
  const { state, store } = step;
  state.isWatched = true;
  if (state.primary !== null && readNextExpiry(state.overlay, store, 0) !== null) wake(step, true);
}
