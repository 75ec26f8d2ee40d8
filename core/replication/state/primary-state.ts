// The state of a primary: its backups' progress, waiting commands and reads, leases, and pending maintenance. All of it
// is only in memory, so the next primary starts with nothing.

import type { OriginProgress } from '../../sharding/leases/origin-progress.ts';
import type { LeaseMode, LeaseTerms, ReadSpan } from './client-requests.ts';
import type { FillToken } from './commands.ts';
import { DEDUPE_TTL_MS } from './limits.ts';
import type { LogItem } from './log-entry.ts';
import type { DiscardPass } from './maintenance-record.ts';
import type { Clock, Echo, HashMark } from './messages.ts';
import type { InvalidationSpan } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

/** A command that is queued, or logged and not yet applied. */
export interface PendingItem {
  readonly item: LogItem;
  readonly bytes: number;
  /** Callers that wait for the result. There are several if the request id came again meanwhile. */
  readonly clients: number[];
  /** The command was admitted to the queue, and will meet no intent (transactions/held.ts). */
  isCleared?: boolean;
}

export interface HeldCommand {
  readonly pending: PendingItem;
  readonly since: number;
}

export interface WaitingRead {
  readonly id: number;
  readonly key: string;
  readonly lease: LeaseMode;
  readonly requester: string | null;
  readonly terms?: LeaseTerms | undefined;
  readonly seenT: number | undefined;
  readonly since: number;
  /** The first confirm round that may serve it: the first to start after the read arrived. */
  readonly round: number;
  readonly span: ReadSpan | undefined;
  /** The log's end when it arrived. */
  readonly arrivedOp: number;
  /** It is no read, but a purge that need not be logged (url-uses.ts). */
  readonly isPurge?: boolean;
}

export interface KeyLeases {
  /** The token of the latest lease, which may have ended. */
  readonly latest: FillToken;
  /** Oldest first, and never empty. */
  readonly held: readonly HeldLease[];
  /** The marks of the purges that probably concern them, once one has come. */
  marks?: readonly number[];
}

export interface HeldLease {
  /** Distinguishes the leases of a key (core/cache/coalescing/flight-id). Null once nobody waits for this one. */
  flight: string | null;
  readonly kind: number;
  readonly token: FillToken;
  /** Epoch ms by this object's clock. */
  readonly beganAt: number;
  until: number;
  respondedAt: number | null;
  /** That of its pool, unless the holder has named none. */
  readonly origin: OriginProgress | undefined;
  /** A fetch is duplicated only once, and a duplicate never. */
  hasTwin: boolean;
  /** Another request has asked for the response, so its fill must not wait for a batch. */
  isAwaited?: boolean;
  /** The request that holds the lease; null = it was not named. */
  readonly requester: string | null;
  /** The pool that failed a fetch of the key shortly before the lease was granted. */
  readonly failedPool?: string | undefined;
}

export interface LastFill {
  /** Of its token. */
  readonly op: number;
  /** When its fetch began, by this object's clock, and how long the origin took to respond; 0 if that is unknown. */
  readonly beganAt: number;
  readonly tookMs: number;
  readonly marks: readonly number[] | undefined;
}

export interface FailedFetch {
  readonly pool: string;
  /** Epoch ms by this object's clock. */
  readonly at: number;
}

export interface DiscardState {
  /** The span of the applied purge stamps; null if there is none. It may reach too far until the next pass ends. */
  span: InvalidationSpan | null;
  /** The current pass, as far as its removals are proposed. */
  pass: DiscardPass | null;
  /** The pass has scanned all rows. */
  isAtEnd: boolean;
}

/** Call it after a purge that leaves a stamp. `t`: its logged time. */
export function scheduleDiscards({ discards }: PrimaryState, newest: Viewstamp, t: number): void {
  discards.span = { newest, firstGoesAt: discards.span?.firstGoesAt ?? t + DEDUPE_TTL_MS };
}

export interface BatchingState {
  /** The queue holds a command that must not wait for more. */
  isUrgent: boolean;
  /** When the last entry was appended. */
  loggedAt: number;
  /** Responses stored since a read last found one. */
  unread: number;
}

export function newBatchingState(): BatchingState {
  return { isUrgent: false, loggedAt: -Infinity, unread: 0 };
}

/**
 * A check with the backups that this replica is still the primary. Its own vote is the durable write that precedes the
 * messages.
 */
