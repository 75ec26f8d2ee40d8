// Single flight: one request does the work that several requests of this isolate need at the same time. The others do
// not await its promise, which may hang if that request is cancelled. They poll plain data with their own timers, and
// continue without a result if the work takes too long.
import { sleep } from './waiting.ts';

interface Execution<T> {
  readonly startedAt: number;
  isSettled: boolean;
  /** Null while the work is running, or if it has failed. */
  value: T | null;
}

const PAUSE_MIN_MS = 2;

export class SingleFlight<T> {
  readonly #now: () => number;
  readonly #limitMs: number;
  /** Ordered by start time. */
  readonly #inFlight = new Map<string, Execution<T>>();

  /**
   * Work that takes longer than `limitMs` is presumed dead: requests stop waiting for it, and another request may start
   * it again.
   */
  constructor(now: () => number, limitMs: number) {
    this.#now = now;
    this.#limitMs = limitMs;
  }

  /** The number of executions in flight. A dead one is counted until the next one starts. */
  get size(): number {
    return this.#inFlight.size;
  }

  isInFlight(key: string): boolean {
    return this.#current(key) !== null;
  }

  /**
   * Does the work, or waits for the request that does it. A waiter gets null if the work fails or takes too long.
   * Rejects only for the request that does the work.
   */
  async run(key: string, work: () => Promise<T>): Promise<T | null> {
    const running = this.#current(key);
    return running === null ? this.#begin(key, work) : this.#waitFor(running);
  }

  #current(key: string): Execution<T> | null {
    const execution = this.#inFlight.get(key);
    return execution !== undefined && this.#isWithinLimit(execution) ? execution : null;
  }

  #isWithinLimit({ startedAt }: Execution<T>): boolean {
    return this.#now() - startedAt < this.#limitMs;
  }

  async #begin(key: string, work: () => Promise<T>): Promise<T> {
    this.#removeExpired();
    const execution: Execution<T> = { startedAt: this.#now(), isSettled: false, value: null };
    this.#inFlight.set(key, execution);
    try {
      const value = await work();
      execution.value = value;
      return value;
    } finally {
      execution.isSettled = true;
      if (this.#inFlight.get(key) === execution) this.#inFlight.delete(key);
    }
  }

  async #waitFor(execution: Execution<T>): Promise<T | null> {
    for (let pauseMs = PAUSE_MIN_MS; !execution.isSettled && this.#isWithinLimit(execution); pauseMs *= 2) {
      await sleep(pauseMs);
    }
    return execution.value;
  }

  /** Amortized O(1). */
  #removeExpired(): void {
    for (const [key, execution] of this.#inFlight) {
      if (this.#isWithinLimit(execution)) return;
      this.#inFlight.delete(key);
    }
  }
}
