// Decides whether a self-hosted process must tell its peers of a write's purge. It need not if the shard knows of no copy
// of the URL, or if the peers have been told since the URL was last used (core/replication/state/url-uses.ts).
//
// The shard cannot know of fetches without a lease, so a process notifies its peers while it makes some. After a resize
// moves a URL, its new shard does not know of the copies from the former one, so purges are announced until those expire.
import { setBounded } from '../../support/collections/set-bounded.ts';

const URLS_MAX = 512;
const NOTICE_EVERY_MS = 1_000;

export interface WritePurge {
  readonly key: string;
  /** Of the shard map that the purge has used. */
  readonly ownersSince: number;
  /** Absent if the shard has not confirmed the purge. */
  readonly use?:
    | { readonly lastUse: string; readonly isCopyless: boolean; readonly copyMs: number }
    | undefined;
  /** A grace period outlasts what the shard knows. */
  readonly hasGrace: boolean;
}

export class AnnouncedPurges {
  readonly #lastUses = new Map<string, string | undefined>();
  #ownersSince = 0;
  #ownersSeenAt = Number.NEGATIVE_INFINITY;
  #trustedFrom = Number.NEGATIVE_INFINITY;
  #noticeSentAt = Number.NEGATIVE_INFINITY;

  isNeeded({ key, ownersSince, use, hasGrace }: WritePurge, nowMs: number): boolean {
    // The former shards have given up their URLs before the map was published.
    if (ownersSince > this.#ownersSince) [this.#ownersSince, this.#ownersSeenAt] = [ownersSince, nowMs];
    if (use === undefined || nowMs < this.#trustedFrom) return true;
    if (use.isCopyless && !hasGrace && nowMs - this.#ownersSeenAt > use.copyMs) return false;
    return this.#lastUses.get(key) !== use.lastUse;
  }

  /** Call it when every peer has confirmed the announcement that was sent at `sentAt`. */
  record({ key, use }: WritePurge, sentAt: number): void {
    if (sentAt >= this.#trustedFrom) setBounded(this.#lastUses, key, use?.lastUse, URLS_MAX);
  }

  /** Call it when this process fetches without a lease. True if the peers must be notified. */
  isNoticeDue(nowMs: number): boolean {
    if (Math.abs(nowMs - this.#noticeSentAt) < NOTICE_EVERY_MS) return false;
    this.#noticeSentAt = nowMs;
    return true;
  }

  /** Further fetches may begin until the next notice is overdue, and each is reused for up to `reuseMs`. */
  recordNotice(nowMs: number, reuseMs: number): void {
    this.#trustedFrom = nowMs + 2 * NOTICE_EVERY_MS + reuseMs;
    this.#lastUses.clear();
  }
}
