// The replica's side of invalidating copies, the entries that edges have cached from this shard. Each reply to a read
// carries `changedT`, the log timestamp ("logged time") of the newest op that may have invalidated a copy. So a single
// reply can revalidate all copies that an edge has of the group (group-freshness.ts). Positions are given as logged
// time, which always grows, whereas a storage that was rolled back repeats op numbers.
//
// A replica also remembers what its recent changes affected (change-marks.ts), and lists those that the edge has not
// seen, so that other copies stay valid. The list is only in memory. Where it does not reach back far enough, all
// copies are invalid.
//
// A fill that replaces a stale response invalidates no copy: copies expire when the response goes stale, which each
// edge counts by its own clock. Whether the response was stale is decided by the group's time, which runs evenly only
// within one instance of one primary. So each instance marks the log before its first op that depends on time. What was
// written before the mark may still be cached, whatever its age appears to be.
import { isKvEntryKey } from '../../sharding/entry-key.ts';
import type { Change, ChangeList } from './client-requests.ts';
import type { Command } from './commands.ts';
import type { ReplicaLimits } from './limits.ts';
import type { ApplyPoint } from './log-entry.ts';
import type { ReplicaState } from './replica-state.ts';
import type { Step } from './step.ts';
import type { Row, RowHead } from './store.ts';

/** Records a change: copies with one of these marks may be invalid if they were read before this op. */
export function recordChange({ state }: Step, { t }: ApplyPoint, marks: readonly number[]): void {
  state.head.changedT = t;
  const { recentChanges: recent, limits } = state;
  for (const mark of marks) recent.list.push([t, mark]);
  while (recent.list.length > limits.changesMax) recent.afterT = (recent.list.shift() as Change)[0];
}

/** The changes after the one at `seenT`, or all that are remembered if that one is not. Undefined if none is newer. */
export function changesAfter({ head, recentChanges }: ReplicaState, seenT: number): ChangeList | undefined {
  if (seenT >= head.changedT) return undefined;
  const { afterT, list } = recentChanges;
  const seen = list.findLastIndex(([t]) => t === seenT);
  return { afterT: seen < 0 ? afterT : seenT, list: list.slice(seen + 1) };
}

/** Records that from here on another instance supplies the group's time. */
export function recordClockMark({ state }: Step, { t }: ApplyPoint): void {
  state.head.clockT = t;
}

/** Whether the effect of the command depends on the time that has passed. */
export function dependsOnClock({ type }: Command): boolean {
  return type === 'fill' || type === 'expire';
}

/** Whether the time since the row was written is known. */
export function isAgeKnown({ state }: Step, { writtenAt }: Pick<RowHead, 'writtenAt'>): boolean {
  return writtenAt >= state.head.clockT;
}

/** Whether edges may still use copies of the row at logged time `t`. */
export function mayBeCopied(step: Step, row: Row, t: number): boolean {
  return !isAgeKnown(step, row) || copyEndsAt(row, step.state.limits) > t;
}

/**
 * When copies of the row expire, by the group's time: when a response goes stale, or when a key-value entry expires.
 */
export function copyEndsAt(
  { key, writtenAt, expireAt, value }: Pick<Row, 'key' | 'writtenAt' | 'expireAt' | 'value'>,
  { freshMsOf }: Pick<ReplicaLimits, 'freshMsOf'>,
): number {
  const freshMs = isKvEntryKey(key) ? null : freshMsOf(value.meta);
  return Math.min(expireAt ?? Infinity, freshMs === null ? Infinity : writtenAt + freshMs);
}
