// The overlay is a replica's write-back buffer of the changes that are applied but not yet persisted. Every read checks
// it first, then the store. The primary replies as soon as an op commits, and its rows are persisted with a later
// batch; after a crash they are derived again from the log. A row that changes several times is persisted once, so rows
// that are only added or replaced can wait. Its size is checked after every step.
import { isKvEntryKey } from '../../sharding/entry-key.ts';
import type { RowAddress } from './commands.ts';
import { newestStamp, stampExpiresAt } from './purge-scope.ts';
import { tagsBytes } from './sizes.ts';
import type {
  DedupeRow,
  Invalidation,
  InvalidationSpan,
  ReplicaStore,
  Row,
  RowHead,
  Tombstone,
  Write,
} from './store.ts';
import { isNewer, type Viewstamp } from './viewstamp.ts';

export interface DeletedInvalidations {
  readonly upTo: Viewstamp;
  readonly beforeT: number;
}

export interface Overlay {
  /** By key, then variant; null = removed. */
  readonly rows: Map<string, Map<string, Row | null>>;
  readonly tombstones: Map<string, Tombstone>;
  readonly dedupe: Map<string, DedupeRow>;
  /** By scope. */
  readonly invalidations: Map<string, Invalidation>;
  /** By kind, then id; null = removed. */
  readonly records: Map<string, Map<string, object | null>>;
  /** The range of stored invalidations (purge stamps) that have been deleted. */
  forgotten: DeletedInvalidations | null;
  floor: Viewstamp | null;
  /** Ops applied since the last flush, even those without effect. */
  ops: number;
  /** Fills since then that replaced a response. */
  refills: number;
  /** Persist soon: rows are gone that a search in the store would find again, or a large transaction is being applied. */
  isOverdue: boolean;
  changes: number;
  bytes: number;
}

export function emptyOverlay(): Overlay {
  return {
    rows: new Map(),
    tombstones: new Map(),
    dedupe: new Map(),
    invalidations: new Map(),
    records: new Map(),
    forgotten: null,
    floor: null,
    ops: 0,
    refills: 0,
    isOverdue: false,
    changes: 0,
    bytes: 0,
  };
}

/** Sets a row, or that it is gone. */
export function setRow(overlay: Overlay, address: RowAddress, row: Row | null): void {
  let variants = overlay.rows.get(address.key);
  if (variants === undefined) {
    variants = new Map();
    overlay.rows.set(address.key, variants);
  }
  variants.set(address.variant, row);
  if (row === null) overlay.isOverdue = true;
  overlay.changes += 1;
  if (row !== null) overlay.bytes += row.bytes + tagsBytes(row.tags);
}

export function setTombstone(overlay: Overlay, tombstone: Tombstone): void {
  overlay.tombstones.set(tombstone.key, tombstone);
  overlay.isOverdue = true;
  overlay.changes += 1;
}

/** About what the result of one write takes. A key that an atomic command only checks has one too. */
const RESULT_BYTES = 64;

export function setDedupe(overlay: Overlay, row: DedupeRow): void {
  overlay.dedupe.set(row.reqId, row);
  overlay.changes += 1;
  if (row.result.type === 'all-done') overlay.bytes += RESULT_BYTES * row.result.results.length;
}

export function setInvalidation(overlay: Overlay, row: Invalidation): void {
  overlay.invalidations.set(row.scope, row);
  overlay.isOverdue = true;
  overlay.changes += 1;
}

/** Deletes the invalidations in the range `gone`, which must reach at least as far as the previous one. */
export function deleteInvalidations(overlay: Overlay, gone: DeletedInvalidations): void {
  overlay.forgotten = gone;
  overlay.isOverdue = true;
  for (const [scope, row] of overlay.invalidations) {
    if (isDeletedBy(row, gone)) overlay.invalidations.delete(scope);
  }
  overlay.changes += 1;
}

export function isDeletedBy(row: Invalidation, { upTo, beforeT }: DeletedInvalidations): boolean {
  return !isNewer(newestStamp(row), upTo) && stampExpiresAt(row) < beforeT;
}

export function readRowHead(overlay: Overlay, store: ReplicaStore, address: RowAddress): RowHead | undefined {
  const covering = overlay.rows.get(address.key)?.get(address.variant);
  if (covering === undefined) return store.rowHead(address);
  return covering ?? undefined;
}

