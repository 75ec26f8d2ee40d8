// A body in memory on its way into the cache, which requests of this isolate read at their own pace. It is plain data.
// Each reader polls it with its own timers, so no request depends on another. A slow reader holds up nobody: when its
// bytes have to go, it is detached, and gets the rest elsewhere.
import type { Reservation } from '../memory-budget.ts';
import { checksumOf, EMPTY_CHECKSUM, free, type Segments, sliceOf } from './segments.ts';

/** What a body of unknown length reserves at first. Each further segment doubles its capacity, up to a limit. */
export const FIRST_BYTES = 4_096;
const SEGMENT_BYTES_MAX = 262_144;
/** How far a passing body is fetched ahead of its fastest reader, which may be polling. */
const READ_AHEAD_BYTES = 262_144;
/** Readers may be this far apart even if the budget has no room. */
export const WINDOW_BYTES = 1_048_576;
/** A running fetch reports every second. */
const FETCH_LOST_MS = 5_000;
/** Readers report every five seconds, even if their clients read nothing. */
const READER_LOST_MS = 15_000;

export interface Reader {
  /** Position of the next byte to send. */
  at: number;
  /** Epoch ms. */
  seenAt: number;
  /** Set once it is detached: the checksum of the bytes before `at`. */
  checksum: number | null;
}

export class SharedBody {
  /** From Content-Length; null if unknown. */
  readonly lengthBytes: number | null;
  readonly #bytesMax: number;
  readonly #memory: Reservation | null;
  readonly #readers = new Set<Reader>();
  /** They cover the positions from `#from` to `#capacity`. */
  readonly #segments: Uint8Array[] = [];
  #from = 0;
  #received = 0;
  #capacity = 0;
  /** Of the bytes before `#from`, as long as a reader could be detached. */
  #checksum = EMPTY_CHECKSUM;
  #end: 'open' | 'whole' | 'cut' = 'open';
  /** `passing`: too large for the cache or the budget. `closed`: the cache is done with it. */
  #state: 'kept' | 'passing' | 'closed' = 'kept';
  /** A reader has left with all of it. */
  #isDelivered = false;
  #aliveAt: number;

  /** `keepBytesMax` limits a body of unknown length. The body resizes, renews and releases `memory`. */
  constructor(
    lengthBytes: number | null,
    keepBytesMax: number,
    nowMs: number,
    memory: Reservation | null = null,
  ) {
    this.lengthBytes = lengthBytes;
    this.#bytesMax = lengthBytes ?? keepBytesMax;
    this.#memory = memory;
    this.#aliveAt = nowMs;
  }

  get receivedBytes(): number {
    return this.#received;
  }

  get end(): 'open' | 'whole' | 'cut' {
    return this.#end;
  }

  /** If false, it is held only for its current readers, and no other may enter. */
  get isKept(): boolean {
    return this.#state === 'kept';
  }

