// An approximate LRU cache with string keys. It has two generations: when the young one is full, the old one is dropped
// entirely. No recency order has to be maintained, and a hit in the young generation costs one map lookup.

export class TwoGenerationLru<V> {
  readonly #max: number;
  readonly #keyLengthMax: number;
  #young = new Map<string, V>();
  #old = new Map<string, V>();

  /** Holds up to twice `max` entries. Keys longer than `keyLengthMax` are not stored. */
  constructor(max: number, keyLengthMax = Number.POSITIVE_INFINITY) {
    this.#max = max;
    this.#keyLengthMax = keyLengthMax;
  }

  get(key: string): V | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old !== undefined) this.set(key, old);
    return old;
  }

  set(key: string, value: V): void {
    if (key.length > this.#keyLengthMax) return;
    if (this.#young.size >= this.#max && !this.#young.has(key)) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, value);
  }

  delete(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }
}
