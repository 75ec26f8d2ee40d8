// Tells the refill after a purge from the first request for a URL. It reads only replicated state, so the result
// survives hibernation and failover.
import { DEDUPE_TTL_MS } from '../state/limits.ts';
import { type Overlay, readRowHeads, readTombstone } from '../state/overlay.ts';
import { invalidationsCovering } from '../state/row-visibility.ts';
import type { ReplicaStore } from '../state/store.ts';

/**
 * For a key without a live row, at logged time `t`: true if a purged or expired row is still there, the URL was just
 * removed, or a prefix of it or everything was purged. The stamps of those are kept for at least `DEDUPE_TTL_MS`.
 */
export function isRefill(overlay: Overlay, store: ReplicaStore, key: string, t: number): boolean {
  const stamps = invalidationsCovering(overlay, store, { key, tags: [] });
  return (
    stamps.some(({ hard }) => hard !== null && t < hard.t + DEDUPE_TTL_MS) ||
    readTombstone(overlay, store, key) !== undefined ||
    readRowHeads(overlay, store, key).length > 0
  );
}
