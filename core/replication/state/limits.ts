// The limits and timeouts of one replica. Those marked "replicated" decide the effect of ops: all replicas of a group
// must have the same ones, or their states will differ.

const KIB = 1024;
const MIB = 1024 * KIB;

/** For new groups: how old the result of a bounded read may be, ms. */
export const BOUND_MS = 5_000;

/** From this share of `kvBytesMax` on, a shard should be split. */
export const NEAR_CAPACITY_RATIO = 0.6;

export const DEFAULT_LIMITS = {
  /**
   * Replicated. Most bytes of kept key-value rows (`isKept`); beyond it a put is `full`. If all key-value rows together
   * exceed it, the primary evicts some or refuses writes (primary/key-space.ts).
   */
  kvBytesMax: 1024 * MIB,
  /** The namespaces whose keys may be evicted, from the configuration; null until an edge has sent them. */
  evictingNamespaces: null as readonly string[] | null,
  /**
   * If HTTP rows exceed this, the primary evicts some. Evictions are logged, so replicas may know different values.
   * The configuration sets this limit.
   */
  httpBytesMax: Infinity,
  /**
   * Tags do not count towards `kvBytesMax`. So entries with tags are refused while the storage takes this much: at
   * Cloudflare's 10 GB not even a delete could be logged.
   */
  storageBytesMax: 8_000_000_000,
  /** Self-hosted: the size to which the disk lets the database grow, and whether it is near that (disk-limit.ts). */
  diskBytesMax: Infinity,
  isDiskShort: false,
  /** False where one process runs all objects: no second instance can exist, so a vote needs no write (finish-step.ts). */
  mayBeReplaced: true,
  /** There, the view that each member would confirm at this moment, or null (primary/confirm-round.ts). Else empty. */
  localViewsOf: (_groupId: string): readonly (number | null)[] => [],
  /** Most rows of one key. The primary logs it with each fill (primary/variant-limit.ts). */
  variantsMax: 64,
  /** How many changed keys and scopes a replica remembers for edges (copies). One purge may name 4,000, before rewrites. */
  changesMax: 8_192,
  /** Most stamps of purges. A purge beyond it must be tried again later. */
  invalidationsMax: 50_000,
  /** Most commands that are not applied yet; also most reads in each wait queue. */
  queueMax: 4096,
  queueBytesMax: 16 * MIB,
  /** Most bytes of one log item: an inline body (at most 256 KiB) with its meta, tags and key. */
  itemBytesMax: 512 * KIB,
  entryItemsMax: 256,
  /** Most bytes of one log entry, unless it has a single item, and of one prepare. */
  entryBytesMax: MIB,
  chunkBytesMax: MIB,
  /** After this many bytes of new chunks, unused ones are removed whatever their age. */
  sweepEveryBytes: 128 * MIB,
  /** Most log entries that are appended and not yet committed; also most open prepares to one backup. */
  windowMax: 4,
  /** How far a burst of entries may push logged time ahead of the group's time. */
  leadMsMax: 20,
  /** A lease ends if its fetch is silent for this long. Then another request may fetch. */
  leaseMs: 4_000,
  leasesMax: 20_000,
  /** Replicated. How old the result of a bounded read may be until the log sets another bound (staleness-bound). */
  boundMs: BOUND_MS,
  /**
   * Replicated. How long a stored response stays fresh after its fill, by its meta; null = as long as it is stored.
   */
  freshMsOf: (_meta: string): number | null => null,
  /** Replicated. Compare the meta of a fill with that of the same variant, and of another (core/cache/memory/copy-changes). */
  isRenewal: (_next: string, _previous: string): boolean => false,
  displaces: (_next: string, _other: string): boolean => true,
  /** How long a read waits at the primary for a confirm round, for example while it recovers. */
  readWaitMs: 2_000,
  /** How long a session read waits at a backup. The commit index must have time to arrive (`followMs`). */
  sessionWaitMs: 100,
  /** After this many stored responses without a read, fills are batched... */
  unreadFills: 32,
  /** ...until this long after the last entry, or until they have this many bytes. */
  batchFillsMs: 1_000,
  batchFillsBytes: 256 * KIB,
  /** Pause between the last commit and the message that notifies the backups of it... */
  followMs: 50,
  /** ...and the pause if only fills were committed, since no session waits for them. */
  followFillsMs: 1_500,
  /** Pause between confirm rounds of an active primary without reads. */
  heartbeatMs: 500,
  /** After this long without evidence of the primary, a backup probes it... */
  probeAfterMs: 1_000,
  /**
   * ...and after this long it considers the primary failed, and starts a failover. A primary without replies from a
   * majority for this long has lost its quorum.
   */
  suspectAfterMs: 2_000,
  /** If a promised view has not started by then, its replicas leave it. */
  viewStartMs: 1_000,
  /** How long an `exitView` counts, and how often it is repeated. */
  exitTtlMs: 2_000,
  exitEveryMs: 500,
  /** Requests of a view change that got no reply are sent again after this time. */
  changeResendMs: 200,
  /**
   * A group without requests for this long quiesces, since an awake object costs money. Must be longer than
   * `suspectAfterMs`: otherwise a primary that is partitioned would quiesce before it notices.
   */
  idleMs: 5_000,
  /** How long a replica waits for silent replicas before it quiesces without them and rechecks by alarm. */
  quiesceAloneAfterMs: 30_000,
  /** If a backup has not replied for this long, the message is sent again. */
  replyTimeoutMs: 1_500,
  backoffMinMs: 100,
  backoffMaxMs: 5_000,
  /** The most entries sent to watchers at a time, except for those of the last op. */
  watchedEntriesMax: 1_000,
  /** Most stored entries to scan in one turn, for a watcher after a purge. */
  watchScanRows: 4_096,
  /** Most entries that one page of a handover scans. It may carry eight times as many changes and request ids. */
  feedRows: 256,
  /** A page ends after this many bytes of entries, and as many of request ids. */
  feedBytes: 384 * KIB,
  /** State hashes are compared at every op that is a multiple of this. */
  hashEveryOps: 1_000,
  /** Most rows that are applied but not persisted, and most of their bytes. */
  overlayRowsMax: 2048,
  /** Ops whose rows may wait in memory before they are persisted. After a boot they are applied again. */
  overlayOpsMax: 128,
  /**
   * Rows of this many bytes are persisted with the next write: all that shares the thread waits while they are.
   * Above `overlayOpsMax` pages of 8 KB, since each batch writes some rows of its own.
   */
  overlayDueBytes: 1.25 * MIB,
  overlayBytesMax: 4 * MIB,
  /** The log keeps its newest ops until both limits are exceeded... */
  logOps: 10_000,
  logBytes: 16 * MIB,
  /** ...and ops that a backup still lacks until one of these two is exceeded. */
  logOpsMax: 100_000,
  logBytesMax: 64 * MIB,
};

export type ReplicaLimits = Readonly<typeof DEFAULT_LIMITS>;

/** Replicated. A fill is accepted for this long after its token, by logged time. Tombstones live at least as long. */
export const TOMBSTONE_TTL_MS = 60_000;

/** Replicated. A request id is remembered for at least this long by logged time, and for at least this many ops. */
export const DEDUPE_TTL_MS = 600_000;
export const DEDUPE_OPS = 1_000;

/** Replicated. How long a softly purged row may be used: as long as a stale response may ever replace an error. */
export const SOFT_PURGE_TTL_MS = 86_400_000;

/** An unused chunk is removed this long after it was staged. */
export const CHUNK_TTL_MS = 600_000;
