// The durable state of one replica as the core sees it: synchronous reads, and writes as data. The product keeps it
// in SQLite, the simulator in memory. Both must make the writes of one `persist` durable together or not at all.
//
// During a step, the store shows what it held before that step: a step never reads what it is about to write. The
// writes of its `persist` are executed in order before the next step begins. Rows that are applied but not persisted
// are in the replica's overlay, which the core puts over every read. They reach the store with a later `persist`,
// together with the `applied` record that accounts for them. So the store always is the exact state after its own
// `applied` op.
import type { Body, CommandResult, RowAddress, ScopeKind, Value } from './commands.ts';
import type { LogEntry } from './log-entry.ts';
import type { MaintenanceRecord } from './maintenance-record.ts';
import type { Viewstamp } from './viewstamp.ts';

/** A row without its value: enough for conditions, expiry and eviction. */
export interface RowHead extends RowAddress {
  /** The op that wrote it, and its index among the op's items. Both make the etag. */
  readonly viewstamp: Viewstamp;
  readonly item: number;
  /** Purges and fills compare their age with this: a put's own viewstamp (or its `finish`), or a fill's token. */
  readonly born: Viewstamp;
  /** Logged time of the op that wrote it, epoch ms. */
  readonly writtenAt: number;
  /** The row expires at this logged time; null = never. */
  readonly expireAt: number | null;
  readonly tags: readonly string[];
  /** What the row counts for in the byte totals (`rowBytes`). */
  readonly bytes: number;
  /** Marks an entry that is not evicted before it expires. Absent in most rows, and in all of version 0.1.0. */
  readonly isHeld?: true;
  /** Only for an entry that another group wrote. */
  readonly carried?: Carried | undefined;
}

export interface Carried {
  readonly etag: string;
  /** The generation of the group that wrote it (fence.ts). */
  readonly generation: number;
  /** The shard from which this group took it. Purges that came with that shard's pages cover only its entries. */
  readonly source: number;
}

/** What decides whether a row may be used (row-visibility). */
export type DatedRow = Pick<RowHead, 'key' | 'viewstamp' | 'item' | 'born' | 'expireAt' | 'tags' | 'carried'>;

/** A key-value row for a walk through many. */
export interface WalkedRow extends DatedRow {
  readonly bodyBytes: number;
  readonly value: { readonly body: Body };
}

/** A key-value row for a listing. */
export interface KvRowHead extends RowHead {
  readonly bodyBytes: number;
  readonly meta: string;
}

export interface Row extends RowHead {
  readonly value: Value;
}

/** Left by a delete, a purge of a URL, or the removal of a young row. Refuses fills whose token is older. */
export interface Tombstone {
  readonly key: string;
  /** The tombstone may be deleted once the fill floor has reached this. */
  readonly stamp: Viewstamp;
  /** Logged time of the op that left it, epoch ms. */
  readonly t: number;
}

/** Where a purge stands in the log. */
export interface PurgeStamp extends Viewstamp {
  readonly item: number;
  /** Logged time, epoch ms. */
  readonly t: number;
}

/**
 * What purges of one scope left. `hard` makes older rows unusable, `soft` makes them stale. Each is the newest of its
 * kind.
 */
export interface Invalidation {
  /** As core/replication/state/purge-scope writes it. */
  readonly scope: string;
  readonly hard: PurgeStamp | null;
  readonly soft: PurgeStamp | null;
  /** Request ids of these purges, newest last, limited in number. A purge that comes again does nothing. */
  readonly reqIds: readonly string[];
}

export interface InvalidationSpan {
  /** The newest stamp of all. */
  readonly newest: Viewstamp;
  /** The earliest logged time at which one of them may be deleted (`stampExpiresAt`). */
  readonly firstGoesAt: number;
}

export interface DedupeRow {
  readonly reqId: string;
  /** Digest of the command. The same id with another command is refused. */
  readonly digest: string;
  readonly result: CommandResult;
  /** Op and logged time of the first occurrence. The row expires by both. */
  readonly op: number;
  readonly t: number;
  /**
   * The slot that the command concerns, so that a group which takes slots over can know their requests. Absent in rows
   * of version 0.1.0, and if the command has no single slot.
   */
  readonly slot?: number;
}