export interface ConfirmRound {
  readonly n: number;
  readonly startedAt: number;
  /** The primary was normal when the round began. Only such a round serves reads. */
  readonly isNormal: boolean;
  readonly confirmedBy: Set<number>;
  /** The backups' own times that were known when the round began. */
  readonly clocks: ReadonlyMap<number, Clock>;
}

/** A prepare that a backup has not acknowledged yet: its ops, and when it was sent. */
export interface Outstanding {
  readonly startOp: number;
  readonly endOp: number;
  readonly sentAt: number;
}

/** What the primary knows of one backup. */
export interface Peer {
  readonly replica: number;
  /** The highest incarnation that this backup has shown. */
  incarnation: number;
  /** The highest op of this view's log that the backup durably holds. */
  verified: number;
  /** The backup reported `verified` as a vote, so it counts for commits. */
  isVoter: boolean;
  /** The highest op that it has applied since it last booted, as far as known. */
  commit: number;
  /** The first op of the next prepare. */
  next: number;
  /** `stream`: sends without waiting, up to the window. `probe`: one at a time. `behind`: needs a snapshot. */
  mode: 'stream' | 'probe' | 'behind';
  outstanding: Outstanding[];
  /** Chunks that the backup lacks and that are on their way. Prepares wait for them. */
  readonly chunksWanted: Set<string>;
  chunksSentAt: number;
  /** Failed attempts in a row. */
  failures: number;
  /** The backup's newest hash mark. */
  mark: HashMark | null;
  /** Its own time as last received, and the same time as it is sent back. */
  clock: Clock | null;
  echo: Echo | null;
  /** When the backup was last notified that it needs a snapshot. */
  installSentAt: number;
  /** When the backup last reported that it is installing a snapshot, and which op that snapshot shows. */
  installReportedAt: number;
  installAt: number | null;
  /** The snapshot source that did not respond to this backup. */
  installAvoids: number | null;
  /** It is being read out as a snapshot: it holds the log, and will apply it later. */
  isRead: boolean;
  /** The backup has confirmed that it is quiesced. */
  isQuiesced: boolean;
  /** The next probe waits until then. */
  retryAt: number;
}

export interface PrimaryState {
  readonly peers: readonly Peer[];
  /** The log's end at boot, or the op that began the view. The primary is normal once this is committed. */
  recoverTo: number;
  /** Number of the last confirm round. Numbers are never used again, since ids also have the nonce of this instance. */
  lastRound: number;
  lastRoundAt: number;
  /** Rounds that no majority has confirmed yet, oldest first. */
  rounds: ConfirmRound[];
  /**
   * When the last message that a majority acknowledged was sent, or when the group woke. If that is long ago, the
   * primary has lost its quorum.
   */
  quorumSeenAt: number;
  /** When the uncommitted entries of this view were appended, oldest first. */
  readonly appendedAt: { readonly op: number; readonly at: number }[];
  /** The last client request or commit. */
  activeAt: number;
  /** When the primary began to quiesce the group; null if it is not doing so. */
  quiescingSince: number | null;
  readonly queue: PendingItem[];
  queueBytes: number;
  /** Logged and not yet applied, by op, in the order of the entry's items. */
  readonly pendingByOp: Map<number, readonly PendingItem[]>;
  readonly pendingByReqId: Map<string, PendingItem>;
  pendingCount: number;
  readonly waitingReads: WaitingRead[];
  /** Commands, and confirmed reads, that wait for an intent. The commands count as pending and in `queueBytes`. */
  readonly held: HeldCommand[];
  readonly heldReads: WaitingRead[];
  /** False if no prepare is pending and no command is held. */
  mayHavePrepares: boolean;
  /** The group's time at which to check for overdue transactions (transactions/overdue). */
  overdueT: number;
  readonly leases: Map<string, KeyLeases>;
  /** The latest failed fetch of each key, oldest first. */
  readonly failedFetches: Map<string, FailedFetch>;
  /** By the hash of a key, and of a key and variant; oldest first. */
  readonly lastFills: Map<number, LastFill>;
  /** By a hash of the key: the position of its newest fill token, the time of its last use, and the count of uses (url-uses.ts). */
  readonly urlUses: Map<number, { readonly tokenOp: number; readonly at: number; readonly count: number }>;
  tookOfficeAt: number;
  /** By pool. */
  readonly origins: Map<string, OriginProgress>;
  /** The newest purge of more than one URL, which may concern any lease with an older token. */
  newestPurge: Viewstamp;
  /** The commit index that the backups should know by now. */
  announced: number;
  lastCommitAt: number;
  batchArmed: boolean;
  followArmed: boolean;
  /** This instance has marked in the log where its time begins (copies). */
  isClockMarked: boolean;
  /** This instance has logged `timedEtags`. */
  isTimedLogged: boolean;
  /**
   * The shortest delay that any unannounced commit allows before the backups are notified; Infinity if there is none.
   */
  followPauseMs: number;
  heartbeatArmed: boolean;
  /** When the resend timer goes off; null = not armed. */
  resendAt: number | null;
  /** The newest `since` of a staleness bound that was proposed, and of one that was proposed as settled. */
  boundProposed: number;
  boundSettled: number;
  /** Responses stored since the last scan for expired ones. An op without a response counts as one. */
  filledSinceScan: number;
  /** Evictions proposed and not yet applied. */
  evicting: number;
  /** Evicted keys by namespace, until the runtime takes the counts. */
  readonly evicted: Map<string, number>;
  /** The last removal of a round of housekeeping, until it is applied. The next round waits for it. */
  awaited: PendingItem | null;
  /**
   * Since when the writes at the head of the queue have waited for capacity (primary/capacity-wait.ts); null if they do
   * not.
   */
  capacityWantedAt: number | null;
  /** The size to which responses are evicted for lack of disk space. */
  httpBytesOnDiskMax: number;
  /** What the last write lacked of disk space; 0 if it fitted. */
  lackingDiskBytes: number;
  /** What remains to be evicted of keys for lack of disk space. */
  kvBytesToEvict: number;
  /** No key could be evicted when a write last found the shard full. */
  hasNothingToEvict: boolean;
  /**
   * True if tombstones or request ids may be stored that the replicas can delete only after a further op
   * (primary/leftovers.ts).
   */
  mayHaveLeftovers: boolean;
  /**
   * Until this time, log entries are `everyMs` apart, so that a resharding's copy catches up
   * (primary/write-throttle.ts).
   */
  throttle: { readonly everyMs: number; readonly until: number } | null;
  /** Writes of clients are refused between these times, so that an export can end (primary/write-throttle.ts). */
  pause: { readonly since: number; readonly until: number } | null;
  readonly discards: DiscardState;
  readonly batching: BatchingState;
}

