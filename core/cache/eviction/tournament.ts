// A tournament tree, which finds the minimum of a fixed number of values. The eviction policy uses it to find the queue
// whose first entry is worth least. A match is replayed only if one of its players has changed. Reading the winner
// takes one step; an update takes log2 of the number of leaves, here seven.

export class Tournament {
  readonly #values: Float64Array;
  /** The winner of each match, starting with the final. The second half holds the leaves. */
  readonly #winners: Uint8Array;

  /** @param size the number of leaves: a power of two, at most 256; all values start at infinity */
  constructor(size: number) {
    this.#values = new Float64Array(size).fill(Number.POSITIVE_INFINITY);
    this.#winners = new Uint8Array(2 * size);
    for (let leaf = 0; leaf < size; leaf++) this.#winners[size + leaf] = leaf;
    for (let match = size - 1; match >= 1; match--) this.#winners[match] = this.#winners[2 * match] as number;
  }

  /** The leaf with the least value; the first one if several are equal. */
  least(): number {
    return this.#winners[1] as number;
  }

  set(leaf: number, value: number): void {
    const values = this.#values;
    const winners = this.#winners;
    values[leaf] = value;
    for (let match = (values.length + leaf) >> 1; match >= 1; match >>= 1) {
      const left = winners[2 * match] as number;
      const right = winners[2 * match + 1] as number;
      winners[match] = (values[right] as number) < (values[left] as number) ? right : left;
    }
  }
}