/** Replicated state that is not a row (records). `content` null: it is removed. */
export interface GroupRecord {
  readonly kind: string;
  readonly id: string;
  readonly content: object | null;
}

export interface Identity {
  readonly groupId: string;
  readonly shard: number;
  readonly memberId: number;
  readonly memberCount: number;
  readonly incarnation: number;
  readonly epoch: number;
}

/** The part of the head that applying changes. It is written as a whole, with the rows that it accounts for. */
export interface AppliedHead {
  /** Highest op known to be committed. The rows show all ops up to `applied`. `applied <= commit`. */
  readonly commit: number;
  readonly applied: number;
  /** Logged time of the last applied op, epoch ms. */
  readonly appliedT: number;
  /** Fills with an older token are refused. It follows the log at a distance of 60 to 120 s of logged time. */
  readonly fillFloor: Viewstamp;
  /** The next fill floor, and the logged time of its op. */
  readonly fillMark: Viewstamp;
  readonly fillMarkT: number;
  /** Bytes of rows by kind, including expired ones until they are removed. */
  readonly httpBytes: number;
  readonly kvBytes: number;
  /** The part of `kvBytes` that no policy can evict (`isKept`). */
  readonly kvKeptBytes: number;
  readonly entries: number;
  /** Rolling hash of the applied state, for comparison between replicas. Unsigned 32 bit. */
  readonly stateHash: number;
  /** How old the result of a bounded read may be; 0 = the limits decide, since none was logged. */
  readonly boundMs: number;
  /** The version of the configuration that set the bound. */
  readonly boundSince: number;
  /** The largest bound that any reply may still carry, if that is more. */
  readonly boundMaxMs: number;
  /**
   * Logged times: of the newest op that may have made an edge's copy wrong, and since when time runs evenly (copies).
   */
  readonly changedT: number;
  readonly clockT: number;
  /** Rows written from this op on have their logged time in their etag; 0 = none has. */
  readonly timedFrom: number;
  /** Added to that time, so that fencing tokens exceed those of the groups before this one. Absent = 0. */
  readonly etagLeadMs?: number;
  /** The highest admitted incarnation of each replica; absent = the first. */
  readonly incarnations: readonly number[];
}

/** The logged time of an op, and one thing that it changed (change-marks). */
export type Change = readonly [t: number, mark: number];

/** Every change after the one at `afterT`, oldest first. */
export interface ChangeList {
  readonly afterT: number;
  readonly list: readonly Change[];
}

/** Stored with the head, but not part of a snapshot. */
export interface StoredChanges {
  readonly changes?: ChangeList;
}

/** Read once at boot. Afterwards the core's own copy is current. All zeros for a new replica. */
export interface DurableHead extends AppliedHead, StoredChanges {
  readonly identity: Identity;
  readonly view: number;
  readonly lastLogged: Viewstamp;
  /** Logged time of the log's last entry. */
  readonly lastT: number;
  /** The oldest op in the log, or `lastLogged.op + 1` if the log is empty. */
  readonly firstOp: number;
  /** The viewstamp just before `firstOp`. */
  readonly beforeFirst: Viewstamp;
  /** Sum of `entryBytes` over the log. */
  readonly logBytes: number;
  /** No row is left that a purge up to here covers. Fills older than it are refused. */
  readonly floor: Viewstamp;
  /** A snapshot was started and not completed, so the rows are a mixture. */
  readonly isInstalling: boolean;
  /** The highest incarnation in which this storage was fenced; 0 = none. */
  readonly forsaken: number;
  /** How far the group's time is ahead of this replica's clock, ms (group-time). */
  readonly aheadMs: number;
}

/** A log entry without its items. */
export interface LogEntryHeader {
  readonly op: number;
  readonly view: number;
  readonly t: number;
  /** `entryBytes` of the entry. */
  readonly bytes: number;
}

