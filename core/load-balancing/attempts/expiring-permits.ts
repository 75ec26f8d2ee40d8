// Concurrency permits for in-flight requests that may never release them: if a client disconnects, the runtime stops
// the request's code wherever it is. So each permit expires by itself. Permits acquired at about the same time expire
// together, so that a permit costs no timer and no list entry.

interface Batch {
  /** Epoch ms. */
  readonly endsAt: number;
  count: number;
}

/** A permit may outlast its TTL by this fraction. */
const TTL_SLACK_RATIO = 0.25;

export class ExpiringPermits {
  /** Ordered by expiry. */
  readonly #batches: Batch[] = [];

  /**
   * Returns a function that releases the permit. Repeated calls do nothing, and neither does one after the permit has
   * expired.
   */
  acquire(nowMs: number, ttlMs: number): () => void {
    let batch = this.#batches.at(-1);
    if (batch === undefined || batch.endsAt < nowMs + ttlMs) {
      this.#dropExpired(nowMs);
      batch = { endsAt: nowMs + ttlMs * (1 + TTL_SLACK_RATIO), count: 0 };
      this.#batches.push(batch);
    }
    const own = batch;
    let isHeld = true;
    own.count++;
    return () => {
      if (isHeld) own.count--;
      isHeld = false;
    };
  }

  count(nowMs: number): number {
    this.#dropExpired(nowMs);
    return this.#batches.reduce((sum, { count }) => sum + count, 0);
  }

  #dropExpired(nowMs: number): void {
    while (this.#batches[0] !== undefined && this.#batches[0].endsAt <= nowMs) this.#batches.shift();
  }
}
