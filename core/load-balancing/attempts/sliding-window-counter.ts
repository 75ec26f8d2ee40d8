// A sliding-window counter for ratios, as in circuit breakers and retry budgets: it counts all events (`all`) and those
// of one kind, such as failures (`some`). The window is divided into slots that expire one by one, so counting takes
// O(1) and fixed memory; the start of the window is exact only to a slot.

const SLOTS = 10;

export class SlidingWindowCounter {
  readonly windowMs: number;
  readonly #slotMs: number;
  /**
   * One slot more than the window has, since the oldest is only partly within it. Each slot holds two counts, `all` and
   * `some`.
   */
  readonly #counts = new Float64Array(2 * (SLOTS + 1));
  /** Number of the newest slot since the epoch. Slots are reused in turn. */
  #newest = Number.NEGATIVE_INFINITY;
  #all = 0;
  #some = 0;

  constructor(windowMs: number) {
    this.windowMs = windowMs;
    this.#slotMs = windowMs / SLOTS;
  }

  /** O(1). If the clock goes back, the newest slot is used. */
  add(all: number, some: number, nowMs: number): void {
    const at = this.#indexAt(nowMs);
    this.#counts[at] = (this.#counts[at] ?? 0) + all;
    this.#counts[at + 1] = (this.#counts[at + 1] ?? 0) + some;
    this.#all += all;
    this.#some += some;
  }

  /** All events that are certainly within the window. Never more than there were. */
  allAtLeast(nowMs: number): number {
    const at = this.#indexAt(nowMs);
    return this.#all - (this.#counts[(at + 2) % this.#counts.length] ?? 0);
  }

  /** The events within the window and up to one slot more. Never fewer than there were. */
  atMost(nowMs: number): { readonly all: number; readonly some: number } {
    this.#indexAt(nowMs);
    return { all: this.#all, some: this.#some };
  }

  clear(): void {
    this.#counts.fill(0);
    this.#all = 0;
    this.#some = 0;
  }

  /** Index of the newest slot, after expired slots are emptied. */
  #indexAt(nowMs: number): number {
    const slot = Math.floor(nowMs / this.#slotMs);
    if (slot > this.#newest) this.#advance(slot);
    return 2 * (this.#newest % (SLOTS + 1));
  }

  #advance(slot: number): void {
    if (slot - this.#newest > SLOTS) this.clear();
    else {
      for (let passed = this.#newest + 1; passed <= slot; passed++) {
        const at = 2 * (passed % (SLOTS + 1));
        this.#all -= this.#counts[at] ?? 0;
        this.#some -= this.#counts[at + 1] ?? 0;
        this.#counts.fill(0, at, at + 2);
      }
    }
    this.#newest = slot;
  }
}
