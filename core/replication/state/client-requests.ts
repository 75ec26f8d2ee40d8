// The requests that clients (edges and other Durable Objects) send to one replica of a shard, and its replies. An op is
// an index in the replicated log, and "logged time" (`t`, `seenT` and the like) is the timestamp of a log entry. A
// lease is the right to fetch a missing response from the origin, and an intent is the lock of a prepared transaction.

import type { Lease, LeaseTerms } from '../../sharding/leases/lease.ts';
import type {
  Command,
  CommandOf,
  CommandResult,
  FillToken,
  HandoverPage,
  Intake,
  PartName,
  TransactionHome,
} from './commands.ts';
import type { LogPosition } from './log-position.ts';
import type { ChangeList, EntryWalk, Row, Tally, WalkedRow } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

export type ClientRequest =
  | {
      readonly type: 'command';
      readonly reqId: string;
      readonly command: Command;
      /** Set only for an idempotent write in a batch. */
      readonly place?: BatchPosition | undefined;
    }
  /** Reads all live rows of a key. With `lease`, a miss may get a lease in the same step. */
  | {
      readonly type: 'read';
      readonly key: string;
      readonly lease: LeaseMode;
      /** Default: `linearizable`. */
      readonly level?: ReadLevel;
      /** What the session has seen of this group; null or absent = unknown, and then the read is linearizable. */
      readonly bookmark?: Viewstamp | null;
      /**
       * Identifies the requester across retries. If a reply with a lease was lost, the next one grants the same lease.
       */
      readonly asker?: string;
      readonly terms?: LeaseTerms | undefined;
      /** Set by a caller that caches entries: the logged time of the newest change that it knows. */
      readonly seenT?: number | undefined;
      /** Default: only `key`. */
      readonly span?: ReadSpan | undefined;
    }
  /**
   * Requests a lease. The caller has just read the rows, with no await in between, and found none to use. The
   * requester's id works as for a read.
   */
  | {
      readonly type: 'lease';
      readonly key: string;
      readonly asker?: string | undefined;
      readonly terms?: LeaseTerms | undefined;
    }
  /** Like `lease`, for a caller that neither shares its fetch nor waits for others: it gets a token and no lease. */
  | { readonly type: 'token'; readonly key: string; readonly terms?: LeaseTerms | undefined }
  /** Lists one page of a namespace. It must follow a served `read`, with no await in between. */
  | ({ readonly type: 'page' } & PageQuery)
  /**
   * Scans the next entries of a namespace with their values, in the order of keys. Like `page`, the first call must
   * follow a `read`.
   */
  | ({ readonly type: 'walk' } & WalkQuery)
  /** Extends the lease, because its fetch is still running. */
  | {
      readonly type: 'renew';
      readonly key: string;
      readonly token: FillToken;
      readonly isResponding?: boolean | undefined;
    }
  /**
   * Ends the lease, because its fetch returned nothing that can be stored. `failedPool` is set if the cause was that
   * pool's failure.
   */
  | {
      readonly type: 'release';
      readonly key: string;
      readonly token: FillToken;
      readonly failedPool?: string | undefined;
      /** The origin has sent a response that cannot be stored. */
      readonly hasResponded?: boolean;
    }
  /**
   * Uploads a chunk of a large body. It comes before the command that names it, and the caller has checked the hash.
   */
  | { readonly type: 'stage'; readonly hash: string; readonly bytes: Uint8Array }
  | HandoverRequest
  /**
   * Makes the primary refuse the writes of clients for this long, so that an export gets a consistent snapshot
   * (primary/write-throttle.ts).
   */
  | { readonly type: 'pause'; readonly ms: number }
  /** Reports the staleness bound in the caller's configuration. */
  | ({ readonly type: 'bound' } & BoundUpdate)
  /** Reports that the caller got no reply from the primary of this view. */
  | { readonly type: 'suspect'; readonly view: number };

/**
 * Requests of the resize driver, which migrates data between groups (handover/requests.ts). `chunk` fetches part of a
 * large value, and `intakes` queries a target's import progress.
 */
export type HandoverRequest =
  /**
   * Requests the next page to copy; a null `cursor` starts at the beginning. `paceMs` throttles writes: for a while,
   * the primary leaves this much time between its log entries.
   */
  | { readonly type: 'feed'; readonly cursor: string | null; readonly paceMs: number }
  | { readonly type: 'chunk'; readonly hash: string }
  | { readonly type: 'intakes' }
  /** Takes a surviving replica out of its group for a shard reset (handover/frozen.ts). */
  | { readonly type: 'freeze' }
  /** Resolves an open transaction at a frozen replica, which logs and applies the command alone. */
  | { readonly type: 'conclude'; readonly command: CommandOf<'settle' | 'finish'> };