/** For a primary whose log ends at `lastOp`. It knows nothing of the others yet. */
export function primaryState(replicaId: number, replicaCount: number, lastOp: number): PrimaryState {
  const others = Array.from({ length: replicaCount }, (_, replica) => replica).filter((m) => m !== replicaId);
  return {
    peers: others.map((replica) => ({
      replica,
      incarnation: 0,
      verified: 0,
      isVoter: false,
      commit: 0,
      next: lastOp + 1,
      mode: 'probe',
      outstanding: [],
      chunksWanted: new Set(),
      chunksSentAt: 0,
      failures: 0,
      installSentAt: 0,
      installReportedAt: 0,
      installAt: null,
      installAvoids: null,
      isRead: false,
      mark: null,
      clock: null,
      echo: null,
      isQuiesced: false,
      retryAt: 0,
    })),
    recoverTo: lastOp,
    lastRound: 0,
    lastRoundAt: 0,
    rounds: [],
    quorumSeenAt: 0,
    appendedAt: [],
    activeAt: 0,
    quiescingSince: null,
    queue: [],
    queueBytes: 0,
    pendingByOp: new Map(),
    pendingByReqId: new Map(),
    pendingCount: 0,
    waitingReads: [],
    held: [],
    heldReads: [],
    mayHavePrepares: false,
    overdueT: Infinity,
    leases: new Map(),
    failedFetches: new Map(),
    lastFills: new Map(),
    urlUses: new Map(),
    tookOfficeAt: Infinity,
    origins: new Map(),
    newestPurge: { view: 0, op: 0 },
    announced: 0,
    lastCommitAt: 0,
    batchArmed: false,
    followArmed: false,
    isClockMarked: false,
    isTimedLogged: false,
    followPauseMs: Infinity,
    heartbeatArmed: false,
    resendAt: null,
    boundProposed: 0,
    boundSettled: 0,
    filledSinceScan: 0,
    evicting: 0,
    evicted: new Map(),
    awaited: null,
    capacityWantedAt: null,
    httpBytesOnDiskMax: Infinity,
    lackingDiskBytes: 0,
    kvBytesToEvict: 0,
    hasNothingToEvict: false,
    mayHaveLeftovers: false,
    throttle: null,
    pause: null,
    discards: { span: null, pass: null, isAtEnd: false },
    batching: newBatchingState(),
  };
}
