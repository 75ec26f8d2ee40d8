// The interface of an eviction policy, which decides which entry to evict when space runs out. Entries have numbered
// slots, which `SizedCache` assigns. A policy orders slots; it stores no keys and does not know the capacity.

export interface EvictionPolicy {
  /**
   * Number of evicted entries that it can remember: at most a small multiple of the largest number of entries so far.
   */
  readonly remembered: number;
  /** Announces that slots 0 to `slots` − 1 will be used; never fewer than before. */
  grow(slots: number): void;
  /**
   * Inserts an entry into a free slot; the caller has already freed enough space. O(1). @param bytes an integer, at
   * least 1
   */
  insert(slot: number, key: string, bytes: number): void;
  /** The entry was used. O(1). */
  access(slot: number): void;
  /** The entry is removed for another reason than space, so nothing is remembered. O(1). */
  remove(slot: number): void;
  /**
   * Removes and returns the next entry to evict, and may remember it; -1 if there is none. O(1) amortized, since each
   * skipped entry has been used since it was last skipped.
   */
  victim(): number;
}
