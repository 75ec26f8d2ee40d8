// Concurrency permits for requests that may never release them, since the runtime stops a cancelled request's code
// wherever it is. So each permit expires by itself, and a holder renews it by exchanging it for a new one. Permits
// acquired at about the same time expire together, so that a permit costs no timer and no list entry.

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
  #count = 0;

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
    this.#count++;
    return () => {
      if (isHeld && own.count > 0) {
        own.count--;
        this.#count--;
      }
      isHeld = false;
    };
  }

  count(nowMs: number): number {
    this.#dropExpired(nowMs);
    return this.#count;
  }

  #dropExpired(nowMs: number): void {
    while (this.#batches[0] !== undefined && this.#batches[0].endsAt <= nowMs) {
      const batch = this.#batches.shift() as Batch;
      this.#count -= batch.count;
      batch.count = 0;
    }
  }
}
