// Finds expired rows in the store of a simulated replica. O(rows).
import type { Row, RowHead } from '../../../core/replication/state/store.ts';
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';

const isExpired = ({ expireAt }: RowHead, t: number): boolean => expireAt !== null && expireAt <= t;

export function expiredEntries(rows: readonly Row[], t: number, limit: number): RowHead[] {
  return rows
    .filter((row) => isKvEntryKey(row.key) && isExpired(row, t))
    .sort((a, b) => (a.expireAt ?? 0) - (b.expireAt ?? 0))
    .slice(0, limit);
}

export function nextExpiryOf(rows: readonly Row[], afterT: number): number | null {
  const later = rows.flatMap(({ key, expireAt }) =>
    isKvEntryKey(key) && expireAt !== null && expireAt > afterT ? [expireAt] : [],
  );
  return later.length === 0 ? null : Math.min(...later);
}

/** Scans all rows, since there are few. */
export function expiredResponses(rows: readonly Row[], t: number, limit: number): RowHead[] {
  return rows.filter((row) => !isKvEntryKey(row.key) && isExpired(row, t)).slice(0, limit);
}

export function evictableEntries(rows: readonly Row[], limit: number): RowHead[] {
  return expiredEntries(
    rows.filter(({ isHeld }) => !isHeld),
    Infinity,
    limit,
  );
}
