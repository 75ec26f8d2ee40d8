// Doubly linked FIFO queues for eviction policies. Their items are slots (the numbers of cache entries), and each slot
// is in at most one queue. Every operation is O(1) and allocates nothing. Typed arrays are compact and need no work
// from the garbage collector. (With a `Map` as the queue, finding the first key takes 2.5–6 µs among 10–25 thousand,
// because it steps over deleted entries.)

export const NONE = -1;

export class SlotLists {
  readonly #heads: Int32Array;
  readonly #tails: Int32Array;
  #next = new Int32Array(0);
  #prev = new Int32Array(0);

  constructor(lists: number) {
    this.#heads = new Int32Array(lists).fill(NONE);
    this.#tails = new Int32Array(lists).fill(NONE);
  }

  /** Allows slots 0 to `slots` − 1. */
  grow(slots: number): void {
    this.#next = grown(this.#next, slots);
    this.#prev = grown(this.#prev, slots);
  }

  /** The oldest slot of a queue, or NONE. */
  head(list: number): number {
    return this.#heads[list] as number;
  }

  /** The slot that was added next, or NONE. */
  after(slot: number): number {
    return this.#next[slot] as number;
  }

  /** The slot must not be in a queue. */
  push(list: number, slot: number): void {
    const tail = this.#tails[list] as number;
    this.#prev[slot] = tail;
    this.#next[slot] = NONE;
    if (tail === NONE) this.#heads[list] = slot;
    else this.#next[tail] = slot;
    this.#tails[list] = slot;
  }

  /** The slot must be in this queue. */
  remove(list: number, slot: number): void {
    const next = this.#next[slot] as number;
    const prev = this.#prev[slot] as number;
    if (prev === NONE) this.#heads[list] = next;
    else this.#next[prev] = next;
    if (next === NONE) this.#tails[list] = prev;
    else this.#prev[next] = prev;
  }

  /** Removes and returns the oldest slot, or NONE. */
  shift(list: number): number {
    const head = this.#heads[list] as number;
    if (head !== NONE) this.remove(list, head);
    return head;
  }
}

/** A larger copy of the array. */
export function grown<A extends Int32Array | Uint8Array | Float64Array>(array: A, length: number): A {
  const larger = new (array.constructor as new (length: number) => A)(length);
  larger.set(array);
  return larger;
}
