// Records the figures of a simulated run: latency and its confidence interval, failed requests, the load of the busiest
// backend, and the share of traffic that degraded backends received.
import { BATCHES, halfWidth } from './confidence.ts';
import { SERVICE_MS } from './workloads.ts';

export type Quantile = 'p50' | 'p99' | 'p999';

export interface Measures {
  /** How many requests counted. */
  readonly requests: number;
  /** In mean service times, over the successful requests; NaN if there are none. */
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  /** The relative half-width of the p99's 95 % confidence interval. Null if there was only one episode. */
  readonly p99Within: number | null;
  /**
   * Null unless the run ended before its queues reached a steady state. Then the quantiles above describe only this
   * run, `p99Within` says nothing about their true values, and these are at least as given here.
   */
  readonly lowerBounds: Readonly<Record<Quantile, number>> | null;
  /**
   * False if the busiest backend received more than its capacity, beyond chance. Latency then grows with the length of
   * the run.
   */
  readonly isStable: boolean;
  /** From 0 to 1. */
  readonly failureRatio: number;
  /** The work of the busiest backend, divided by the time available for it. */
  readonly busiest: number;
  /** The traffic to degraded backends in the watched period, divided by their fair share. Null if there are none. */
  readonly troubledShare: number | null;
  /** Refusals per request. Absent if backends never refuse. */
  readonly refusals?: number;
}

export interface MeasurementOptions {
  readonly backends: number;
  /** The first `degraded` backends are the degraded ones. */
  readonly degraded: number;
  /** When their share begins to count. */
  readonly watchFromMs: number;
  readonly watchUntilMs: number;
  /** True for an episode with a beginning and an end, in which an overload ends by itself. */
  readonly isEpisode: boolean;
  /** True if busy backends shed load by refusing requests. */
  readonly mayRefuse: boolean;
}

/** In standard deviations: chance does not put the busiest of some hundred backends this far above its load. */
const SIGMAS = 4;

/** The q-quantile of sorted values, by nearest rank. */
const quantileOf = (sorted: Float64Array, q: number): number =>
  sorted[Math.ceil(q * sorted.length) - 1] ?? Number.NaN;

interface Estimate {
  /** In mean service times. */
  readonly value: number;
  readonly within: number | null;
}

/** By chance, even a short run can exceed the true value. The interval is taken on a log scale, to stay above 0. */
const lowerEnd = ({ value, within }: Estimate): number => value * Math.exp(-(within ?? 0));

export class MeasurementRecorder {
  readonly #options: MeasurementOptions;
  readonly #work: Float64Array;
  /** How many requests each backend worked on. */
  readonly #served: Int32Array;
  #latencies = new Float64Array(65_536);
  #good = 0;
  /** The ends of the batches in `#latencies`. */
  #ends: number[] = [];
  #failures = 0;
  #refusals = 0;
  #watched = 0;
  #toDegraded = 0;
  #ms = 0;
  #fromMs = Number.POSITIVE_INFINITY;

  constructor(options: MeasurementOptions) {
    this.#options = options;
    this.#work = new Float64Array(options.backends);
    this.#served = new Int32Array(options.backends);
  }

  get batches(): number {
    return this.#ends.length;
  }

  /** Requests before this do not count. */
  begin(nowMs: number): void {
    this.#fromMs = nowMs;
  }

  /**
   * Ends a batch, which began with the last one or with `begin`. Later requests count only if another batch ends
   * after them.
   */
  endBatch(nowMs: number): void {
    this.#ends.push(this.#good);
    this.#ms += nowMs - this.#fromMs;
    this.#fromMs = nowMs;
  }

  /** Joins each two batches into one, so that batches are twice as long. */
  mergeBatches(): void {
    this.#ends = this.#ends.filter((_, i) => i % 2 === 1);
  }

  /** Counts a request that no backend took. */
  failed(nowMs: number): void {
    if (nowMs >= this.#fromMs) this.#failures++;
  }

  /** Counts a refusal. The request may go on. */
  refused(nowMs: number): void {
    if (nowMs >= this.#fromMs) this.#refusals++;
  }

  sent(nowMs: number, backend: number, latencyMs: number, serviceMs: number, isFailure: boolean): void {
    if (nowMs < this.#fromMs) return;
    this.#work[backend] = (this.#work[backend] as number) + serviceMs;
    if (serviceMs > 0) this.#served[backend] = (this.#served[backend] as number) + 1;
    if (isFailure) this.#failures++;
    else this.#keep(latencyMs);
    const { degraded, watchFromMs, watchUntilMs } = this.#options;
    if (nowMs < watchFromMs || nowMs >= watchUntilMs) return;
    this.#watched++;
    if (backend < degraded) this.#toDegraded++;
  }

  /** The p99 so far and its `p99Within`; see `Measures`. O(n log n). */
  p99(): Estimate {
    return this.#estimator()(0.99);
  }

  #estimator(): (q: number) => Estimate {
    const sorted = (from: number, to: number) => this.#latencies.slice(from, to).sort();
    const all = sorted(0, this.#good);
    const batches = this.#ends.map((end, i) => sorted(this.#ends[i - 1] ?? 0, end));
    return (q) => {
      const whole = quantileOf(all, q);
      const parts = batches.map((batch) => quantileOf(batch, q));
      return { value: whole / SERVICE_MS, within: parts.length < BATCHES ? null : halfWidth(whole, parts) };
    };
  }

  /** See `Measures`. O(backends). */
  isStable(): boolean {
    if (this.#options.isEpisode) return true;
    const busiest = this.#busiest();
    // The work is a sum of exponential service times, with a random number of arrivals.
    const deviation = Math.sqrt(2 / (this.#served[this.#work.indexOf(busiest)] as number));
    return (busiest / this.#ms) * (1 - SIGMAS * deviation) < 1;
  }

  /** @param isSteady false if the run was too short for its queues. O(n log n). */
  result(isSteady: boolean): Measures {
    const { backends, degraded, mayRefuse } = this.#options;
    const estimate = this.#estimator();
    const [p50, p99, p999] = [estimate(0.5), estimate(0.99), estimate(0.999)];
    const requests = this.#good + this.#failures;
    return {
      requests,
      p50: p50.value,
      p99: p99.value,
      p999: p999.value,
      p99Within: p99.within,
      lowerBounds: isSteady ? null : { p50: lowerEnd(p50), p99: lowerEnd(p99), p999: lowerEnd(p999) },
      isStable: this.isStable(),
      failureRatio: this.#failures / Math.max(1, requests),
      busiest: this.#busiest() / this.#ms,
      troubledShare: degraded === 0 ? null : (this.#toDegraded / this.#watched) * (backends / degraded),
      ...(mayRefuse ? { refusals: this.#refusals / Math.max(1, requests) } : {}),
    };
  }

  /** In milliseconds of work. */
  #busiest(): number {
    return this.#work.reduce((most, ms) => Math.max(most, ms), 0);
  }

  #keep(latencyMs: number): void {
    if (this.#good === this.#latencies.length) {
      const longer = new Float64Array(2 * this.#good);
      longer.set(this.#latencies);
      this.#latencies = longer;
    }
    this.#latencies[this.#good++] = latencyMs;
  }
}
