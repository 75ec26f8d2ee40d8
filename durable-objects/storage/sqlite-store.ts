// The durable state of one shard replica in SQLite: what the replication core reads in a step, and the one place where
// its writes are executed. The caller puts all writes of a step into one transaction. If that fails, this store must
// not be used any more, since it caches what it wrote; the Durable Object then restarts.
import type { CrawlState } from '../../core/cache/admission/crawl-detector.ts';
import type { RowAddress, ScopeKind } from '../../core/replication/state/commands.ts';
import type { LogEntry } from '../../core/replication/state/log-entry.ts';
import type { MaintenanceRecord } from '../../core/replication/state/maintenance-record.ts';
import type {
  AppliedHead,
  DedupeRow,
  DurableHead,
  EntryWalk,
  ExpiryCursor,
  Invalidation,
  InvalidationSpan,
  KvRowHead,
  LogEntryHeader,
  ReplicaStore,
  Row,
  RowHead,
  StoredChanges,
  Tombstone,
  WalkedRow,
  Write,
} from '../../core/replication/state/store.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { isKvEntryKey } from '../../core/sharding/entry-key.ts';
import { ChangeStore } from './change-store.ts';
import { ChunkTable } from './chunk-table.ts';
import { DedupeTable } from './dedupe-table.ts';
import { kvEntriesAfter, kvEntriesFrom } from './entries-after.ts';
import { kvTallyByKey } from './entries-by-key.ts';
import { EvictionRanks, RANKED_ROWS_MAX, type RankedRow } from './eviction-ranks.ts';
import { readFact, writeFact } from './fact-table.ts';
import { type HeadRow, headFromRow } from './head-row.ts';
import { InvalidationTable } from './invalidation-table.ts';
import { LogTable } from './log-table.ts';
import { RecordTable } from './record-table.ts';
import { RowTable } from './row-table.ts';
import { clearSnapshotRange, readSnapshotPart } from './snapshot-tables.ts';

export class SqliteStore implements ReplicaStore {
  readonly #sql: SqlStorage;
  readonly #log: LogTable;
  readonly #chunks: ChunkTable;
  readonly #changes: ChangeStore;
  #rows: RowTable;
  #dedupe: DedupeTable;
  #invalidations: InvalidationTable;
  #records: RecordTable;
  #ranks: EvictionRanks;
  /** The total size of all HTTP rows, cached from the `head` table; null until it is read. */
  #httpBytes: number | null = null;
  /** null = not looked up since the last write. */
  #usedBytes: number | null = null;
  /** This replica's part of the isolate's memory. */
  #memoryFraction = 1;

  /** The tables must exist (`createTables`). */
  constructor(sql: SqlStorage) {
    this.#sql = sql;
    this.#log = new LogTable(sql);
    this.#rows = new RowTable(sql);
    this.#chunks = new ChunkTable(sql);
    this.#changes = new ChangeStore(sql);
    this.#dedupe = new DedupeTable(sql);
    this.#invalidations = new InvalidationTable(sql);
    this.#records = new RecordTable(sql);
    this.#ranks = this.#newRanks();
  }

  /** Its caches may use this part of what all replicas of an isolate may use. */
  resize(part: number): void {
    this.#memoryFraction = part;
    this.#rows.resize(part);
    this.#ranks.resize(part * RANKED_ROWS_MAX);
  }

