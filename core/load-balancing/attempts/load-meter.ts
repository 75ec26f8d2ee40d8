// Measures the load of a backend from this isolate's requests: how long its responses take, and how many of the latest
// failed. Strategies use it together with the number of requests in flight.

/** The time constant of Finagle's Peak EWMA. Older samples are ignored. */
const LATENCY_MEMORY_MS = 10_000;
/** A failure counts like a request in flight for this long on average, which is about what it costs a client. */
const FAILURE_MEMORY_MS = 2_000;
/**
 * Below this, failures are forgotten. Otherwise one from an hour ago would still decide between two idle backends.
 */
const FAILURE_LOAD_MIN = 0.1;
/** A clock in whole milliseconds shows 0 for anything shorter. */
const LATENCY_MS_MIN = 0.1;

export class LoadMeter {
  #latencyMs = 0;
  #sampledAt = Number.NEGATIVE_INFINITY;
  #failureLoad = 0;
  #failedAt = 0;

  /**
   * Records an attempt that took `elapsedMs` until its response headers or its failure. The latency rises at once and
   * falls slowly, by e in 10 s: a peak is significant, one fast response is not. A failure never lowers it. O(1).
   */
  record(elapsedMs: number, isFailure: boolean, nowMs: number): void {
    const sampleMs = Math.max(elapsedMs, LATENCY_MS_MIN);
    const knownMs = this.latencyMs(nowMs);
    if (isFailure) {
      this.recordFailure(nowMs);
      if (knownMs === null || sampleMs <= knownMs) return;
    }
    const kept =
      knownMs === null || sampleMs >= knownMs ? 0 : Math.exp((this.#sampledAt - nowMs) / LATENCY_MEMORY_MS);
    this.#latencyMs = (knownMs ?? 0) * kept + sampleMs * (1 - kept);
    this.#sampledAt = nowMs;
  }

  /** Records a failure without a latency sample, such as a truncated body. O(1). */
  recordFailure(nowMs: number): void {
    this.#failureLoad = this.#decayedFailures(nowMs) + 1;
    this.#failedAt = nowMs;
  }

  /**
   * Records an attempt that was cancelled because another was quicker. It would have taken longer, and the backend
   * may still be working on it, so it counts as load like a failure. O(1).
   */
  recordLostRace(elapsedMs: number, nowMs: number): void {
    this.record(elapsedMs, false, nowMs);
    this.recordFailure(nowMs);
  }

  /** In ms; null if there was no response within the last 10 s. O(1). */
  latencyMs(nowMs: number): number | null {
    return nowMs - this.#sampledAt < LATENCY_MEMORY_MS ? this.#latencyMs : null;
  }

  /** The recent failures, expressed as a number of requests in flight. O(1). */
  failureLoad(nowMs: number): number {
    const load = this.#decayedFailures(nowMs);
    return load < FAILURE_LOAD_MIN ? 0 : load;
  }

  #decayedFailures(nowMs: number): number {
    return this.#failureLoad * Math.exp((this.#failedAt - nowMs) / FAILURE_MEMORY_MS);
  }
}