export interface ReplicaStore {
  /** null: the replica has no identity yet. */
  head(): DurableHead | null;
  /** null: none was stored yet. */
  maintenance(): MaintenanceRecord | null;
  rowHead(address: RowAddress): RowHead | undefined;
  /** All rows under a key, by variant in code-unit order. */
  rowHeads(key: string): RowHead[];
  /** Like `rowHeads`, with the rows' values. */
  rows(key: string): Row[];
  tombstone(key: string): Tombstone | undefined;
  hasTombstones(): boolean;
  invalidation(scope: string): Invalidation | undefined;
  /** How many there are of each kind. Mostly there are none, and then nothing has to be looked up. O(1). */
  invalidationCounts(): Readonly<Record<ScopeKind, number>>;
  /** null if there is none. O(invalidations). */
  invalidationSpan(): InvalidationSpan | null;
  /** The contents by id. O(1). */
  records(kind: string): ReadonlyMap<string, object>;
  dedupe(reqId: string): DedupeRow | undefined;
  /** Those from op `fromOp` on, in op order: whole ops, and at least `limit` rows of later ones if there are as many. */
  dedupeFrom(fromOp: number, limit: number): DedupeRow[];
  /** The first `forgetDedupe` to remove anything needs a `beforeOp` above this; null if there is no row. O(1). */
  oldestDedupeOp(): number | null;
  /** Entries from `fromOp` on in op order: at least one if there is one, then as many as fit in `bytesMax`. */
  logEntries(fromOp: number, bytesMax: number): LogEntry[];
  /** The view of the entry at `op`; undefined if the log does not hold it. */
  viewAt(op: number): number | undefined;
  /** Up to `limit` entry headers from `fromOp` on, in op order. */
  logHeaders(fromOp: number, limit: number): LogEntryHeader[];
  /** What the storage takes, without free pages. */
  usedBytes(): number;
  hasChunk(hash: string): boolean;
  chunk(hash: string): Uint8Array | undefined;
  /** When the newest chunk was staged, epoch ms; null if there is none. */
  newestChunkAt(): number | null;
  /** Key-value rows with `expireAt <= t`, soonest first. */
  expired(t: number, limit: number): RowHead[];
  /** Like `expired`, but continues after a cursor, in the order of expiry, then key. */
  expiredAfter(after: ExpiryCursor, t: number, limit: number): ExpiryCursor[];
  /** The least `expireAt > afterT` of any key-value row, or null. */
  nextExpiry(afterT: number): number | null;
  /**
   * Scans the next `scanRows` HTTP rows and returns those with `expireAt <= t`, up to `limit`. Each call continues
   * after the last row of the one before, and starts again at the end.
   */
  expiredResponses(t: number, scanRows: number, limit: number): RowHead[];
  /**
   * Up to `limit` rows after `cursor` (null: from the start), and the cursor where they end. New rows and removals do
   * not disturb the order.
   */
  rowsAfter(
    cursor: string | null,
    limit: number,
  ): { readonly rows: RowHead[]; readonly cursor: string | null };
  /**
   * The state as writes that make it, in a fixed order over all tables: after the cursor `after` (null: from the
   * start), at least one, then as many as fit in `bytesMax`. `to` is the cursor of the last; null = the end.
   */
  snapshotPart(
    after: string | null,
    bytesMax: number,
  ): { readonly writes: readonly Write[]; readonly to: string | null };
  /**
   * HTTP rows to evict, the most dispensable first, until `bytes` are free. The store chooses by their use. If it
   * names a row again later, that row's first eviction was not carried out.
   */
  evictable(bytes: number, limit: number): RowHead[];
  /** Key-value rows of these namespaces with a ttl that are not held, soonest expiry first. */
  evictableEntries(namespaces: readonly string[], limit: number): RowHead[];
  /**
   * Up to `limit` key-value rows of a namespace whose names begin with `prefix` and come after `after`, in the order
   * of code points (core/sharding/text-order).
   */
  entriesAfter(namespace: string, prefix: string, after: string | null, limit: number): KvRowHead[];
  /**
   * Like `entriesAfter`, but in the order of the entries' full keys, of which `after` is one. Stores do this faster.
   */
  entriesByKey(walk: EntryWalk): WalkedRow[];
  /** Counts the same rows, without the keys in `except`. Rows that have expired by `t` count only towards the limit. */
  tallyByKey(walk: EntryWalk, t: number, except: readonly string[]): Tally & { readonly upTo: string | null };
  /** Up to `limit` key-value rows of any namespace with keys from `from` on, in the order of the keys. */
  entriesFrom(from: string, limit: number): RowHead[];
  /** Up to `limit` key-value rows of any namespace, in the order of their keys, after the key `after`. */
  kvRowsAfter(after: string, limit: number): Row[];
}

