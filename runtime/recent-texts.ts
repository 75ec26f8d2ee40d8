// An approximate LRU cache with string keys. It has two generations: when the young one is full, the old one is dropped
// entirely. No recency order has to be maintained, and a hit costs one map lookup.

export class RecentTexts<V> {
  readonly #max: number;
  readonly #lengthMax: number;
  #young = new Map<string, V>();
  #old = new Map<string, V>();

  /** Remembers up to twice `max` texts, none longer than `lengthMax`. */
  constructor(max: number, lengthMax = Number.POSITIVE_INFINITY) {
    this.#max = max;
    this.#lengthMax = lengthMax;
  }

  get(text: string): V | undefined {
    const young = this.#young.get(text);
    if (young !== undefined) return young;
    const old = this.#old.get(text);
    if (old !== undefined) this.set(text, old);
    return old;
  }

  set(text: string, value: V): void {
    if (text.length > this.#lengthMax) return;
    if (this.#young.size >= this.#max && !this.#young.has(text)) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(text, value);
  }

  delete(text: string): void {
    this.#young.delete(text);
    this.#old.delete(text);
  }
}
