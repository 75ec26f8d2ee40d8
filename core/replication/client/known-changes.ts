// An edge's record of which keys and purge scopes of one replica group have changed, so that it invalidates only the
// cached copies that are affected. It has every change over a contiguous range of the log, as hashes called marks
// (state/change-marks.ts). A reply that does not connect to the range starts a new one.
import type { Change } from '../state/store.ts';

export class KnownChanges {
  /** Every change after this logged time is known. */
  #fromT: number;
  #seenT: number;
  /** When each mark was last changed, the oldest first. */
  readonly #changedAt = new Map<number, number>();
  /** The logged times of recent changes, the oldest first. */
  readonly #times = new Set<number>();

  /** `fromT`: the logged time of a change, or 0. */
  constructor(fromT: number) {
    this.#fromT = fromT;
    this.#seenT = fromT;
    this.#times.add(fromT);
  }

  get fromT(): number {
    return this.#fromT;
  }

  /** The logged time of the newest known change. */
  get seenT(): number {
    return this.#seenT;
  }

  /** The logged time of the change before the newest `count` marks; 0 if no more are known. O(marks). */
  before(count: number): number {
    return [...this.#changedAt.values()].at(-count - 1) ?? 0;
  }

  /**
   * Whether a list of the changes after this one leaves no gap. An unknown time within the range does not connect
   * either: it comes from a storage that was rolled back.
   */
  connectsAt(t: number): boolean {
    return this.#times.has(t);
  }

  /** Records the changes. The caller must have checked with `connectsAt` that they leave no gap. O(changes). */
  add(changes: readonly Change[], marksMax: number): void {
    for (const [t, mark] of changes) {
      this.#times.add(t);
      this.#seenT = Math.max(this.#seenT, t);
      if (t <= (this.#changedAt.get(mark) ?? 0)) continue;
      this.#changedAt.delete(mark);
      this.#changedAt.set(mark, t);
    }
    if (changes.length > 0) this.#trim(marksMax);
  }

  /**
   * Whether no change affects a copy that was read at `appliedT`. False also if it was read before the range. O(marks).
   */
  isUnaffected(appliedT: number, marks: readonly number[]): boolean {
    return appliedT >= this.#fromT && marks.every((mark) => (this.#changedAt.get(mark) ?? 0) <= appliedT);
  }

  #trim(marksMax: number): void {
    for (const [mark, t] of this.#changedAt) {
      if (this.#changedAt.size <= marksMax) break;
      this.#changedAt.delete(mark);
      this.#fromT = Math.max(this.#fromT, t);
    }
    for (const t of this.#times) {
      if (this.#times.size <= marksMax) break;
      this.#times.delete(t);
    }
  }
}