export function readRowHeads(overlay: Overlay, store: ReplicaStore, key: string): RowHead[] {
  return merge(store.rowHeads(key), overlay.rows.get(key));
}

export function readRows(overlay: Overlay, store: ReplicaStore, key: string): Row[] {
  return merge(store.rows(key), overlay.rows.get(key));
}

export function readInvalidation(
  overlay: Overlay,
  store: ReplicaStore,
  scope: string,
): Invalidation | undefined {
  const covering = overlay.invalidations.get(scope);
  if (covering !== undefined) return covering;
  const stored = store.invalidation(scope);
  const isGone = stored !== undefined && overlay.forgotten !== null && isDeletedBy(stored, overlay.forgotten);
  return isGone ? undefined : stored;
}

/** Stamps that were deleted or were replaced in memory still count. O(invalidations). */
export function readInvalidationSpan(overlay: Overlay, store: ReplicaStore): InvalidationSpan | null {
  let span = store.invalidationSpan();
  for (const row of overlay.invalidations.values()) {
    const stamp = newestStamp(row);
    const newest = span === null || isNewer(stamp, span.newest) ? stamp : span.newest;
    span = { newest, firstGoesAt: Math.min(stampExpiresAt(row), span?.firstGoesAt ?? Infinity) };
  }
  return span;
}

export function readTombstone(overlay: Overlay, store: ReplicaStore, key: string): Tombstone | undefined {
  return overlay.tombstones.get(key) ?? store.tombstone(key);
}

export function readDedupe(overlay: Overlay, store: ReplicaStore, reqId: string): DedupeRow | undefined {
  return overlay.dedupe.get(reqId) ?? store.dedupe(reqId);
}

/** Like the store's function, but includes rows that are only here. O(changes). */
export function readNextExpiry(overlay: Overlay, store: ReplicaStore, afterT: number): number | null {
  let next = store.nextExpiry(afterT) ?? Infinity;
  for (const [key, variants] of overlay.rows) {
    const expireAt = isKvEntryKey(key) ? variants.get('')?.expireAt : null;
    if (expireAt != null && expireAt > afterT) next = Math.min(next, expireAt);
  }
  return next === Infinity ? null : next;
}

/**
 * Empties the overlay into writes. Removals come first, since a store may write new rows over removed ones.
 * O(changes).
 */
export function takeWrites(overlay: Overlay): Write[] {
  const writes: Write[] = [];
  const puts: Write[] = [];
  for (const [key, variants] of overlay.rows) {
    for (const [variant, row] of variants) {
      if (row === null) writes.push({ type: 'deleteRow', address: { key, variant } });
      else puts.push({ type: 'putRow', row });
    }
  }
  for (const put of puts) writes.push(put);
  for (const tombstone of overlay.tombstones.values()) writes.push({ type: 'tombstone', tombstone });
  for (const row of overlay.dedupe.values()) writes.push({ type: 'dedupe', row });
  if (overlay.forgotten !== null) writes.push({ type: 'forgetInvalidations', ...overlay.forgotten });
  for (const row of overlay.invalidations.values()) writes.push({ type: 'invalidation', row });
  if (overlay.floor !== null) writes.push({ type: 'floor', floor: overlay.floor });
  for (const [kind, covers] of overlay.records) {
    for (const [id, content] of covers) writes.push({ type: 'record', record: { kind, id, content } });
  }
  overlay.records.clear();
  overlay.forgotten = null;
  overlay.floor = null;
  overlay.invalidations.clear();
  overlay.rows.clear();
  overlay.tombstones.clear();
  overlay.dedupe.clear();
  overlay.ops = 0;
  overlay.refills = 0;
  overlay.isOverdue = false;
  overlay.changes = 0;
  overlay.bytes = 0;
  return writes;
}

/** The stored rows of a key with their changes, by variant in code-unit order. */
function merge<R extends RowHead>(
  stored: readonly R[],
  covers: ReadonlyMap<string, Row | null> | undefined,
): (R | Row)[] {
  if (covers === undefined) return [...stored];
  const rows: (R | Row)[] = stored.filter((row) => !covers.has(row.variant));
  for (const row of covers.values()) if (row !== null) rows.push(row);
  return rows.sort((a, b) => (a.variant < b.variant ? -1 : 1));
}
