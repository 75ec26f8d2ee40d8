// The one memory budget of an isolate. Whatever buffers a body or a value reserves its bytes here first, and the memory
// tier gets what is left. The runtime can cancel a request without running `finally`, so reservations expire.

const MIB = 1_048_576;
/** Buffers and memory tier together. Code, connections and garbage need the other half of Cloudflare's 128 MB. */
export const BUDGET_BYTES = 64 * MIB;
/** The share that buffers may take, so that a burst of misses cannot empty the memory tier. */
export const BUFFER_BYTES_MAX = 48 * MIB;
/** A buffer must leave a multiple of its size free, so that large bodies cannot crowd out small ones. */
const HEADROOM_FACTOR = 4;
const HEADROOM_BYTES_MAX = 12 * MIB;
/** A reservation expires if it is not renewed for this long. */
export const RESERVATION_TTL_MS = 15_000;
const SWEEP_EVERY_MS = 1_000;

export interface Reservation {
  readonly bytes: number;
  /**
   * False, and nothing changes, if there is no room or it was released. Shrinking needs no room. `usesHeadroom`: for a
   * holder that others wait for.
   */
  resize(bytes: number, usesHeadroom?: boolean): boolean;
  /** Postpones the expiry. If the holder was only late, its bytes count again. */
  renew(): void;
  /** Lets the budget take the bytes back when others need them. `free` must drop the buffer, and do no I/O. */
  offer(free: () => void): void;
  /** Takes the offer back. */
  retain(): void;
  /** Idempotent. */
  release(): void;
}

/** A cache that gives way to buffers. */
export interface Evictable {
  readonly bytesMax: number;
  /** Evicts down to `bytes`, and stays within them. */
  limitTo(bytes: number): void;
}

interface Entry {
  bytes: number;
  expiresAt: number;
  isReleased: boolean;
}

export class MemoryBudget {
  readonly #now: () => number;
  readonly #entries = new Set<Entry>();
  /** Oldest first. */
  readonly #offers = new Map<Entry, () => void>();
  #reservedBytes = 0;
  #sweptAt = Number.NEGATIVE_INFINITY;
  #tier: Evictable | null = null;

  constructor(now: () => number) {
    this.#now = now;
  }

  get reservedBytes(): number {
    this.sweep();
    return this.#reservedBytes;
  }

  /** Replaces the memory tier. One that is configured larger than the budget raises the budget to its size. */
  attach(tier: Evictable): void {
    this.#tier = tier;
    this.#count(0);
  }

  /** Null if there is no room. */
  reserve(bytes: number): Reservation | null {
    const entry: Entry = { bytes: 0, expiresAt: 0, isReleased: false };
    if (!this.#resize(entry, bytes)) {
      this.#remove(entry);
      return null;
    }
    return {
      get bytes() {
        return entry.bytes;
      },
      resize: (to, usesHeadroom) => this.#resize(entry, to, usesHeadroom),
      renew: () => this.#renew(entry),
      offer: (free) => {
        this.#renew(entry);
        if (!entry.isReleased) this.#offers.set(entry, free);
      },
      retain: () => this.#offers.delete(entry),
      release: () => this.#release(entry),
    };
  }

  /** Whether `reserve` would succeed. Evicts nothing. */
  hasRoom(bytes: number): boolean {
    return this.#canFree(this.reservedBytes + bytes - limitFor(bytes), null);
  }

  /** Drops expired reservations. O(reservations) once a second, otherwise O(1). */
  sweep(): void {
    if (this.#entries.size === 0) return;
    const nowMs = this.#now();
    if (Math.abs(nowMs - this.#sweptAt) < SWEEP_EVERY_MS) return;
    this.#sweptAt = nowMs;
    for (const entry of this.#entries) {
      if (entry.expiresAt > nowMs) continue;
      if (this.#offers.has(entry)) this.#reclaim(entry);
      else this.#remove(entry);
    }
  }

  #resize(entry: Entry, bytes: number, usesHeadroom = false): boolean {
    if (entry.isReleased) return false;
    this.#renew(entry);
    const growth = bytes - entry.bytes;
    if (growth > 0) {
      const target = (usesHeadroom ? BUFFER_BYTES_MAX : limitFor(bytes)) - growth;
      if (!this.#canFree(this.reservedBytes - target, entry)) return false;
      for (const other of this.#offers.keys()) {
        if (this.#reservedBytes <= target) break;
        if (other !== entry) this.#reclaim(other);
      }
    }
    entry.bytes = bytes;
    this.#count(growth);
    return true;
  }

  #canFree(bytes: number, except: Entry | null): boolean {
    let missing = bytes;
    for (const entry of this.#offers.keys()) {
      if (missing <= 0) break;
      if (entry !== except) missing -= entry.bytes;
    }
    return missing <= 0;
  }

  #renew(entry: Entry): void {
    entry.expiresAt = this.#now() + RESERVATION_TTL_MS;
    if (entry.isReleased || this.#entries.has(entry)) return;
    this.#entries.add(entry);
    this.#count(entry.bytes);
  }

  #reclaim(entry: Entry): void {
    this.#offers.get(entry)?.();
    this.#release(entry);
  }

  #release(entry: Entry): void {
    entry.isReleased = true;
    this.#offers.delete(entry);
    this.#remove(entry);
  }

  #remove(entry: Entry): void {
    if (this.#entries.delete(entry)) this.#count(-entry.bytes);
  }

  #count(bytes: number): void {
    this.#reservedBytes += bytes;
    this.#tier?.limitTo(Math.max(0, Math.max(BUDGET_BYTES, this.#tier.bytesMax) - this.#reservedBytes));
  }
}

/** Most bytes that may be reserved in all, once a buffer of this size is among them. */
function limitFor(bytes: number): number {
  return BUFFER_BYTES_MAX - Math.min(HEADROOM_FACTOR * bytes, HEADROOM_BYTES_MAX);
}
