// Timers and timeouts. Each wait uses a timer that belongs to the waiting request, since a promise that another request
// resolves can hang if that request is cancelled.

/** What a request's ExecutionContext offers for work that goes on after its response. */
export interface Background {
  waitUntil(work: Promise<unknown>): void;
}

/**
 * Calls `next` at once if the value is not a promise. Only for hits in the isolate's memory, where an `await` would be
 * the largest cost.
 */
export function thenSync<T, U>(value: T | Promise<T>, next: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** Awaits `promise` with a timeout: returns null if it has not settled after `limitMs`. Rejects as `promise` does. */
export async function within<T>(promise: Promise<T>, limitMs: number): Promise<T | null> {
  let stop = () => {};
  try {
    // Cheaper than `Promise.race`, which makes two more promises.
    return await new Promise<T | null>((resolve, reject) => {
      const timer = setTimeout(() => resolve(null), limitMs);
      stop = () => clearTimeout(timer);
      // What an RPC returns is only a thenable.
      Promise.resolve(promise).then(resolve, reject);
    });
  } finally {
    stop();
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** A timeout that is cheap to reset: its timer is replaced only if the deadline moves earlier. */
export class TimeLimit {
  readonly #now: () => number;
  readonly #onExpired: () => void;
  #expiresAt = 0;
  /** When the timer fires; Infinity if none is set. */
  #firesAt = Number.POSITIVE_INFINITY;
  #timer: ReturnType<typeof setTimeout> | null = null;

  constructor(now: () => number, onExpired: () => void) {
    this.#now = now;
    this.#onExpired = onExpired;
  }

  /** Sets the deadline to `ms` from now, replacing the previous one. */
  reset(ms: number): void {
    const nowMs = this.#now();
    this.#expiresAt = nowMs + ms;
    if (this.#expiresAt < this.#firesAt) this.#arm(nowMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#firesAt = Number.POSITIVE_INFINITY;
  }

  #arm(nowMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#firesAt = this.#expiresAt;
    this.#timer = setTimeout(() => {
      const firedAt = this.#now();
      this.#firesAt = Number.POSITIVE_INFINITY;
      if (firedAt < this.#expiresAt) this.#arm(firedAt);
      else this.#onExpired();
    }, this.#expiresAt - nowMs);
  }
}

/**
 * Like `within`, for the many sequential waits of one transfer. They share one timer, because creating a timer costs
 * more than a read.
 */
export class IdleTimeout {
  #onTimeout: (timedOut: null) => void = () => {};
  readonly #limit = new TimeLimit(Date.now, () => this.#onTimeout(null));

  within<T>(promise: Promise<T>, limitMs: number): Promise<T | null> {
    return new Promise((resolve, reject) => {
      this.#onTimeout = resolve;
      this.#limit.reset(limitMs);
      promise.then(resolve, reject);
    });
  }

  /** Clears the timer. A wait in progress loses its timeout; later waits have one again. */
  stop(): void {
    this.#limit.stop();
  }
}

/**
 * Lets the runtime serve the requests that arrived during long work. One timer is not enough: it is overdue by then, and
 * fires before the sockets are polled.
 */
export async function yieldToRequests(): Promise<void> {
  await sleep(0);
  await sleep(1);
}
