// Bridges a restart: decides how long a request that has reached no backend waits for one, and paces the attempts of
// those that wait. While a backend refuses connections, one of them tries it four times a second, for all.

/** After a failed connection, and again after the next trial has begun, other waiting requests hold back this long. */
const TRIAL_MS = 250;
/** A larger pool gets no more trials in all than one of this size. */
const POOL_SIZE_MAX = 16;
/** A failure after such a pause begins a new downtime, since the backend may have been back in between. */
const FORGOTTEN_MS = 30_000;
const NEVER = Number.NEGATIVE_INFINITY;

/** The time during which a backend has accepted no connection of this isolate. Times are epoch ms. */
export class Downtime {
  #since = NEVER;
  #failedAt = NEVER;
  #trialAt = NEVER;

  /** `healthySince`: when its health checks last found it recovered. */
  recordFailure(nowMs: number, healthySince = NEVER): void {
    if (healthySince > this.#failedAt) this.recordUp();
    this.#since = this.since(nowMs) ?? nowMs;
    this.#failedAt = nowMs;
    this.#trialAt = NEVER;
  }

  /** Only the first trial holds the others back. If it does not fail soon, the backend is working on it. */
  recordTrial(nowMs: number): void {
    if (this.#trialAt === NEVER) this.#trialAt = nowMs;
  }

  recordUp(): void {
    this.#failedAt = NEVER;
  }

  /** Null if the backend is not known to be down. */
  since(nowMs: number): number | null {
    return nowMs - this.#failedAt < FORGOTTEN_MS ? this.#since : null;
  }

  isWorthTrying(nowMs: number, poolSize = 1): boolean {
    const pauseMs = TRIAL_MS * Math.max(1, poolSize / POOL_SIZE_MAX);
    return this.since(nowMs) === null || nowMs - Math.max(this.#failedAt, this.#trialAt) >= pauseMs;
  }
}

/**
 * When an outage that began at `since` stops being a restart, so that requests fail at once. It may last twice as long as
 * a request waits: after a slow restart, the later requests are still saved.
 */
export function longOutageAt(since: number, waitMs: number): number {
  return since + 2 * waitMs;
}
