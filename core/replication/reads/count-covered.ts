// Counts the rows that a purge will make unusable or stale, so that its caller notices a purge that covers nothing.
// This runs before the purge and apart from it: the purge itself touches no row (purge-scope.ts) and must not depend
// on this.
import type { PurgeSelector } from '../state/commands.ts';
import { readTime } from '../state/group-time.ts';
import { readRowHeads } from '../state/overlay.ts';
import { scopeOf, scopesCovering } from '../state/purge-scope.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import type { ReplicaStore, RowHead } from '../state/store.ts';

/** Most rows to scan in one turn. */
const PAGE_ROWS = 2_000;

/**
 * Yields after each page, so that others get a turn; returns the number. A URL costs one lookup, anything else a full
 * scan.
 */
export function* countCovered(
  state: ReplicaState,
  store: ReplicaStore,
  selectors: readonly PurgeSelector[],
  nowMs: number,
): Generator<void, number> {
  const { overlay } = state;
  const t = readTime(state, nowMs);
  const isLive = (row: RowHead): boolean => visibilityOf(overlay, store, row, t).type === 'live';
  const keys = selectors.flatMap((selector) => (selector.type === 'url' ? [selector.key] : []));
  if (keys.length === selectors.length) {
    return [...new Set(keys)].reduce(
      (sum, key) => sum + readRowHeads(overlay, store, key).filter(isLive).length,
      0,
    );
  }
  const kinds = new Set(selectors.map(({ type }) => type));
  const scopes = new Set(selectors.map(scopeOf));
  const isCovered = (row: RowHead): boolean =>
    scopesCovering(row, (kind) => kinds.has(kind)).some((scope) => scopes.has(scope)) && isLive(row);
  let count = 0;
  for (const variants of overlay.rows.values()) {
    for (const row of variants.values()) if (row !== null && isCovered(row)) count++;
  }
  let cursor: string | null = null;
  for (;;) {
    const page = store.rowsAfter(cursor, PAGE_ROWS);
    for (const row of page.rows) {
      if (!overlay.rows.get(row.key)?.has(row.variant) && isCovered(row)) count++;
    }
    if (page.rows.length < PAGE_ROWS) return count;
    ({ cursor } = page);
    yield;
  }
}
