// Decides whether a stored row (a key-value entry or cached response) is live, expired or purged. Purges and expiry
// remove rows only later, so every command and read checks this: a row must not have expired, and no hard purge that
// covers it may be newer. A soft purge only makes a response stale.
import { isKvEntryKey } from '../../sharding/entry-key.ts';
import type { ScopeKind } from './commands.ts';
import { SOFT_PURGE_TTL_MS } from './limits.ts';
import type { Overlay } from './overlay.ts';
import { readInvalidation } from './overlay.ts';
import { isNewerThanToken, isOlder, scopesCovering } from './purge-scope.ts';
import type { DatedRow, Invalidation, ReplicaStore, RowHead } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

export type Visibility =
  /**
   * `staleFrom`: the logged time of a soft purge since which the row is stale; null = only its own freshness applies.
   */
  | { readonly type: 'live'; readonly staleFrom: number | null }
  | { readonly type: 'expired' }
  /** A hard purge forbids any use. */
  | { readonly type: 'purged' };

const LIVE: Visibility = { type: 'live', staleFrom: null };
const EXPIRED: Visibility = { type: 'expired' };
const PURGED: Visibility = { type: 'purged' };

/** At logged time `t`. O(1) while all purges were hard ones of URLs, otherwise O(tags + segments) lookups. */
export function visibilityOf(overlay: Overlay, store: ReplicaStore, row: DatedRow, t: number): Visibility {
  if (row.expireAt !== null && row.expireAt <= t) return EXPIRED;
  let staleFrom: number | null = null;
  for (const { hard, soft } of invalidationsCovering(overlay, store, row)) {
    if (hard !== null && isOlder(row, hard)) return PURGED;
    // Key-value data cannot be stale: it exists or it does not.
    if (soft === null || isKvEntryKey(row.key) || !isOlder(row, soft)) continue;
    staleFrom = Math.min(staleFrom ?? soft.t, soft.t);
  }
  return staleFrom === null ? LIVE : { type: 'live', staleFrom };
}

/** Whether a purge has made the row useless at logged time `t`. */
export function isUseless(visibility: Visibility, t: number): boolean {
  if (visibility.type === 'live')
    return visibility.staleFrom !== null && visibility.staleFrom + SOFT_PURGE_TTL_MS <= t;
  return visibility.type === 'purged';
}

/** Whether a purge, hard or soft, is newer than the fetch that produced this fill. */
export function isPurgedSince(
  overlay: Overlay,
  store: ReplicaStore,
  fill: Pick<RowHead, 'key' | 'tags'>,
  token: Viewstamp,
): boolean {
  return invalidationsCovering(overlay, store, fill).some((row) => isNewerThanToken(row, token));
}

const NONE: readonly Invalidation[] = [];

export function invalidationsCovering(
  overlay: Overlay,
  store: ReplicaStore,
  row: Pick<RowHead, 'key' | 'tags' | 'carried'>,
): readonly Invalidation[] {
  const counts = store.invalidationCounts();
  const someCover = overlay.invalidations.size > 0;
  const { all, prefix, tag, url, namespace } = counts;
  if (!someCover && all + prefix + tag + url + namespace + counts['response-tag'] === 0) return NONE;
  const mayHave = (kind: ScopeKind): boolean => someCover || counts[kind] > 0;
  return scopesCovering(row, mayHave).flatMap((scope) => readInvalidation(overlay, store, scope) ?? []);
}
