// Single flight: one request does the work that several requests of this isolate need at the same time. The others do
// not await its promise, which may hang if that request is cancelled. They poll plain data with their own timers, and
// continue without a result if the work takes too long.
import { sleep } from './waiting.ts';

interface Doing<T> {
  readonly beganAt: number;
  isOver: boolean;
  /** null if the work is not over, or has failed. */
  value: T | null;
}

const PAUSE_MIN_MS = 2;

export class DoneTogether<T> {
  readonly #now: () => number;
  readonly #limitMs: number;
  /** In the order in which they began. */
  readonly #underWay = new Map<string, Doing<T>>();

  /**
   * Work that takes longer than `limitMs` is taken to be dead: requests do not wait for it, and another one may
   * begin.
   */
  constructor(now: () => number, limitMs: number) {
    this.#now = now;
    this.#limitMs = limitMs;
  }

  /** Work under way. Dead work counts until the next one begins. */
  get size(): number {
    return this.#underWay.size;
  }

  isUnderWay(key: string): boolean {
    return this.#current(key) !== null;
  }

  /**
   * Does the work, or waits for the request that does it. null if that takes too long. Rejects only for the request
   * that does the work.
   */
  async result(key: string, work: () => Promise<T>): Promise<T | null> {
    const others = this.#current(key);
    return others === null ? this.#begin(key, work) : this.#waitFor(others);
  }

  #current(key: string): Doing<T> | null {
    const doing = this.#underWay.get(key);
    return doing !== undefined && this.#isInTime(doing) ? doing : null;
  }

  #isInTime({ beganAt }: Doing<T>): boolean {
    return this.#now() - beganAt < this.#limitMs;
  }

  async #begin(key: string, work: () => Promise<T>): Promise<T> {
    this.#forgetLost();
    const mine: Doing<T> = { beganAt: this.#now(), isOver: false, value: null };
    this.#underWay.set(key, mine);
    try {
      const value = await work();
      mine.value = value;
      return value;
    } finally {
      mine.isOver = true;
      if (this.#underWay.get(key) === mine) this.#underWay.delete(key);
    }
  }

  async #waitFor(doing: Doing<T>): Promise<T | null> {
    for (let pauseMs = PAUSE_MIN_MS; !doing.isOver && this.#isInTime(doing); pauseMs *= 2) {
      await sleep(pauseMs);
    }
    return doing.value;
  }

  /** Amortized O(1). */
  #forgetLost(): void {
    for (const [key, doing] of this.#underWay) {
      if (this.#isInTime(doing)) return;
      this.#underWay.delete(key);
    }
  }
}
