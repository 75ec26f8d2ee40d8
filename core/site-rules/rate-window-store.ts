// Stores for the counts of rate limit windows (rate-windows.ts): one in an isolate's memory, and one that writes ahead
// to a Durable Object's storage, so that a restart does not reset the counts.

export type RateWindow = {
  readonly startedAt: number;
  readonly used: number;
  /** The rule in force, and its configuration version. */
  readonly requests: number;
  readonly windowMs: number;
  readonly version: number;
};

export interface WindowStore {
  readonly size: number;
  /** From this size on, new keys share overflow buckets. */
  readonly keysMax: number;
  readonly sweepEveryMs: number;
  get(key: string): RateWindow | undefined;
  set(key: string, window: RateWindow): void;
  removeExpired(nowMs: number): void;
}

export class MemoryWindowStore extends Map<string, RateWindow> implements WindowStore {
  readonly keysMax: number;
  readonly sweepEveryMs = 1_000;

  /** The default takes some 10 MB. */
  constructor(keysMax = 50_000) {
    super();
    this.keysMax = keysMax;
  }

  removeExpired(nowMs: number): void {
    for (const [key, { startedAt, windowMs }] of this) if (startedAt + windowMs <= nowMs) this.delete(key);
  }
}

/** An object hibernates after 10 s without calls, so a window up to this length ends first. */
const SHORT_WINDOW_MS = 10_000;
const RESERVED_MS = 1_000;

/**
 * Keeps the durable count at or above what was granted, with few writes. Short windows, which would write most, reserve a
 * second's worth of the limit ahead; only a restart forfeits that. Long ones are stored exactly.
 */
export class WriteAheadStore implements WindowStore {
  readonly keysMax: number;
  readonly sweepEveryMs: number;
  readonly #durable: WindowStore;
  /** The true counts of windows with a reservation. */
  readonly #exact = new MemoryWindowStore(10_000);

  constructor(durable: WindowStore) {
    this.#durable = durable;
    this.keysMax = durable.keysMax;
    this.sweepEveryMs = durable.sweepEveryMs;
  }

  get size(): number {
    return this.#durable.size;
  }

  get(key: string): RateWindow | undefined {
    return this.#exact.get(key) ?? this.#durable.get(key);
  }

  set(key: string, window: RateWindow): void {
    const { startedAt, used, requests, windowMs } = window;
    const stored = this.#durable.get(key);
    const isSame =
      stored?.startedAt === startedAt && stored.windowMs === windowMs && stored.requests === requests;
    let storedUsed = isSame ? stored.used : -1;
    this.#exact.delete(key);
    if (storedUsed < used) {
      // Most keys get one grant in a window, so the first reserves nothing.
      const reserves = isSame && windowMs <= SHORT_WINDOW_MS && this.#exact.size < this.#exact.keysMax;
      storedUsed = reserves
        ? Math.min(requests, used + Math.floor((requests * RESERVED_MS) / windowMs))
        : used;
      this.#durable.set(key, { ...window, used: storedUsed });
    }
    if (storedUsed > used) this.#exact.set(key, window);
  }

  removeExpired(nowMs: number): void {
    this.#exact.removeExpired(nowMs);
    this.#durable.removeExpired(nowMs);
  }
}
