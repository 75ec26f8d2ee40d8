// Spares the log a purge that would change nothing, as when an API gets one POST after another. The purge of a URL
// *stands* until the primary issues a fill token for that URL. Until then its tombstone refuses every fill, so the URL
// has no row, and no fetch can give it one.
//
// Only this instance of the primary knows which tokens it has issued. So the list is in its memory alone, and a repeated
// purge waits for a confirm round, like a linearizable read.
import { setBounded } from '../../support/collections/set-bounded.ts';
import type { LogItem } from '../state/log-entry.ts';
import type { LogPosition } from '../state/log-position.ts';
import type { PendingItem, PrimaryState } from '../state/primary-state.ts';
import { isPlannedPurge } from '../state/purge-scope.ts';

const URLS_MAX = 512;

/** Null for other commands. An operator's purge is always logged, since it must also reach the copies of lost rows. */
function invalidatedKeyOf(item: LogItem): string | null {
  const { command } = item;
  if (command.type !== 'purge' || command.soft === true || isPlannedPurge(item)) return null;
  return command.selector.type === 'url' ? command.selector.key : null;
}

/** The earlier purge that has done all that this item would do. */
export function standingPurgeFor({ standingPurges }: PrimaryState, item: LogItem) {
  const key = invalidatedKeyOf(item);
  const position = key === null ? undefined : standingPurges.get(key)?.position;
  return key === null || position === undefined ? null : { key, position };
}

/** A token that is issued after the item is logged is newer than the purge, so the watch must begin before that. */
export function watchPurge({ standingPurges }: PrimaryState, pending: PendingItem): void {
  const key = invalidatedKeyOf(pending.item);
  if (key !== null && !standingPurges.has(key)) setBounded(standingPurges, key, { pending }, URLS_MAX);
}

/** `position`: where the item has taken effect; null if it has not. */
export function settlePurge(
  { standingPurges }: PrimaryState,
  pending: PendingItem,
  position: LogPosition | null,
): void {
  const key = invalidatedKeyOf(pending.item);
  if (key === null || standingPurges.get(key)?.pending !== pending) return;
  if (position === null) standingPurges.delete(key);
  else standingPurges.set(key, { position });
}