  /** Copies the bytes. */
  add(bytes: Uint8Array): void {
    if (this.#received + bytes.byteLength > this.#bytesMax) this.#state = 'passing';
    for (let rest = bytes; rest.byteLength > 0; ) {
      if (this.#received === this.#capacity) this.#grow();
      const last = this.#segments.at(-1) as Uint8Array;
      const room = this.#capacity - this.#received;
      last.set(rest.subarray(0, room), last.byteLength - room);
      this.#received += Math.min(room, rest.byteLength);
      rest = rest.subarray(room);
    }
  }

  /** Some bytes from position `at` on, or null if there are none yet. Copy them at once: they may be freed. */
  after(at: number): Uint8Array | null {
    if (at >= this.#received) return null;
    if (at < this.#from)
      throw new Error(`Cannot read a body from byte ${at}: it is held from ${this.#from} on`);
    // Most readers are near the end.
    let start = this.#capacity;
    for (let index = this.#segments.length - 1; ; index--) {
      const segment = this.#segments[index] as Uint8Array;
      start -= segment.byteLength;
      if (start <= at) return segment.subarray(at - start, this.#received - start);
    }
  }

  /** Marks the body as complete. Returns its bytes, valid until `close`; null if it is not kept or is short. */
  finish(): Segments | null {
    this.#end = 'whole';
    const isWhole = this.isKept && this.#received === (this.lengthBytes ?? this.#received);
    return isWhole ? this.#slice(0, this.#received) : null;
  }

  /** Marks that no more bytes will come. Does nothing if the body is complete. */
  cut(): void {
    if (this.#end === 'open') this.#end = 'cut';
  }

  /** The fetch and the fill are over. The memory is freed with the last reader, or when the budget needs it. */
  close(): void {
    this.cut();
    // The fastest reader of a passing body is never detached: there is no stored copy to turn to.
    if (this.isKept || this.#isDelivered) this.#offerAll();
    this.#state = 'closed';
    if (this.#readers.size === 0) this.#freeAll();
  }

  fetchGoesOn(nowMs: number): void {
    this.#aliveAt = nowMs;
    this.#memory?.renew();
  }

  /** False if the fetch has not reported for too long, because its request was cancelled. */
  isAlive(nowMs: number): boolean {
    return this.#end !== 'open' || nowMs - this.#aliveAt < FETCH_LOST_MS;
  }

  /** The reader starts with the first byte. */
  enter(nowMs: number): Reader {
    const reader: Reader = { at: 0, seenAt: nowMs, checksum: null };
    this.#readers.add(reader);
    return reader;
  }

  readerGoesOn(reader: Reader, nowMs: number): void {
    reader.seenAt = nowMs;
    this.#memory?.renew();
  }

  leave(reader: Reader): void {
    this.#readers.delete(reader);
    this.#isDelivered ||= this.#end === 'whole' && reader.at >= this.#received;
    if (this.#state === 'closed' && this.#isDelivered) this.#offerAll();
    // A laggard may have become the fastest reader, whose bytes stay.
    if (this.#state === 'passing') this.#memory?.retain();
    if (this.#state === 'closed' && this.#readers.size === 0) this.#freeAll();
  }

  /** False if all readers have left, or were cancelled. O(readers). */
  isRead(nowMs: number): boolean {
    return [...this.#readers].some(({ seenAt }) => nowMs - seenAt < READER_LOST_MS);
  }

  /**
   * Frees what all readers of a passing body have taken, and says whether to fetch more. `ahead`: even the fastest
   * reader has enough left. `full`: there is no room for what the slowest has left. O(readers).
   */
  pace(): 'more' | 'ahead' | 'full' {
    const { slowest, fastest } = this.#positions();
    this.#freeBefore(slowest);
    const hasRoom = this.#memory?.resize(this.#capacity - this.#from) ?? false;
    if (this.#received - fastest > READ_AHEAD_BYTES) return 'ahead';
    if (fastest - slowest <= WINDOW_BYTES) return 'more';
    this.#memory?.offer(() => this.detachLaggards());
    return hasRoom ? 'more' : 'full';
  }

  /** Detaches the readers that are behind the fastest by more than the window. */
  detachLaggards(): void {
    const { fastest } = this.#positions();
    this.#detach(({ at }) => fastest - at > WINDOW_BYTES);
    this.#freeBefore(this.#positions().slowest);
  }

  #grow(): void {
    const wanted = Math.max(this.lengthBytes ?? this.#capacity, FIRST_BYTES);
    let bytes = Math.min(wanted, SEGMENT_BYTES_MAX, this.#bytesMax - this.#capacity);
    if (this.isKept && this.lengthBytes === null && this.#memory?.resize(this.#capacity + bytes) === false) {
      this.#state = 'passing';
    }
    if (!this.isKept) bytes = Math.min(wanted, SEGMENT_BYTES_MAX / 2);
    this.#segments.push(new Uint8Array(bytes));
    this.#capacity += bytes;
  }

  #slice(start: number, end: number): Segments {
    return sliceOf(this.#segments, start - this.#from, end - this.#from);
  }

  #positions(): { slowest: number; fastest: number } {
    let [slowest, fastest] = [this.#received, 0];
    for (const { at } of this.#readers) {
      slowest = Math.min(slowest, at);
      fastest = Math.max(fastest, at);
    }
    return { slowest, fastest };
  }

  /** One pass over the bytes, however many readers go. */
  #detach(goes: (reader: Reader) => boolean): void {
    let [at, checksum] = [this.#from, this.#checksum];
    for (const reader of [...this.#readers].filter(goes).sort((a, b) => a.at - b.at)) {
      for (const bytes of this.#slice(at, reader.at)) checksum = checksumOf(bytes, checksum);
      at = reader.at;
      reader.checksum = checksum;
      this.#readers.delete(reader);
    }
  }

  #freeBefore(at: number): void {
    for (
      let first = this.#segments[0];
      first && this.#from + first.byteLength <= at;
      first = this.#segments[0]
    ) {
      // A lone reader is the fastest, so it is never detached.
      if (this.#readers.size > 1) this.#checksum = checksumOf(first, this.#checksum);
      this.#from += first.byteLength;
      this.#segments.shift();
      free(first);
    }
  }

  #offerAll(): void {
    this.#memory?.offer(() => {
      this.#detach(({ at }) => at < this.#received);
      this.#freeAll();
    });
  }

  #freeAll(): void {
    for (const segment of this.#segments.splice(0)) free(segment);
    this.#from = this.#capacity;
    this.#memory?.release();
  }
}
