// Counts things and finds the most frequent ones.

export class Counts<K> {
  readonly #counts = new Map<K, number>();
  total = 0;

  add(key: K, count = 1): void {
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + count);
    this.total += count;
  }

  of(key: K): number {
    return this.#counts.get(key) ?? 0;
  }

  get distinct(): number {
    return this.#counts.size;
  }

  /** The most frequent first; with equal counts, the one that was counted first. */
  top(count: number): { readonly key: K; readonly count: number; readonly share: number }[] {
    return [...this.#counts]
      .sort(([, a], [, b]) => b - a)
      .slice(0, count)
      .map(([key, own]) => ({ key, count: own, share: own / this.total }));
  }
}
