// Tracks how fresh this isolate knows each replica group's state to be, and until when that holds. A group's replies to
// reads and fills carry this information. With it an isolate can check an old cached copy, or one that another isolate
// stored, without comparing clocks.
//
// A copy that was read at position k of the group's log reflects all that was committed up to k. If a later reply shows
// that nothing after k affects the copy, then the copy is as fresh as that reply, and may be used for as long.
// Positions are logged times: they grow with every op, even if a storage was rolled back and repeats op numbers.

interface Observation {
  /** The position of the last op that may have invalidated a copy, according to the reply. */
  readonly position: number;
  /** When the reply expires, in epoch ms by this isolate's clock. */
  readonly until: number;
  /** The staleness bound that `until` was computed with. */
  readonly boundMs: number;
}

/** More groups than any shard map has. Beyond this all are evicted, which only costs more shard calls. */
const GROUPS_MAX = 1_024;
/** The most replies kept for one group; the oldest are evicted. */
const OBSERVATIONS_MAX = 64;
/** Of two replies that expire this close together only the later is kept, so that the memory covers the whole bound. */
const APART_MS = 200;

export class GroupFreshness {
  /** Sorted by `until`. */
  readonly #byGroup = new Map<string, Observation[]>();

  /** Records a reply. `until` is when its request was sent, plus what is left of its staleness bound. O(64). */
  record(groupId: string, position: number, until: number, boundMs = 0): void {
    const observations = this.#byGroup.get(groupId);
    if (observations === undefined) {
      if (this.#byGroup.size >= GROUPS_MAX) this.#byGroup.clear();
      this.#byGroup.set(groupId, [{ position, until, boundMs }]);
      return;
    }
    // Another reply lasts as long and covers even older copies.
    if (observations.some((one) => one.until >= until && one.position <= position)) return;
    const kept = observations.filter((one) => one.until > until || one.position < position);
    const later = kept.findIndex((one) => one.until > until);
    const [before] = kept.slice(-2);
    if (later < 0 && kept.length > 1 && before !== undefined && until - before.until < APART_MS) kept.pop();
    kept.splice(later < 0 ? kept.length : later, 0, { position, until, boundMs });
    this.#byGroup.set(groupId, kept.slice(-OBSERVATIONS_MAX));
  }

  /** Whether any copy of the group could be used. */
  hasAny(groupId: string, nowMs: number): boolean {
    return (this.#byGroup.get(groupId)?.at(-1)?.until ?? Number.NEGATIVE_INFINITY) > nowMs;
  }

  /**
   * Until when a copy that was read at `position` may be used; −Infinity if not at all. `boundMs` is the bound that
   * held there: if the bound was lowered since a reply, the lower one counts. O(64).
   */
  usableUntil(groupId: string, position: number, boundMs = Number.POSITIVE_INFINITY): number {
    const found = this.#byGroup.get(groupId)?.findLast((one) => one.position <= position);
    return found === undefined
      ? Number.NEGATIVE_INFINITY
      : found.until - Math.max(0, found.boundMs - boundMs);
  }
}
