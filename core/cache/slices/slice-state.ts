// What the downloads of one isolate share: whether the store works, and their limits.

/** A single failure costs only its slice. */
const FAILURES_MAX = 2;
export const STORE_RETRY_MS = 10_000;

/** A circuit breaker for the store's reads or writes. */
export class StoreCircuit {
  #failures = 0;
  #retryAt = 0;

  get isOpen(): boolean {
    return this.#failures >= FAILURES_MAX;
  }

  /** While the store fails, this allows one call now and then. */
  tryAcquire(nowMs: number): boolean {
    if (!this.isOpen) return true;
    if (nowMs < this.#retryAt) return false;
    this.#retryAt = nowMs + STORE_RETRY_MS;
    return true;
  }

  record(hasSucceeded: boolean, nowMs: number): void {
    this.#failures = hasSucceeded ? 0 : this.#failures + 1;
    this.#retryAt = nowMs + STORE_RETRY_MS;
  }
}

/** Cloudflare's limit for a request, unless `limits.subrequests` raises it (workers/platform/limits). */
const SUBREQUESTS_DEFAULT = 10_000;
/** The rest is for the cache lookup, for retries and for the last request to the origin. */
const SUBREQUESTS_SHARE = 0.9;

export class SliceState {
  readonly reads = new StoreCircuit();
  readonly writes = new StoreCircuit();
  /** After this many subrequests a download goes on without slices. */
  readonly subrequestsMax: number;
  /** How long a viewer waits for its first byte if that is far ahead of a fill, or another isolate has the fill. */
  readonly firstByteMs = 250;

  /** `subrequests`: the platform's limit. */
  constructor(subrequests: number) {
    this.subrequestsMax = SUBREQUESTS_SHARE * (subrequests > 0 ? subrequests : SUBREQUESTS_DEFAULT);
  }
}
