// Limits speculative lookups: cache lookups that an isolate sends to a shard while it is still checking that its
// configuration is current, to save a round trip. They precede rate limits and password checks and are not coalesced,
// so only one per key and a few in total are allowed each second.

/** Shorter than the time from one wait for the configuration to the next. */
const WINDOW_MS = 1_000;
/** Enough for the requests of a page view. */
const KEYS_MAX = 32;

export class SpeculativeLookupLimiter {
  readonly #keys = new Set<string>();
  #openedAt = Number.NEGATIVE_INFINITY;

  /** Returns true if the key may be looked up, and counts the lookup. */
  claim(key: string, nowMs: number): boolean {
    if (nowMs - this.#openedAt >= WINDOW_MS) {
      this.#keys.clear();
      this.#openedAt = nowMs;
    }
    if (this.#keys.size >= KEYS_MAX || this.#keys.has(key)) return false;
    this.#keys.add(key);
    return true;
  }
}
