// A binary min-heap of numbered items whose priorities can change. It orders evictions and simulated events.

export class PriorityHeap {
  readonly #items: number[] = [];
  readonly #priorities: number[] = [];
  /** The index of each item in the two arrays above, or undefined. */
  readonly #indexes: (number | undefined)[] = [];

  /** Returns Infinity if the heap is empty. */
  get lowestPriority(): number {
    return this.#priorities[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Adds the item or changes its priority. O(log n). */
  set(item: number, priority: number): void {
    const index = this.#indexes[item] ?? this.#items.length;
    this.#put(index, item, priority);
    this.#siftDown(this.#siftUp(index));
  }

  delete(item: number): void {
    const index = this.#indexes[item];
    if (index === undefined) return;
    this.#indexes[item] = undefined;
    const last = this.#items.pop() as number;
    const priority = this.#priorities.pop() as number;
    if (last === item) return;
    this.#put(index, last, priority);
    this.#siftDown(this.#siftUp(index));
  }

  /** Removes the item with the lowest priority. */
  shift(): { readonly item: number; readonly priority: number } | null {
    const item = this.#items[0];
    const priority = this.#priorities[0];
    if (item === undefined || priority === undefined) return null;
    this.delete(item);
    return { item, priority };
  }

  #siftUp(start: number): number {
    let index = start;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if ((this.#priorities[parent] as number) <= (this.#priorities[index] as number)) break;
      this.#swap(index, parent);
      index = parent;
    }
    return index;
  }

  #siftDown(start: number): void {
    let index = start;
    for (;;) {
      const left = 2 * index + 1;
      if (left >= this.#items.length) return;
      const right = left + 1;
      const isRight =
        right < this.#items.length &&
        (this.#priorities[right] as number) < (this.#priorities[left] as number);
      const child = isRight ? right : left;
      if ((this.#priorities[index] as number) <= (this.#priorities[child] as number)) return;
      this.#swap(index, child);
      index = child;
    }
  }

  #swap(a: number, b: number): void {
    const item = this.#items[a] as number;
    const priority = this.#priorities[a] as number;
    this.#put(a, this.#items[b] as number, this.#priorities[b] as number);
    this.#put(b, item, priority);
  }

  #put(index: number, item: number, priority: number): void {
    this.#items[index] = item;
    this.#priorities[index] = priority;
    this.#indexes[item] = index;
  }
}
