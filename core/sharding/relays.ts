// Remembers which shards a caller reaches through a backup replica (a relay), because their primary does not reply to
// it. Every ten seconds one call goes to the primary itself to check whether it is reachable again; the others do not
// wait for the result.

interface Relay {
  readonly replica: number;
  /** The first call after this time tries the primary. */
  retryAt: number;
}

const RETRY_MS = 10_000;
/** More than a shard map has groups. */
const GROUPS_MAX = 4_096;

export class Relays {
  readonly #byGroup = new Map<string, Relay>();

  /**
   * Returns the replica that relays requests, or null to call the primary directly. When a check of the primary is due,
   * it returns null once and schedules the next check.
   */
  via(groupId: string, nowMs: number): number | null {
    const relay = this.#byGroup.get(groupId);
    if (relay === undefined) return null;
    if (nowMs < relay.retryAt) return relay.replica;
    relay.retryAt = nowMs + RETRY_MS;
    return null;
  }

  isInUse(groupId: string): boolean {
    return this.#byGroup.has(groupId);
  }

  /** Records that a replica has replied instead of a primary that did not. */
  recordRelay(groupId: string, replica: number, nowMs: number): void {
    if (this.#byGroup.get(groupId)?.replica === replica) return;
    if (this.#byGroup.size >= GROUPS_MAX) this.#byGroup.clear();
    this.#byGroup.set(groupId, { replica, retryAt: nowMs + RETRY_MS });
  }

  /** Called when the primary replies again, or the relay stops replying. */
  removeRelay(groupId: string): void {
    this.#byGroup.delete(groupId);
  }
}
