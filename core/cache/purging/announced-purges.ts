// Decides whether a self-hosted process must tell its peers of a write's purge. It need not if the shard knows of no copy
// of the URL, or if the peers have been told since the URL was last used (core/replication/state/url-uses.ts).
//
// The shard cannot know of fetches without a lease, so a process notifies its peers while it makes some. Nor can it know of
// copies from before a resize, so each shard map is announced once.
import { setBounded } from '../../support/collections/set-bounded.ts';

const URLS_MAX = 512;
const NOTICE_EVERY_MS = 1_000;

export interface WritePurge {
  readonly key: string;
  /** Of the shard map that the purge has used. */
  readonly ownersSince: number;
  /** As the shard has reported them, if it has. */
  readonly lastUse?: string | undefined;
  readonly isCopyless?: boolean | undefined;
}

export class AnnouncedPurges {
  readonly #lastUses = new Map<string, string | undefined>();
  #ownersSince = 0;
  #trustedFrom = Number.NEGATIVE_INFINITY;
  #noticeSentAt = Number.NEGATIVE_INFINITY;

  isNeeded({ key, ownersSince, lastUse, isCopyless }: WritePurge, nowMs: number): boolean {
    if (lastUse === undefined || ownersSince > this.#ownersSince || nowMs < this.#trustedFrom) return true;
    return !isCopyless && this.#lastUses.get(key) !== lastUse;
  }

  /** Call it when every peer has confirmed the announcement that was sent at `sentAt`. */
  record({ key, ownersSince, lastUse }: WritePurge, sentAt: number): void {
    this.#ownersSince = Math.max(this.#ownersSince, ownersSince);
    if (sentAt >= this.#trustedFrom) setBounded(this.#lastUses, key, lastUse, URLS_MAX);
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
