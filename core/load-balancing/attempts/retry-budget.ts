// Limits the retries and hedges of all of an isolate's requests to a pool together. When many requests fail at once,
// repeating them multiplies the load on the backends that still work and prolongs the outage; a limit for each request
// does not prevent this. After the retry budgets of Finagle and Envoy.
import { SlidingWindowCounter } from './sliding-window-counter.ts';

export interface RetryBudgetParameters {
  /** Share of the requests in the window, 0–1. */
  readonly ratio: number;
  /** Allowed in every window, however few requests there were. */
  readonly min: number;
  readonly windowMs: number;
}

export class RetryBudget {
  #parameters: RetryBudgetParameters;
  /** Counts requests to the pool, and their retries and hedges. */
  #counts: SlidingWindowCounter;

  constructor(parameters: RetryBudgetParameters) {
    this.#parameters = parameters;
    this.#counts = new SlidingWindowCounter(parameters.windowMs);
  }

  /** Takes new parameters. The counts stay, unless the length of the window changes. */
  reconfigure(parameters: RetryBudgetParameters): void {
    this.#parameters = parameters;
    if (parameters.windowMs !== this.#counts.windowMs)
      this.#counts = new SlidingWindowCounter(parameters.windowMs);
  }

  /** Counts a request's first attempt. O(1). */
  recordRequest(nowMs: number): void {
    this.#counts.add(1, 0, nowMs);
  }

  /**
   * True if one more may be sent, which is then counted. Ensures that any window has at most max(ratio × requests,
   * min): requests are counted over up to a slot less than the window, retries and hedges over up to a slot more.
   * O(1).
   */
  tryAcquire(nowMs: number): boolean {
    if (this.remaining(nowMs) < 1) return false;
    this.#counts.add(0, 1, nowMs);
    return true;
  }

  /** How many more may be sent now; may be a fraction. O(1). */
  remaining(nowMs: number): number {
    const { ratio, min } = this.#parameters;
    const allowed = Math.max(ratio * this.#counts.allAtLeast(nowMs), min);
    return Math.max(0, allowed - this.#counts.atMost(nowMs).some);
  }
}
