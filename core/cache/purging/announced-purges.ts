// Decides whether a self-hosted process must tell its peers of a write's purge, although the shard knows of no copy of
// the URL (core/replication/state/url-uses.ts). The shard cannot know of fetches without a lease, so a process notifies
// its peers while it makes some. Nor can it know of copies from before a resize, so each shard map is announced once.

const NOTICE_EVERY_MS = 1_000;

export class AnnouncedPurges {
  #ownersSince = 0;
  #trustedFrom = Number.NEGATIVE_INFINITY;
  #noticeSentAt = Number.NEGATIVE_INFINITY;

  /** `ownersSince` is that of the shard map that the purge has used. */
  mayPeersHaveUnknownCopies(ownersSince: number, nowMs: number): boolean {
    return ownersSince > this.#ownersSince || nowMs < this.#trustedFrom;
  }

  /** Call it when every peer has confirmed a purge. */
  recordAnnounced(ownersSince: number): void {
    this.#ownersSince = Math.max(this.#ownersSince, ownersSince);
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
  }
}
