// Refresh-ahead for an isolate's in-memory cache: decides when a hit also calls its shard in the background, so that
// later hits need not wait. Cached copies are usable only for the staleness bound, and any reply from the shard's
// replica group revalidates all copies from it. The more hits an isolate has, the later it can afford to call; a quiet
// one never does, unless it is kept warm.

/** An isolate with fewer hits since the group's last reply is quiet. */
const HITS_MIN = 6;
/**
 * A refresh becomes due this many mean intervals between hits before it must be sent. With random arrivals, 1 in 150 is
 * late.
 */
const LEAD_HIT_INTERVALS = 5;
/** A safety margin, in case the next reply is slower than the last. */
const ROUND_TRIP_SAFETY_FACTOR = 1.5;
/** A shard that replies this fast is on the same machine, so avoiding the wait is not worth an extra call. */
const LOCAL_ROUND_TRIP_MS = 5;
/** More than any shard map has. Beyond this the table is cleared, which costs a wait. */
const GROUPS_MAX = 1_024;
const NEIGHBORS_MS = 600_000;

export interface ShardReplyTiming {
  readonly roundTripMs: number;
  /** The time until which this reply keeps cached copies usable. */
  readonly until: number;
  readonly boundMs: number;
}

interface GroupTiming extends ShardReplyTiming {
  /** The time from which `hits` counts memory hits. */
  countedFrom: number;
  hits: number;
  hitAt: number;
  renewedAt: number;
}

/**
 * False if the replica's data is of unknown age, or so old that the next refresh would be due too soon. An age of up to
 * 1.5 s is always accepted, because it is normal between heartbeats.
 */
export function isFreshEnough({
  ageMs,
  boundMs,
}: {
  readonly ageMs: number | null;
  readonly boundMs: number;
}): boolean {
  return ageMs !== null && ageMs <= Math.max(1_500, boundMs / 3);
}

export class RefreshAheadSchedule {
  readonly #groups = new Map<string, GroupTiming>();
  #neighborAt = Number.NEGATIVE_INFINITY;

  /** Call when another isolate's reply has renewed this one's copies. */
  recordNeighbor(nowMs: number): void {
    this.#neighborAt = nowMs;
  }

  /** True if other isolates of the data center serve the same site, so that sharing a call is worth a short wait. */
  hasNeighbors(nowMs: number): boolean {
    return nowMs - this.#neighborAt < NEIGHBORS_MS;
  }

  recordReply(groupId: string, { roundTripMs, until, boundMs }: ShardReplyTiming, nowMs: number): void {
    const known = this.#groups.get(groupId);
    if (known !== undefined && known.until >= until && known.boundMs === boundMs) return;
    if (known === undefined && this.#groups.size >= GROUPS_MAX) this.#groups.clear();
    const { hitAt = Number.NEGATIVE_INFINITY, renewedAt = Number.NEGATIVE_INFINITY } = known ?? {};
    this.#groups.set(groupId, { hitAt, renewedAt, until, boundMs, roundTripMs, countedFrom: nowMs, hits: 0 });
  }

  /** True if a copy from the group was served from memory within the last staleness bound. */
  isInUse(groupId: string, nowMs: number): boolean {
    const group = this.#groups.get(groupId);
    return group !== undefined && nowMs - group.hitAt < group.boundMs;
  }

  /**
   * Counts a memory hit. Returns true if it should call the group, which happens at most three times per staleness
   * bound. O(1).
   */
  recordHitAndCheckDue(groupId: string, nowMs: number): boolean {
    const group = this.#groups.get(groupId);
    if (group === undefined) return false;
    group.hitAt = nowMs;
    if (++group.hits < HITS_MIN) return false;
    return this.takeIfDue(groupId, nowMs, (LEAD_HIT_INTERVALS * (nowMs - group.countedFrom)) / group.hits);
  }

  /** When to call the group, for a caller that may come `lateMs` after that. */
  dueAt(groupId: string, lateMs = 0): number {
    const group = this.#groups.get(groupId);
    if (group === undefined || group.roundTripMs < LOCAL_ROUND_TRIP_MS) return Number.POSITIVE_INFINITY;
    const { until, boundMs, roundTripMs, renewedAt } = group;
    // A twentieth of the bound absorbs an election, or a pause in very dense traffic.
    const leadMs = ROUND_TRIP_SAFETY_FACTOR * roundTripMs + Math.max(lateMs, boundMs / 20);
    return Math.max(until - leadMs, renewedAt + boundMs / 3);
  }

  /** If this returns true, the caller must call the group. */
  takeIfDue(groupId: string, nowMs: number, lateMs = 0): boolean {
    const group = this.#groups.get(groupId);
    if (group === undefined || nowMs < this.dueAt(groupId, lateMs)) return false;
    group.renewedAt = nowMs;
    group.countedFrom = nowMs;
    group.hits = 0;
    return true;
  }
}