  head(): DurableHead | null {
    const row = this.#sql.exec<HeadRow>('SELECT * FROM head').toArray()[0];
    if (row === undefined) return null;
    const isInstalling = readFact(this.#sql, 'installing') !== null;
    const forsaken = Number(readFact(this.#sql, 'forsaken') ?? 0);
    const aheadMs = Number(readFact(this.#sql, 'aheadMs') ?? 0);
    const timedFrom = Number(readFact(this.#sql, 'timedFrom') ?? 0);
    const etagLeadMs = Number(readFact(this.#sql, 'etagLeadMs') ?? 0);
    const head = headFromRow(row, this.#log.ends(), { isInstalling, forsaken, aheadMs, timedFrom });
    return {
      ...head,
      ...(etagLeadMs > 0 && { etagLeadMs }),
      ...(row.changes && { changes: this.#changes.read(row.changes) }),
    };
  }

  maintenance(): MaintenanceRecord | null {
    return JSON.parse(readFact(this.#sql, 'upkeep') ?? 'null');
  }

  snapshotPart(after: string | null, bytesMax: number): { writes: Write[]; to: string | null } {
    return readSnapshotPart(this.#sql, after, bytesMax);
  }

  rowHead(address: RowAddress): RowHead | undefined {
    return this.#rows.head(address);
  }

  rowHeads(key: string): RowHead[] {
    return this.#rows.heads(key);
  }

  rows(key: string): Row[] {
    return [...this.#rows.ofKey(key)];
  }

  tombstone(key: string): Tombstone | undefined {
    const found = this.#sql
      .exec<{ view: number; op: number; t: number }>('SELECT view, op, t FROM tombstones WHERE key = ?', key)
      .toArray()[0];
    return found === undefined ? undefined : { key, stamp: { view: found.view, op: found.op }, t: found.t };
  }

  hasTombstones(): boolean {
    return this.#sql.exec('SELECT 1 FROM tombstones LIMIT 1').toArray().length > 0;
  }

  invalidation(scope: string): Invalidation | undefined {
    return this.#invalidations.find(scope);
  }

  invalidationCounts(): Readonly<Record<ScopeKind, number>> {
    return this.#invalidations.counts();
  }

  invalidationSpan(): InvalidationSpan | null {
    return this.#invalidations.span();
  }

  records(kind: string): ReadonlyMap<string, object> {
    return this.#records.ofKind(kind);
  }

  dedupe(reqId: string): DedupeRow | undefined {
    return this.#dedupe.find(reqId);
  }

  dedupeFrom(fromOp: number, limit: number): DedupeRow[] {
    return this.#dedupe.from(fromOp, limit);
  }

  oldestDedupeOp(): number | null {
    return this.#dedupe.oldestOp();
  }

  logEntries(fromOp: number, bytesMax: number): LogEntry[] {
    return this.#log.entries(fromOp, bytesMax);
  }

  viewAt(op: number): number | undefined {
    return this.#log.viewAt(op);
  }

  logHeaders(fromOp: number, limit: number): LogEntryHeader[] {
    return this.#log.positions(fromOp, limit);
  }

  usedBytes(): number {
    this.#usedBytes ??= this.#sql.databaseSize;
    return this.#usedBytes;
  }

  hasChunk(hash: string): boolean {
    return this.#chunks.has(hash);
  }

  chunk(hash: string): Uint8Array | undefined {
    return this.#chunks.read(hash);
  }

  newestChunkAt(): number | null {
    return this.#chunks.newestAt();
  }

  expired(t: number, limit: number): RowHead[] {
    return this.#rows.expired(t, limit);
  }

  expiredAfter(after: ExpiryCursor, t: number, limit: number): ExpiryCursor[] {
    return this.#rows.expiredAfter(after, t, limit);
  }

  expiredResponses(t: number, scanLimit: number, limit: number): RowHead[] {
    return this.#rows.expiredResponses(t, scanLimit, limit);
  }

  nextExpiry(afterT: number): number | null {
    return this.#rows.nextExpiry(afterT);
  }

  rowsAfter(cursor: string | null, limit: number): { rows: RowHead[]; cursor: string | null } {
    return this.#rows.after(cursor, limit);
  }

  evictable(bytes: number, limit: number): RowHead[] {
    this.#httpBytes ??= this.head()?.httpBytes ?? 0;
    return this.#ranks
      .victims(bytes, limit, this.#httpBytes)
      .flatMap((address) => this.#rows.head(address) ?? []);
  }

  /** Records that the row served a lookup. Used rows are evicted later. */
  recordUse(row: RankedRow): void {
    this.#ranks.use(row);
  }

  /** This replica's own, and not replicated. */
  crawlState(): CrawlState | null {
    return JSON.parse(readFact(this.#sql, 'crawl') ?? 'null');
  }

  saveCrawlState(state: CrawlState): void {
    writeFact(this.#sql, 'crawl', JSON.stringify(state));
  }

  evictableEntries(namespaces: readonly string[], limit: number): RowHead[] {
    return this.#rows.evictableKvEntries(namespaces, limit);
  }

  entriesAfter(namespace: string, prefix: string, after: string | null, limit: number): KvRowHead[] {
    return kvEntriesAfter(this.#sql, namespace, prefix, after, limit);
  }

  entriesFrom(from: string, limit: number): RowHead[] {
    return kvEntriesFrom(this.#sql, from, limit);
  }

  entriesByKey(walk: EntryWalk): WalkedRow[] {
    return this.#rows.kvEntriesByKey(walk);
  }

  tallyByKey(walk: EntryWalk, t: number, except: readonly string[]) {
    return kvTallyByKey(this.#sql, walk, t, except);
  }

  kvRowsAfter(after: string, limit: number): Row[] {
    return this.#rows.kvRowsAfter(after, limit);
  }

  /** All writes of one `persist`, in order. The caller holds the transaction. */
  write(writes: readonly Write[]): void {
    this.#usedBytes = null;
    const dedupeRows: DedupeRow[] = [];
    for (const write of writes) {
      // These are written together: one row for each command would make them the most frequent write.
      if (write.type === 'dedupe') dedupeRows.push(write.row);
      else {
        if (write.type === 'forgetDedupe') this.#dedupe.put(dedupeRows.splice(0));
        if (write.type !== 'putRow' && write.type !== 'deleteRow') this.#rows.flushDeletes();
        this.#writeOne(write);
      }
    }
    this.#rows.flushDeletes();
    this.#dedupe.put(dedupeRows);
  }

  #writeOne(write: Exclude<Write, { type: 'dedupe' }>): void {
    switch (write.type) {
      case 'append':
        this.#log.append(write.entries);
        break;
      case 'applied':
        this.#writeApplied(write);
        break;
      case 'putRow':
        this.#rows.put(write.row);
        if (!isKvEntryKey(write.row.key)) this.#ranks.put(write.row);
        break;
      case 'deleteRow':
        this.#rows.delete(write.address);
        this.#ranks.remove(write.address);
        break;
      case 'touch':
        this.#sql.exec('UPDATE head SET touches = touches + 1');
        break;
      case 'tombstone':
        this.#writeTombstone(write.tombstone);
        break;
      case 'invalidation':
        this.#invalidations.put(write.row);
        break;
      case 'forgetInvalidations':
        this.#invalidations.prune(write);
        break;
      case 'record':
        this.#records.put(write.record);
        break;
      case 'view':
        this.#sql.exec('UPDATE head SET view = ?', write.view);
        break;
      case 'floor':
        this.#sql.exec('UPDATE head SET floorView = ?, floorOp = ?', write.floor.view, write.floor.op);
        break;
      case 'truncateSuffix':
        this.#log.truncateSuffix(write.fromOp);
        break;
      case 'truncatePrefix':
        this.#log.truncatePrefix(write.before);
        if (write.frees) this.#log.freeTruncated();
        break;
      case 'forgetTombstones':
        this.#deleteTombstones(write.upTo);
        break;
      case 'forgetDedupe':
        this.#dedupe.prune(write);
        break;
      case 'chunk':
        this.#chunks.put(write.hash, write.bytes, write.stagedAt);
        break;
      case 'sweepChunks':
        this.#chunks.sweep(write.stagedBefore, write.spared ?? []);
        break;
      case 'installing':
        this.#sql.exec("INSERT INTO facts VALUES ('installing', '') ON CONFLICT DO NOTHING");
        break;
      case 'forsaken':
        writeFact(this.#sql, 'forsaken', write.incarnation);
        break;
      case 'ahead':
        writeFact(this.#sql, 'aheadMs', write.aheadMs);
        break;
      case 'upkeep':
        writeFact(this.#sql, 'upkeep', JSON.stringify(write.upkeep));
        break;
      case 'replaceRange':
        clearSnapshotRange(this.#sql, write.after, write.to);
        this.#resetCaches();
        this.write(write.writes);
        break;
      case 'installed':
        this.#install(write);
        break;
      case 'identity':
        this.#writeIdentity(write);
        break;
      default:
        write satisfies never;
    }
  }

  /** The last step of a snapshot. From here on the rows are the state after the op that it shows. */
  #install({ head, at, floor, keepsSuffix }: Extract<Write, { type: 'installed' }>): void {
    this.#log.restart(at, keepsSuffix);
    this.write([
      { type: 'applied', ...head },
      { type: 'floor', floor },
    ]);
    this.#sql.exec("DELETE FROM facts WHERE name = 'installing'");
    this.#resetCaches();
  }

  /** Drops the tables' in-memory caches, which a snapshot has made invalid. */
  #resetCaches(): void {
    this.#rows = new RowTable(this.#sql);
    this.#dedupe = new DedupeTable(this.#sql);
    this.#invalidations = new InvalidationTable(this.#sql);
    this.#records = new RecordTable(this.#sql);
    this.#ranks = this.#newRanks();
    this.#httpBytes = null;
    this.resize(this.#memoryFraction);
  }

  #newRanks(): EvictionRanks {
    return new EvictionRanks((after, limit) => this.#rows.httpRowsAfter(after, limit));
  }

  #writeIdentity({ identity }: Extract<Write, { type: 'identity' }>): void {
    const { groupId, shard, memberId, memberCount, incarnation, epoch } = identity;
    this.#sql.exec(
      `INSERT INTO head (id, groupId, shard, memberId, memberCount, incarnation, epoch)
       VALUES (1, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO UPDATE SET groupId = excluded.groupId,
         shard = excluded.shard, memberId = excluded.memberId, memberCount = excluded.memberCount,
         incarnation = excluded.incarnation, epoch = excluded.epoch`,
      groupId,
      shard,
      memberId,
      memberCount,
      incarnation,
      epoch,
    );
  }

  #writeApplied(head: AppliedHead & StoredChanges): void {
    this.#httpBytes = head.httpBytes;
    if (head.timedFrom !== Number(readFact(this.#sql, 'timedFrom') ?? 0))
      writeFact(this.#sql, 'timedFrom', head.timedFrom);
    const { etagLeadMs } = head;
    if (etagLeadMs && etagLeadMs !== Number(readFact(this.#sql, 'etagLeadMs')))
      writeFact(this.#sql, 'etagLeadMs', etagLeadMs);
    this.#sql.exec(
      `UPDATE head SET "commit" = ?, applied = ?, appliedT = ?, fillFloorView = ?, fillFloorOp = ?,
         fillMarkView = ?, fillMarkOp = ?, fillMarkT = ?, httpBytes = ?, kvBytes = ?, kvKeptBytes = ?, entries = ?,
         stateHash = ?, boundMs = ?, boundSince = ?, boundMaxMs = ?, changedT = ?, clockT = ?, notedT = ?,
         incarnations = ?, changes = ?`,
      head.commit,
      head.applied,
      head.appliedT,
      head.fillFloor.view,
      head.fillFloor.op,
      head.fillMark.view,
      head.fillMark.op,
      head.fillMarkT,
      head.httpBytes,
      head.kvBytes,
      head.kvKeptBytes,
      head.entries,
      head.stateHash,
      head.boundMs,
      head.boundSince,
      head.boundMaxMs,
      head.changedT,
      head.clockT,
      head.appliedT,
      head.incarnations.length === 0 ? null : JSON.stringify(head.incarnations),
      head.changes ? this.#changes.write(head.changes) : null,
    );
  }

  #writeTombstone({ key, stamp, t }: Tombstone): void {
    this.#sql.exec(
      `INSERT INTO tombstones (key, view, op, t) VALUES (?, ?, ?, ?)
       ON CONFLICT (key) DO UPDATE SET view = excluded.view, op = excluded.op, t = excluded.t`,
      key,
      stamp.view,
      stamp.op,
      t,
    );
  }

  #deleteTombstones({ view, op }: Viewstamp): void {
    this.#sql.exec('DELETE FROM tombstones WHERE (view, op) <= (?, ?)', view, op);
  }
}
