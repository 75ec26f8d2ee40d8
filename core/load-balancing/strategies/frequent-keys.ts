// Finds the most frequent hash keys (heavy hitters) for hot-keys.ts. It needs fixed memory, and uses the summary of
// Misra and Gries (1982), which equals "space saving" (Metwally et al. 2005) counted from below. It always includes a
// key with more than 1/capacity of the requests, and its count is too low by at most that share.

/** What is known about a key while it is one of the frequent ones. */
export interface FrequentKey {
  /** At most the number of times it came. */
  count: number;
  /** The backend indexes in this key's order of preference, as many as were needed so far. */
  alternatives: readonly number[];
}

export class FrequentKeys {
  readonly #capacity: number;
  readonly #known = new Map<string, FrequentKey>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** At most the number of times the key came; 0 = not frequent. O(1). */
  countOf(key: string): number {
    return this.#known.get(key)?.count ?? 0;
  }

  /**
   * Counts the key and returns its entry, or null if it is not one of the frequent keys. O(1) on average: a call that
   * costs O(capacity) happens at most once in `capacity` calls.
   */
  add(key: string): FrequentKey | null {
    const known = this.#known.get(key);
    if (known !== undefined) {
      known.count++;
      return known;
    }
    if (this.#known.size >= this.#capacity) {
      this.#reduce((count) => count - 1);
      return null;
    }
    const added = { count: 1, alternatives: [] };
    this.#known.set(key, added);
    return added;
  }

  /** Undoes the count of the latest `add`. */
  remove(key: string): void {
    const known = this.#known.get(key);
    if (known === undefined) return;
    known.count--;
    if (known.count <= 0) this.#known.delete(key);
  }

  /** Reduces the weight of old counts. O(capacity). */
  halve(): void {
    this.#reduce((count) => count / 2);
  }

  #reduce(change: (count: number) => number): void {
    for (const [key, known] of this.#known) {
      known.count = change(known.count);
      if (known.count < 1) this.#known.delete(key);
    }
  }
}
