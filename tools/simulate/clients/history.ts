// What the clients of one run saw, in the order of real time. The checks use only this and the logs.
import type { PurgeSelection } from '../../../core/control-plane/purging/purge-selection.ts';
import type { LiveRow, ReadLevel, UrlUse } from '../../../core/replication/state/client-requests.ts';
import type { Command, CommandResult } from '../../../core/replication/state/commands.ts';
import type { Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import type { Scheduler } from '../engine/scheduler.ts';

export interface ObservedWrite {
  readonly type: 'write';
  readonly session: number;
  readonly shard: number;
  readonly reqId: string;
  readonly command: Command;
  readonly invokedAt: number;
  /** null: there was no reply, so the write may or may not have happened. */
  repliedAt: number | null;
  result: CommandResult | null;
  bookmark: Viewstamp | null;
  /** Every try was refused before anything could be done. */
  isRefused: boolean;
  /** The purge has changed nothing, so it need not be in the log. */
  isRepeatedPurge?: boolean;
  use?: UrlUse | undefined;
  /** The true time at which the reply's limit has passed, epoch ms. A strict purge waits until then. */
  limitEndsMs?: number;
}

export interface ObservedRead {
  readonly type: 'read';
  readonly session: number;
  readonly edge: number;
  readonly shard: number;
  readonly key: string;
  readonly level: ReadLevel;
  readonly invokedAt: number;
  /** The same instant in true time, epoch ms. */
  readonly invokedMs: number;
  readonly repliedAt: number;
  /** An edge's own copy served the read... */
  readonly isCopy: boolean;
  /** ...beyond its own bound, since a later reply reported that nothing had changed. */
  readonly isRenewed: boolean;
  /** Another edge has left the copy, so this one's clock cannot tell when it expires. */
  readonly isShared?: boolean;
  /** Only this variant was seen; null = all variants of the key. */
  readonly variant: string | null;
  readonly rows: readonly LiveRow[];
  readonly bookmark: Viewstamp;
  /** The staleness bound that came with the reply; null for a copy. */
  readonly boundMs: number | null;
  /** The group's time in the reply. */
  readonly t: number;
  /** The newest op that the session had seen when it sent the read. */
  readonly sessionOp: number;
}

/** A fetch by another request of the same edge, joined before it was stored. */
export interface ObservedJoin {
  readonly session: number;
  readonly edge: number;
  readonly key: string;
  readonly level: ReadLevel;
  /** When the joining request arrived. */
  readonly invokedAt: number;
  readonly invokedMs: number;
  readonly text: string;
}

/** Several keys, read in one call. */
export interface ObservedMultiRead {
  readonly session: number;
  readonly keys: readonly string[];
  /** By key; null = there was no such entry. */
  readonly metas: readonly (string | null)[];
  readonly ops: readonly number[];
}

/** What one step of a walk found. */
export interface ObservedSpan {
  /** Keys of entries, exclusive and inclusive; null = the start, and the end. */
  readonly after: string | null;
  readonly upTo: string | null;
  /** Key of each entry, and the op and item that wrote it. */
  readonly entries: readonly string[];
  readonly op: number;
  readonly t: number;
}

/** A purge through the coordinator, in all groups that it concerns. */
export interface ObservedPurge {
  readonly session: number;
  readonly purgeId: string;
  readonly selection: PurgeSelection;
  readonly invokedAt: number;
  /** null: it was never reported as done. It may have happened in part or as a whole. */
  repliedAt: number | null;
  /** By shard: where the purge was committed, as reported to the client. */
  bookmarks: ReadonlyMap<number, Viewstamp>;
}

/** What clients saw of one group, or of all. */
export interface ObservedHistory {
  readonly writes: readonly ObservedWrite[];
  readonly reads: readonly ObservedRead[];
  readonly purges: readonly ObservedPurge[];
}

/** Ticks for each ms of simulated time. */
const TICKS_PER_MS = 1_000;

export class History implements ObservedHistory {
  readonly writes: ObservedWrite[] = [];
  readonly reads: ObservedRead[] = [];
  readonly purges: ObservedPurge[] = [];
  readonly joins: ObservedJoin[] = [];
  readonly spans: ObservedSpan[] = [];
  readonly together: ObservedMultiRead[] = [];
  private readonly scheduler: Scheduler;
  private readonly beganAt: number;
  private tick = 0;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
    this.beganAt = scheduler.now;
  }

  /** Reads and writes of one group. Purges may concern any group. */
  of(shard: number): ObservedHistory {
    const isOfShard = (one: { readonly shard: number }): boolean => one.shard === shard;
    return {
      writes: this.writes.filter(isOfShard),
      reads: this.reads.filter(isOfShard),
      purges: this.purges,
    };
  }

  /** Instants of real time as whole numbers, all different and in order. */
  next(): number {
    this.tick = Math.max(this.tick + 1, this.ticksAt(this.scheduler.now));
    return this.tick;
  }

  /** The tick of a simulated instant in epoch ms. */
  ticksAt(ms: number): number {
    return Math.floor((ms - this.beganAt) * TICKS_PER_MS);
  }
}