export interface Frozen {
  readonly type: 'frozen';
  /** The end of its log; null if its rows are an incomplete snapshot. */
  readonly last: Viewstamp | null;
  readonly intents: readonly (PartName & { readonly home: TransactionHome })[];
}

export interface FeedReply {
  readonly type: 'feed';
  readonly page: HandoverPage;
  /** The pages up to this one are the group's present state. */
  readonly isCurrent: boolean;
  /** True if clients are writing and the feed keeps up with them, so the copy can yield to their writes. */
  readonly isBesideWrites: boolean;
  readonly copiedBytes: number;
  readonly totalBytes: number;
}

export type HandoverReply =
  | FeedReply
  | Frozen
  | { readonly type: 'conclude'; readonly result: CommandResult }
  /** `bytes` is null if the chunk has been garbage-collected. */
  | { readonly type: 'chunk'; readonly bytes: Uint8Array | null }
  /** The import progress, keyed by source shard. */
  | { readonly type: 'intakes'; readonly intakes: Readonly<Record<number, Intake>> };

/**
 * What a read promises (reads). `session`: at least what the bookmark has seen, and bounded. `bounded`: the state of
 * at most `boundMs` ago. `any`: no bound.
 */
export type ReadLevel = 'linearizable' | 'session' | 'bounded' | 'any';

/** The entries that the caller will read synchronously after a read's reply. The read waits for their intents. */
export type ReadSpan =
  /** `lockedBy`: the caller's own attempt, whose intents do not count. */
  | { readonly type: 'keys'; readonly keys: readonly string[]; readonly lockedBy?: string | undefined }
  /** `room`: the key scope (`kvScope`). */
  | { readonly type: 'prefix'; readonly room: string; readonly prefix: string }
  | { readonly type: 'all' };

export interface PageQuery {
  readonly namespace: string;
  readonly prefix: string;
  /** The page begins after this name; null = at the start. */
  readonly after: string | null;
  readonly limit: number;
}

export interface WalkQuery extends EntryWalk {
  /** Most bytes of stored values together, unless there is only one; null = as many as come. */
  readonly bytesMax: number | null;
  /** Set if the caller only counts: the replica may then reply with a `tally` of this many stored rows. */
  readonly tallyLimit?: number | undefined;
}

export interface PageEntry {
  readonly name: string;
  readonly etag: string;
  readonly bodyBytes: number;
  readonly meta: string;
  /** By the group's logged time, epoch ms; null = never. */
  readonly expireAt: number | null;
  /** How far that time is ahead of the wall clock, if by a second or more. */
  readonly aheadMs?: number;
}

/**
 * When a read wants a lease. `when-absent`: only if the key has no live row. `always`: the caller will fetch from the
 * origin in any case.
 */
export type LeaseMode = 'none' | 'when-absent' | 'always';

export type { Lease, LeaseTerms };

export interface LiveRow extends Row {
  /** A soft purge made the row stale at this logged time; null if only its own freshness applies. */
  readonly staleFrom: number | null;
}

/** What an edge needs to decide how long it may serve entries that it has cached from a group (copies.ts). */
export interface CacheValidity {
  /** Logged time of the last op that the reply reflects. */
  readonly appliedT: number;
  /** Logged time of the last op that may have invalidated a copy. */
  readonly changedT: number;
  /** How old the result of a bounded read of this group may be. */
  readonly boundMs: number;
  /** Only for a read whose `seenT` is before `changedT`. */
  readonly changes?: ChangeList | undefined;
}

/** The configured staleness bound, as a caller knows it. */
export interface BoundUpdate {
  readonly boundMs: number;
  /** The version of the configuration that set it. The newest wins. */
  readonly since: number;
}

/** The position of an idempotent write in its batch. Its `reqId` identifies that position. */
export interface BatchPosition {
  /** The id that the write would have if it were sent alone. */
  readonly aloneId: string;
  /** Digest of the batch's first write of the same key. */
  readonly firstDigest: string;
  /** How many equal writes come before it in the batch. */
  readonly equalBefore: number;
}

/** What the primary knows of a purged URL (url-uses.ts). */
export interface UrlUse {
  /** Changes whenever a token is issued for the URL, or one of its rows is removed. */
  readonly lastUse: string;
  /** No edge can have a usable copy of the URL from this group. */
  readonly isCopyless: boolean;
  /** How long a copy stays usable after the change that ends it. */
  readonly copyMs: number;
}

