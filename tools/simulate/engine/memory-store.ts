// The durable state of one simulated replica: a ReplicaStore with plain maps. The writes of one `persist` take effect
// together or not at all, and a crash loses none of them.

import { isInDedupeWindow } from '../../../core/replication/apply/compaction.ts';
import type { RowAddress, ScopeKind } from '../../../core/replication/state/commands.ts';
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import type { MaintenanceRecord } from '../../../core/replication/state/maintenance-record.ts';
import { isDeletedBy } from '../../../core/replication/state/overlay.ts';
import {
  kindOfScope,
  NO_INVALIDATIONS,
  newestStamp,
  stampExpiresAt,
} from '../../../core/replication/state/purge-scope.ts';
import { bodyBytes, entryBytes } from '../../../core/replication/state/sizes.ts';
import type {
  AppliedHead,
  DedupeRow,
  DurableHead,
  EntryWalk,
  ExpiryCursor,
  Identity,
  Invalidation,
  InvalidationSpan,
  KvRowHead,
  LogEntryHeader,
  ReplicaStore,
  Row,
  RowHead,
  Tombstone,
  WalkedRow,
  Write,
} from '../../../core/replication/state/store.ts';
import { compareViewstamps, isNewer, type Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import { isEntryUnder, isKvEntryKey, nameOf, namespaceOf } from '../../../core/sharding/entry-key.ts';
import { compareTexts } from '../../../core/sharding/text-order.ts';
import {
  appliedOf,
  clearRange,
  NOTHING,
  NOTHING_APPLIED,
  namedChunks,
  type ReplicatedMaps,
  type StoredChunk,
  snapshotPartOf,
} from './memory-snapshot.ts';
import { checkRowBytes, columnsOf } from './row-limit.ts';

const NO_RECORDS: ReadonlyMap<string, object> = new Map();

const isExpired = ({ expireAt }: RowHead, t: number): boolean => expireAt !== null && expireAt <= t;

const copyOf = <T>(maps: Map<string, Map<string, T>>) =>
  new Map([...maps].map(([key, inner]) => [key, new Map(inner)]));

export class MemoryStore implements ReplicaStore {
  readonly identity: Identity;
  view = 0;
  private appliedHead: AppliedHead = NOTHING_APPLIED;
  private before: Viewstamp = NOTHING;
  private floor: Viewstamp = NOTHING;
  private isInstalling = false;
  private fencedIncarnation = 0;
  private aheadMs = 0;
  private maintenanceRecord: MaintenanceRecord | null = null;
  private log: LogEntry[] = [];
  private logBytes = 0;
  /** The entries that were last truncated from the beginning of the log. */
  private truncated: LogEntry[] = [];
  private rowsByKey = new Map<string, Map<string, Row>>();
  private tombstones = new Map<string, Tombstone>();
  private dedupeRows = new Map<string, DedupeRow>();
  chunks = new Map<string, StoredChunk>();
  private invalidations = new Map<string, Invalidation>();
  private recordsByKind = new Map<string, Map<string, object>>();

  constructor(identity: Identity) {
    this.identity = identity;
  }

  head(): DurableHead {
    const last = this.log.at(-1);
    return {
      ...this.appliedHead,
      identity: this.identity,
      view: this.view,
      lastLogged: last === undefined ? this.before : { view: last.view, op: last.op },
      lastT: last?.t ?? this.appliedHead.appliedT,
      firstOp: this.before.op + 1,
      beforeFirst: this.before,
      logBytes: this.logBytes,
      floor: this.floor,
      isInstalling: this.isInstalling,
      forsaken: this.fencedIncarnation,
      aheadMs: this.aheadMs,
    };
  }

  maintenance(): MaintenanceRecord | null {
    return this.maintenanceRecord;
  }

  get commit(): number {
    return this.appliedHead.commit;
  }

  get lastOp(): number {
    return this.before.op + this.log.length;
  }

  /** The entry at `op`, if the log holds it. O(1). */
  entryAt(op: number): LogEntry | undefined {
    return this.log[op - this.before.op - 1];
  }

  recentlyTruncated(op: number): LogEntry | undefined {
    return this.truncated.find((entry) => entry.op === op);
  }

  rowHead({ key, variant }: RowAddress): RowHead | undefined {
    return this.rowsByKey.get(key)?.get(variant);
  }

  rowHeads(key: string): RowHead[] {
    return this.rows(key);
  }

  rows(key: string): Row[] {
    const variants = this.rowsByKey.get(key);
    if (variants === undefined) return [];
    const rows = [...variants.values()];
    return rows.length === 1 ? rows : rows.sort((a, b) => (a.variant < b.variant ? -1 : 1));
  }

  tombstone(key: string): Tombstone | undefined {
    return this.tombstones.get(key);
  }

  hasTombstones(): boolean {
    return this.tombstones.size > 0;
  }

  invalidation(scope: string): Invalidation | undefined {
    return this.invalidations.get(scope);
  }

  invalidationCounts(): Readonly<Record<ScopeKind, number>> {
    const counts = { ...NO_INVALIDATIONS };
    for (const scope of this.invalidations.keys()) counts[kindOfScope(scope)] += 1;
    return counts;
  }

  invalidationSpan(): InvalidationSpan | null {
    const all = [...this.invalidations.values()];
    const stamps = all.map(newestStamp).sort(compareViewstamps);
    const newest = stamps.at(-1);
    if (newest === undefined) return null;
    return {
      newest: { view: newest.view, op: newest.op },
      firstGoesAt: Math.min(...all.map(stampExpiresAt)),
    };
  }

  records(kind: string): ReadonlyMap<string, object> {
    return this.recordsByKind.get(kind) ?? NO_RECORDS;
  }

  dedupe(reqId: string): DedupeRow | undefined {
    return this.dedupeRows.get(reqId);
  }

  dedupeFrom(fromOp: number, limit: number): DedupeRow[] {
    const rows = [...this.dedupeRows.values()].filter(({ op }) => op >= fromOp).sort((a, b) => a.op - b.op);
    const lastOp = rows.filter(({ op }) => op > fromOp)[limit - 1]?.op ?? Infinity;
    return rows.filter(({ op }) => op <= lastOp);
  }

  oldestDedupeOp(): number | null {
    const oldest = [...this.dedupeRows.values()].reduce((least, { op }) => Math.min(least, op), Infinity);
    return oldest === Infinity ? null : oldest;
  }

  logEntries(fromOp: number, bytesMax: number): LogEntry[] {
    const entries: LogEntry[] = [];
    let bytes = 0;
    for (let i = Math.max(0, fromOp - this.before.op - 1); i < this.log.length; i++) {
      const entry = this.log[i] as LogEntry;
      bytes += entryBytes(entry);
      if (entries.length > 0 && bytes > bytesMax) break;
      entries.push(entry);
    }
    return entries;
  }

  viewAt(op: number): number | undefined {
    return this.log[op - this.before.op - 1]?.view;
  }

  logHeaders(fromOp: number, limit: number): LogEntryHeader[] {
    const start = Math.max(0, fromOp - this.before.op - 1);
    const found = this.log.slice(start, start + limit);
    return found.map((entry) => ({ op: entry.op, view: entry.view, t: entry.t, bytes: entryBytes(entry) }));
  }

  usedBytes(): number {
    return this.appliedHead.httpBytes + this.appliedHead.kvBytes + this.logBytes;
  }

  hasChunk(hash: string): boolean {
    return this.chunks.has(hash);
  }

  chunk(hash: string): Uint8Array | undefined {
    return this.chunks.get(hash)?.bytes;
  }

  newestChunkAt(): number | null {
    const stagedAt = Math.max(...[...this.chunks.values()].map((chunk) => chunk.stagedAt));
    return stagedAt === -Infinity ? null : stagedAt;
  }

  expired(t: number, limit: number): RowHead[] {
    return this.everyRow()
      .filter((row) => isKvEntryKey(row.key) && isExpired(row, t))
      .sort((a, b) => (a.expireAt ?? 0) - (b.expireAt ?? 0))
      .slice(0, limit);
  }

  expiredAfter(after: ExpiryCursor, t: number, limit: number): ExpiryCursor[] {
    const inOrder = (a: ExpiryCursor, b: ExpiryCursor) =>
      a.expireAt - b.expireAt || compareTexts(a.key, b.key);
    const positions = this.expired(t, Infinity).map(({ key, expireAt }) => ({
      expireAt: expireAt ?? 0,
      key,
    }));
    return positions
      .filter((position) => inOrder(position, after) > 0)
      .sort(inOrder)
      .slice(0, limit);
  }

  nextExpiry(afterT: number): number | null {
    return this.expired(Infinity, Infinity).find((row) => !isExpired(row, afterT))?.expireAt ?? null;
  }

  expiredResponses(t: number, _scanned: number, limit: number): RowHead[] {
    return this.everyRow()
      .filter((row) => !isKvEntryKey(row.key) && isExpired(row, t))
      .slice(0, limit);
  }

  rowsAfter(cursor: string | null, limit: number): { rows: RowHead[]; cursor: string | null } {
    const sortKey = ({ key, variant }: RowAddress): string => `${key}\0${variant}`;
    const rows = this.everyRow()
      .filter((row) => cursor === null || sortKey(row) > cursor)
      .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
      .slice(0, limit);
    const last = rows.at(-1);
    return { rows, cursor: last === undefined ? cursor : sortKey(last) };
  }

  snapshotPart(after: string | null, bytesMax: number): { writes: Write[]; to: string | null } {
    return snapshotPartOf(this.maps, after, bytesMax);
  }

  private get maps(): ReplicatedMaps {
    const { rowsByKey, tombstones, invalidations, dedupeRows, recordsByKind } = this;
    return { rowsByKey, tombstones, invalidations, dedupeRows, recordsByKind };
  }

  evictable(bytes: number, limit: number): RowHead[] {
    let left = bytes;
    return this.everyRow()
      .filter((row) => !isKvEntryKey(row.key))
      .sort((a, b) => a.writtenAt - b.writtenAt)
      .slice(0, limit)
      .filter((row) => {
        const isNeeded = left > 0;
        left -= row.bytes;
        return isNeeded;
      });
  }

  /** An independent copy. Rows and entries are shared, since they never change. O(rows + entries). */
  clone(identity: Identity = this.identity): MemoryStore {
    const copy: MemoryStore = Object.assign(new MemoryStore(identity), this, { identity });
    copy.log = this.log.slice();
    copy.truncated = [];
    copy.rowsByKey = copyOf(this.rowsByKey);
    copy.tombstones = new Map(this.tombstones);
    copy.dedupeRows = new Map(this.dedupeRows);
    copy.chunks = new Map(this.chunks);
    copy.invalidations = new Map(this.invalidations);
    copy.recordsByKind = copyOf(this.recordsByKind);
    return copy;
  }

  evictableEntries(namespaces: readonly string[], limit: number): RowHead[] {
    return this.expired(Infinity, Infinity)
      .filter(({ key, isHeld }) => !isHeld && namespaces.includes(namespaceOf(key)))
      .slice(0, limit);
  }

  entriesAfter(namespace: string, prefix: string, after: string | null, limit: number): KvRowHead[] {
    return this.everyRow()
      .filter(({ key }) => isEntryUnder(key, namespace, prefix))
      .filter(({ key }) => after === null || compareTexts(nameOf(key), after) > 0)
      .sort((a, b) => compareTexts(nameOf(a.key), nameOf(b.key)))
      .slice(0, limit)
      .map((row) => ({ ...row, meta: row.value.meta, bodyBytes: bodyBytes(row.value.body) }));
  }

  entriesFrom(from: string, limit: number): Row[] {
    return this.everyRow()
      .filter(({ key }) => isKvEntryKey(key) && compareTexts(key, from) >= 0)
      .sort((a, b) => compareTexts(a.key, b.key))
      .slice(0, limit);
  }

  entriesByKey({ namespace, prefix, after, limit }: EntryWalk): WalkedRow[] {
    return this.kvRowsAfter(after ?? '', Infinity)
      .filter(({ key }) => isEntryUnder(key, namespace, prefix))
      .slice(0, limit)
      .map((row) => ({ ...row, bodyBytes: bodyBytes(row.value.body) }));
  }

  tallyByKey(walk: EntryWalk, t: number, except: readonly string[]) {
    const scanned = this.entriesByKey({ ...walk, limit: Infinity })
      .filter(({ key }) => !except.includes(key))
      .slice(0, walk.limit);
    const live = scanned.filter(({ expireAt }) => expireAt === null || expireAt > t);
    return {
      count: live.length,
      bytes: live.reduce((sum, row) => sum + row.bodyBytes, 0),
      expiring: live.filter(({ expireAt }) => expireAt !== null).length,
      upTo: scanned[walk.limit - 1]?.key ?? null,
    };
  }

  kvRowsAfter(after: string, limit: number): Row[] {
    return this.entriesFrom(after, Infinity)
      .filter(({ key }) => key !== after)
      .slice(0, limit);
  }

  /** All writes of one `persist`, in order. */
  write(writes: readonly Write[]): void {
    for (const write of writes) checkRowBytes(columnsOf(write));
    for (const write of writes) this.writeOne(write);
  }

  /**
   * Everything that must be equal on replicas that applied the same op. It omits what each may garbage-collect at its
   * own time.
   */
  replicatedState(): unknown {
    // The list of changes starts anew at a replica that has installed a snapshot.
    const applied = { ...this.appliedHead, type: 'applied', commit: 0, changes: undefined };
    const byKey = <T>(map: Map<string, T>): [string, T][] => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
    return {
      applied,
      rows: byKey(this.rowsByKey).map(([key]) => this.rows(key)),
      tombstones: byKey(this.tombstones).filter(([, { stamp }]) => isNewer(stamp, applied.fillFloor)),
      floor: this.floor,
      invalidations: byKey(this.invalidations),
      records: byKey(this.recordsByKind).flatMap(([kind, records]) =>
        byKey(records).map((one) => [kind, one]),
      ),
      dedupe: byKey(this.dedupeRows).filter(([, row]) =>
        isInDedupeWindow(row, applied.applied, applied.appliedT),
      ),
    };
  }

  /** The chunks that no row and no log entry names. */
  unusedChunks(): string[] {
    const named = namedChunks(this.everyRow(), this.log);
    return [...this.chunks.keys()].filter((hash) => !named.has(hash));
  }

  private everyRow(): Row[] {
    return [...this.rowsByKey.values()].flatMap((variants) => [...variants.values()]);
  }

  private writeOne(write: Write): void {
    switch (write.type) {
      case 'identity':
        throw new Error('A simulated replica has its identity from the start');
      case 'view':
        this.view = write.view;
        break;
      case 'forsaken':
        this.fencedIncarnation = write.incarnation;
        break;
      case 'ahead':
        this.aheadMs = write.aheadMs;
        break;
      case 'upkeep':
        this.maintenanceRecord = write.upkeep;
        break;
      case 'append':
        for (const entry of write.entries) {
          if (entry.op !== this.before.op + this.log.length + 1)
            throw new Error(`Op ${entry.op} leaves a gap`);
          this.log.push(entry);
          this.logBytes += entryBytes(entry);
        }
        break;
      case 'installing':
        this.isInstalling = true;
        break;
      case 'replaceRange':
        clearRange(this.maps, write.after, write.to, (row) => this.deleteRow(row));
        this.write(write.writes);
        break;
      case 'installed':
        this.log = write.keepsSuffix ? this.log.filter(({ op }) => op > write.at.op) : [];
        this.logBytes = this.log.reduce((sum, entry) => sum + entryBytes(entry), 0);
        this.before = write.at;
        this.appliedHead = { ...write.head };
        this.floor = write.floor;
        this.isInstalling = false;
        break;
      case 'truncateSuffix':
        for (const entry of this.log.splice(Math.max(0, write.fromOp - this.before.op - 1)))
          this.logBytes -= entryBytes(entry);
        break;
      case 'truncatePrefix':
        this.truncated = this.log.splice(0, write.before.op - this.before.op);
        for (const entry of this.truncated) this.logBytes -= entryBytes(entry);
        this.before = write.before;
        break;
      case 'applied':
        this.appliedHead = appliedOf(write);
        break;
      case 'putRow': {
        const { key, variant } = write.row;
        this.rowsByKey.set(key, (this.rowsByKey.get(key) ?? new Map<string, Row>()).set(variant, write.row));
        break;
      }
      case 'deleteRow':
        this.deleteRow(write.address);
        break;
      case 'tombstone':
        this.tombstones.set(write.tombstone.key, write.tombstone);
        break;
      case 'forgetTombstones':
        for (const [key, { stamp }] of this.tombstones) {
          if (!isNewer(stamp, write.upTo)) this.tombstones.delete(key);
        }
        break;
      case 'invalidation':
        this.invalidations.set(write.row.scope, write.row);
        break;
      case 'forgetInvalidations':
        for (const [scope, row] of this.invalidations) {
          if (isDeletedBy(row, write)) this.invalidations.delete(scope);
        }
        break;
      case 'record': {
        const { kind, id, content } = write.record;
        const records = this.recordsByKind.get(kind) ?? new Map<string, object>();
        if (content === null) records.delete(id);
        else records.set(id, JSON.parse(JSON.stringify(content)));
        this.recordsByKind.set(kind, records);
        break;
      }
      case 'floor':
        this.floor = write.floor;
        break;
      case 'dedupe':
        this.dedupeRows.set(write.row.reqId, write.row);
        break;
      case 'forgetDedupe': {
        const old = [...this.dedupeRows.values()].filter(
          (row) => row.t < write.beforeT && row.op < write.beforeOp,
        );
        old.sort((a, b) => a.op - b.op);
        for (const { reqId } of old.slice(0, write.limit)) this.dedupeRows.delete(reqId);
        break;
      }
      case 'chunk':
        this.chunks.set(write.hash, { bytes: write.bytes, stagedAt: write.stagedAt });
        break;
      case 'sweepChunks':
        for (const hash of this.unusedChunks()) {
          const isOld = (this.chunks.get(hash)?.stagedAt ?? 0) < write.stagedBefore;
          if (isOld && !write.spared?.includes(hash)) this.chunks.delete(hash);
        }
        break;
      case 'touch':
        break;
      default:
        write satisfies never;
    }
  }

  private deleteRow({ key, variant }: RowAddress): void {
    const variants = this.rowsByKey.get(key);
    variants?.delete(variant);
    if (variants?.size === 0) this.rowsByKey.delete(key);
  }
}
