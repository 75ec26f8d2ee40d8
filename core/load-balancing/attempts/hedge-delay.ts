// Computes the delay before a hedged request: the time in which 95 % of responses arrive (Dean and Barroso, "The Tail
// at Scale", 2013), which costs about 5 % more requests. The pool's p95 is the median of its backends' p95: otherwise
// one slow backend would make slowness normal, and its requests would get no hedges.
import { keepOnly } from '../keep-only.ts';

const QUANTILE = 0.95;
const RECOMPUTE_INTERVAL_MS = 250;

export class HedgeDelay {
  readonly #latencies = new Map<string, LatencyQuantile>();
  #delayMs: number | null = null;
  #computedAt = Number.NEGATIVE_INFINITY;

  /**
   * `ms`: until the response headers. For an attempt that was cancelled because another was quicker, the time until
   * then: it lies above the quantile either way. O(1).
   */
  record(backend: string, ms: number, nowMs: number): void {
    let latency = this.#latencies.get(backend);
    if (!latency) {
      latency = new LatencyQuantile(QUANTILE);
      this.#latencies.set(backend, latency);
    }
    latency.record(ms, nowMs);
  }

  /** ms; null while there are too few measurements to time a hedge. O(1), every 250 ms O(backends). */
  delayMs(nowMs: number): number | null {
    if (nowMs - this.#computedAt >= RECOMPUTE_INTERVAL_MS) {
      this.#computedAt = nowMs;
      const known = [...this.#latencies.values()].flatMap((latency) => latency.value() ?? []);
      known.sort((a, b) => a - b);
      // The lower of the two in the middle: if one of two backends is slow, the other one counts.
      this.#delayMs = known[Math.floor((known.length - 1) / 2)] ?? null;
    }
    return this.#delayMs;
  }

  /** Deletes the measurements of backends that are not in the list. O(n). */
  keepOnly(backends: readonly string[]): void {
    keepOnly(backends, this.#latencies);
  }
}

/** Ratio of the bounds of a bucket: the error of a value is at most 5 %. */
const GROWTH = 1.1;
const MS_MIN = 0.1;
/** Up to about two minutes. */
const BUCKETS = 148;
const HALVED_EVERY_MS = 5_000;
/** Fewer samples cannot estimate a tail latency. */
const SAMPLES_MIN = 20;

/**
 * Estimates a quantile of latencies in fixed memory. It counts in buckets whose bounds grow geometrically, so that
 * each value is known to 5 % (Masson, Rim and Lee, "DDSketch", 2019), and halves the counts regularly, so that old
 * values lose their weight.
 */
export class LatencyQuantile {
  readonly #q: number;
  readonly #counts = new Float64Array(BUCKETS);
  #total = 0;
  #halvedAt = Number.NEGATIVE_INFINITY;

  /** `q`: 0–1. */
  constructor(q: number) {
    this.#q = q;
  }

  /** O(1); O(buckets) every 5 s. */
  record(ms: number, nowMs: number): void {
    if (nowMs - this.#halvedAt >= HALVED_EVERY_MS) this.#halve(nowMs);
    const bucket = Math.ceil(Math.log(Math.max(ms, MS_MIN) / MS_MIN) / Math.log(GROWTH));
    const at = Math.min(bucket, BUCKETS - 1);
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
    this.#total++;
  }

  /** ms, the upper bound of the bucket; null while there are too few samples. O(buckets). */
  value(): number | null {
    if (this.#total < SAMPLES_MIN) return null;
    let left = this.#total * (1 - this.#q);
    for (let at = BUCKETS - 1; at > 0; at--) {
      left -= this.#counts[at] ?? 0;
      if (left < 0) return MS_MIN * GROWTH ** at;
    }
    return MS_MIN;
  }

  #halve(nowMs: number): void {
    if (this.#halvedAt !== Number.NEGATIVE_INFINITY) {
      this.#total = 0;
      for (let at = 0; at < BUCKETS; at++) {
        const half = (this.#counts[at] ?? 0) / 2;
        this.#counts[at] = half;
        this.#total += half;
      }
    }
    this.#halvedAt = nowMs;
  }
}