export interface ExpiryCursor {
  readonly expireAt: number;
  readonly key: string;
}

export interface EntryWalk {
  readonly namespace: string;
  readonly prefix: string;
  /** The key of an entry; null = from the start. */
  readonly after: string | null;
  readonly limit: number;
  /** Values up to this size are read at once, others only if they are needed. */
  readonly eagerBytes: number;
}

export interface Tally {
  readonly count: number;
  /** Of the values. */
  readonly bytes: number;
  /** How many of the entries have a TTL. */
  readonly expiring: number;
}

export type Write =
  | { readonly type: 'identity'; readonly identity: Identity }
  | { readonly type: 'view'; readonly view: number }
  /** This storage is fenced: in this incarnation, it was found not to be the one that its replica votes with. */
  | { readonly type: 'forsaken'; readonly incarnation: number }
  /** As `aheadMs` of the head. */
  | { readonly type: 'ahead'; readonly aheadMs: number }
  | { readonly type: 'upkeep'; readonly upkeep: MaintenanceRecord }
  | { readonly type: 'append'; readonly entries: readonly LogEntry[] }
  /** Removes every entry with `op >= fromOp`. */
  | { readonly type: 'truncateSuffix'; readonly fromOp: number }
  /**
   * Removes every entry with `op <= before.op`. `before` is then the viewstamp before the first entry.
   * `frees`: their space is needed for other data.
   */
  | { readonly type: 'truncatePrefix'; readonly before: Viewstamp; readonly frees?: true }
  | ({ readonly type: 'applied' } & AppliedHead & StoredChanges)
  | { readonly type: 'putRow'; readonly row: Row }
  | { readonly type: 'deleteRow'; readonly address: RowAddress }
  | { readonly type: 'tombstone'; readonly tombstone: Tombstone }
  /** Removes tombstones with a stamp up to the given one. */
  | { readonly type: 'forgetTombstones'; readonly upTo: Viewstamp }
  | { readonly type: 'invalidation'; readonly row: Invalidation }
  /** Removes invalidations without a stamp newer than `upTo` that are due for deletion before `beforeT`. */
  | { readonly type: 'forgetInvalidations'; readonly upTo: Viewstamp; readonly beforeT: number }
  | { readonly type: 'floor'; readonly floor: Viewstamp }
  | { readonly type: 'record'; readonly record: GroupRecord }
  | { readonly type: 'dedupe'; readonly row: DedupeRow }
  /**
   * Removes rows with `t < beforeT` and `op < beforeOp`, oldest first, about `limit` of them at most. Rows that are
   * stored together with later ones may stay until those go.
   */
  | {
      readonly type: 'forgetDedupe';
      readonly beforeT: number;
      readonly beforeOp: number;
      readonly limit: number;
    }
  | { readonly type: 'chunk'; readonly hash: string; readonly bytes: Uint8Array; readonly stagedAt: number }
  /**
   * Removes chunks that were staged before this time and that no row and no log entry names after the writes before
   * this one, except the `spared`. Writing a `chunk` that exists only updates its `stagedAt`.
   */
  | { readonly type: 'sweepChunks'; readonly stagedBefore: number; readonly spared?: readonly string[] }
  /** From here until `installed`, the rows are an incomplete snapshot. */
  | { readonly type: 'installing' }
  /** Replaces everything after `after` and up to `to` (null: to the end) by `writes`. */
  | {
      readonly type: 'replaceRange';
      readonly after: string | null;
      readonly to: string | null;
      readonly writes: readonly Write[];
    }
  /** The snapshot is complete and shows op `at`. The log continues after that, or is empty. */
  | {
      readonly type: 'installed';
      readonly head: AppliedHead;
      readonly at: Viewstamp;
      readonly floor: Viewstamp;
      readonly keepsSuffix: boolean;
    }
  /** R0: a vote without anything to write updates a row, so that the output gate holds the vote back. */
  | { readonly type: 'touch' };