export type ClientReply =
  | {
      readonly type: 'result';
      readonly result: CommandResult;
      readonly bookmark: LogPosition;
      /** The largest staleness bound of any reply that may not show this result yet. */
      readonly limitMs: number;
      /** True if the request id was seen before, and `result` is the original result; or if a purge was needless. */
      readonly isRepeat?: boolean | undefined;
      /** Only for the purge after a write. */
      readonly use?: UrlUse | undefined;
      /** Only for a fill that was stored: the caller may keep it like a row that it read here. */
      readonly copy?: CacheValidity | undefined;
    }
  | ({
      readonly type: 'rows';
      readonly rows: readonly LiveRow[];
      readonly lease: Lease | null;
      readonly bookmark: LogPosition;
      /** The group's time now (`readTime`). */
      readonly t: number;
      /** The rows show everything committed longer ago than this; null = unknown. */
      readonly ageMs: number | null;
      /** The group's time is at most this; null = unknown. */
      readonly latestT: number | null;
    } & CacheValidity)
  /** The reply to `lease` and `token` requests. A `token` is always granted. */
  | {
      readonly type: 'lease';
      readonly lease: Lease;
      /** Set if the disk may refuse the fill. */
      readonly spareDiskBytes?: number;
      readonly bookmark: LogPosition;
      readonly t: number;
    }
  | {
      readonly type: 'page';
      readonly entries: readonly PageEntry[];
      /** The page is complete up to this name; null = there are no more names. */
      readonly upTo: string | null;
      readonly bookmark: LogPosition;
    }
  | {
      readonly type: 'pairs';
      /** Their bodies must be read before the next await. */
      readonly rows: readonly WalkedRow[];
      /** The entries of the range that are not among `rows`. */
      readonly tally?: Tally;
      /** The rows are complete up to this entry key; null if there are no more. */
      readonly upTo: string | null;
      /** The group's time now (`readTime`). */
      readonly t: number;
      readonly bookmark: LogPosition;
    }
  | { readonly type: 'renewed'; readonly renewed: boolean }
  | { readonly type: 'released'; readonly released: boolean }
  | { readonly type: 'staged' }
  | HandoverReply
  | { readonly type: 'not-primary'; readonly view: number; readonly primary: number }
  /** This replica is no longer the primary. The command may or may not take effect. */
  | { readonly type: 'deposed'; readonly view: number; readonly primary: number }
  | { readonly type: 'heard' }
  /** The reply to `suspect`: the primary that this replica knows. */
  | { readonly type: 'suspected'; readonly view: number; readonly primary: number }
  /** This replica cannot serve the request yet. Try again later with the same request id. */
  | {
      readonly type: 'not-ready';
      readonly reason: NotReady;
      /** For a `locked` read: how many intents the transaction still has here. Once it is decided, they get fewer. */
      readonly intents?: number;
    }
  | { readonly type: 'overloaded' }
  /** The command or chunk is larger than a log item may be. It was not logged and never will be. */
  | { readonly type: 'too-large'; readonly bytes: number; readonly bytesMax: number };

export type NotReady =
  | 'unborn'
  | 'recovering'
  | 'installing'
  /** The replica has not applied the requested entry, which may exist. */
  | 'behind'
  /** The replica lost its storage and has not been readmitted yet. */
  | 'lost'
  /**
   * So many replicas lost their storage that the others are no majority. Nothing can be committed before a shard reset.
   */
  | 'majority-lost'
  /** Entries with tags are refused because the storage has reached `storageBytesMax`. */
  | 'storage-full'
  /** The keys have reached `kvBytesMax`, and none may be evicted. */
  | 'shard-full'
  /** Self-hosted: the disk has no space beyond its reserve. */
  | 'disk-full'
  | 'chunks-missing'
  /** A transaction across shards has an intent on the key. Nothing was done. */
  | 'locked'
  /**
   * The group has given the key up, is about to, or is not open yet; or its writes are paused for an export. Nothing
   * was done: the caller retries with a newer shard map, or after a pause.
   */
  | 'moved';

export type RefusedReply = Extract<
  ClientReply,
  { readonly type: 'not-primary' | 'deposed' | 'not-ready' | 'overloaded' | 'too-large' }
>;

/** Whether the replica refused the request instead of serving it. O(1). */
export function isRefusal(reply: ClientReply): reply is RefusedReply {
  switch (reply.type) {
    case 'not-primary':
    case 'deposed':
    case 'not-ready':
    case 'overloaded':
    case 'too-large':
      return true;
    case 'result':
    case 'rows':
    case 'lease':
    case 'page':
    case 'pairs':
    case 'renewed':
    case 'released':
    case 'staged':
    case 'feed':
    case 'chunk':
    case 'intakes':
    case 'frozen':
    case 'conclude':
    case 'heard':
    case 'suspected':
      return false;
  }
}
