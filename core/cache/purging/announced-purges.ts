// The purges of which a self-hosted process has told all its peers. A shard answers a purge that changes nothing with the
// log position of the earlier one (core/replication/primary/standing-purges.ts), and the peers need not hear that again.
// But a process that bypasses the shard keeps copies that the shard does not know of, so it tells its peers meanwhile.
import { setBounded } from '../../support/collections/set-bounded.ts';

const URLS_MAX = 512;
const BYPASS_NOTICE_EVERY_MS = 1_000;

export class AnnouncedPurges {
  readonly #byKey = new Map<string, { readonly position: string; readonly sentAt: number }>();
  /** An announcement that was sent earlier may have been followed by a peer's fetch without the shard. */
  #trustedFrom = Number.NEGATIVE_INFINITY;
  #noticeSentAt = Number.NEGATIVE_INFINITY;

  has(key: string, position: string): boolean {
    const known = this.#byKey.get(key);
    return known?.position === position && known.sentAt >= this.#trustedFrom;
  }

  /** Call it when every peer has confirmed. */
  record(key: string, position: string, sentAt: number): void {
    setBounded(this.#byKey, key, { position, sentAt }, URLS_MAX);
  }

  /** Call it when this process bypasses a shard. True if the peers must be told. */
  isBypassNoticeDue(nowMs: number): boolean {
    if (Math.abs(nowMs - this.#noticeSentAt) < BYPASS_NOTICE_EVERY_MS) return false;
    this.#noticeSentAt = nowMs;
    return true;
  }

  recordPeerBypass(nowMs: number): void {
    this.#trustedFrom = nowMs + 2 * BYPASS_NOTICE_EVERY_MS;
  }
}
