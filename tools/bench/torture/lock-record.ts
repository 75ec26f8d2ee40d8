// The resource that the torture lab's locks protect, and the checker of their fencing tokens. It rejects a token lower
// than one it has seen, so two clients never interleave their uses if tokens grow in the order of the grants.

export interface Grant {
  readonly lock: string;
  readonly fence: number;
  /** All times are from the same clock. */
  readonly requestedAt: number;
  readonly grantedAt: number;
  /** Until this time, the client had not requested the release, and the TTL cannot have expired. */
  readonly heldUntil: number;
}

/** The share of a TTL that a client relies on, since the shard's clock is not its own. */
export const SURE_RATIO = 0.9;

export class LockRecord {
  readonly grants: Grant[] = [];
  /** Uses by clients that had lost their lock without knowing. */
  refused = 0;
  readonly #highest = new Map<string, number>();

  granted(grant: Grant): void {
    this.grants.push(grant);
  }

  use(lock: string, fence: number): void {
    if (fence < (this.#highest.get(lock) ?? 0)) this.refused += 1;
    else this.#highest.set(lock, fence);
  }

  /**
   * Counts grants whose fencing token is a duplicate, or is not above those of clients that held the lock before this
   * one was requested. O(grants log grants).
   */
  outOfOrderFences(): number {
    const latest = new Map<string, Grant>();
    let count = 0;
    for (const grant of [...this.grants].sort((a, b) => a.fence - b.fence)) {
      const before = latest.get(grant.lock);
      const isRight =
        before === undefined || (grant.fence > before.fence && grant.grantedAt > before.requestedAt);
      if (!Number.isSafeInteger(grant.fence) || !isRight) count += 1;
      if (before === undefined || grant.requestedAt > before.requestedAt) latest.set(grant.lock, grant);
    }
    return count;
  }

  /** Grants that a client held while another one held the same lock. O(grants log grants). */
  overlaps(): number {
    const heldUntil = new Map<string, number>();
    let count = 0;
    for (const grant of [...this.grants].sort((a, b) => a.grantedAt - b.grantedAt)) {
      // The lock may have expired before its response arrived.
      if (grant.heldUntil < grant.grantedAt) continue;
      const until = heldUntil.get(grant.lock) ?? -Infinity;
      if (grant.grantedAt < until) count += 1;
      heldUntil.set(grant.lock, Math.max(until, grant.heldUntil));
    }
    return count;
  }
}
