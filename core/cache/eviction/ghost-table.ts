// Lets the eviction policy recognize a key that returns soon after its eviction. The table is bounded, and holds for
// each evicted entry (ghost) a hash, a time and a small number, but no key. As in the S3-FIFO paper (§4.2), buckets are
// never cleaned: an entry disappears when it is too old or is overwritten. An entry takes 8 bytes, a bucket half a CPU
// cache line. Two keys with the same 32-bit hash collide once in some 10^8 lookups, which only puts an entry into the
// wrong queue.

const WAYS = 4;
const CAPACITY_MIN = 64;
const VALUE_BITS = 4;
/**
 * Evictions are counted modulo 2^27. A key that returns after more than that is given the wrong age, which does no
 * harm.
 */
const AGE_MASK = 0x7ffffff;

export class GhostTable {
  /** Two words per slot: the hash, then the time and value packed together. The second is 0 if the slot is empty. */
  #words = new Int32Array(2 * CAPACITY_MIN);
  #now = 1;

  /** The maximum number of entries that can be remembered. */
  get capacity(): number {
    return this.#words.length / 2;
  }

  /** Records an evicted entry. `hash` is a signed 32-bit integer, and `value` is from 0 to 15. */
  add(hash: number, value: number): void {
    this.#now = (this.#now % AGE_MASK) + 1;
    this.#put(hash, (this.#now << VALUE_BITS) | value);
  }

  /** Removes an entry and returns its value. Returns -1 if there is none, or if more than `ageMax` were added since. */
  take(hash: number, ageMax: number): number {
    const words = this.#words;
    const first = this.#bucketStart(hash);
    for (let at = first; at < first + 2 * WAYS; at += 2) {
      const stamp = words[at + 1] as number;
      if (words[at] !== hash || stamp === 0) continue;
      words[at + 1] = 0;
      return this.#age(stamp) <= ageMax ? stamp & ((1 << VALUE_BITS) - 1) : -1;
    }
    return -1;
  }

  /** Grows the table to hold `count` entries, with enough headroom that few buckets overflow. O(1) amortized. */
  reserve(count: number): void {
    const old = this.#words;
    if (count * 1.5 <= old.length / 2) return;
    this.#words = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) this.#put(old[at] as number, old[at + 1] as number);
    }
  }

  /** Uses the slot with the same hash, otherwise an empty one, otherwise the oldest. */
  #put(hash: number, stamp: number): void {
    const words = this.#words;
    const first = this.#bucketStart(hash);
    let index = first;
    let age = -1;
    for (let at = first; at < first + 2 * WAYS; at += 2) {
      const known = words[at + 1] as number;
      const knownAge = known === 0 || words[at] === hash ? AGE_MASK + 1 : this.#age(known);
      if (knownAge > age) {
        index = at;
        age = knownAge;
      }
      if (known !== 0 && words[at] === hash) {
        index = at;
        break;
      }
    }
    words[index] = hash;
    words[index + 1] = stamp;
  }

  #age(stamp: number): number {
    return (this.#now - (stamp >>> VALUE_BITS)) & AGE_MASK;
  }

  #bucketStart(hash: number): number {
    return (hash & (this.#words.length / (2 * WAYS) - 1)) * 2 * WAYS;
  }
}
