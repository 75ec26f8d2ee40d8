// Service times follow a Weibull distribution. Two figures determine it, such as a measured p50 and p99, and it
// includes both the constant time and the exponential distribution of queueing theory.

export interface ServiceTime {
  readonly meanMs: number;
  /** The reciprocal of the shape: 0 is constant, 1 exponential, and more has a heavier tail. */
  readonly spread: number;
}

/** What a log or a deployment shows of a pool's backends. */
export interface ObservedTimes {
  /** Of all backends together. */
  readonly service: ServiceTime;
  /** By id, for the backends with enough requests for a time of their own. */
  readonly services: ReadonlyMap<string, ServiceTime>;
  /** What was observed, for the report. */
  readonly basis: string;
}

/** With fewer requests, backends would seem to differ by chance. */
export const OWN_REQUESTS_MIN = 100;
/** Most logs, and clocks in workerd, have whole milliseconds. */
export const LATENCY_MS_MIN = 0.5;

/** With heavier tails, the mean depends on requests that are too rare for a run to see. */
const SPREAD_MAX = 2.5;

/** Γ(1 + x) for x ≥ 0, by Stirling's series at 8 + x. */
function factorial(x: number): number {
  const z = x + 8;
  let value = Math.sqrt(2 * Math.PI * z) * (z / Math.E) ** z * Math.exp(1 / (12 * z) - 1 / (360 * z ** 3));
  for (let i = 1; i <= 8; i++) value /= x + i;
  return value;
}

/** Returns a function from a request's work, which is exponentially distributed with mean 1, to milliseconds. */
export function durationOfWork({ meanMs, spread }: ServiceTime): (work: number) => number {
  if (spread === 1) return (work) => meanMs * work;
  const scale = meanMs / factorial(spread);
  return (work) => scale * work ** spread;
}

export const quantileMs = (time: ServiceTime, q: number): number => durationOfWork(time)(-Math.log(1 - q));

export const P99_TO_MEAN_MAX = Math.floor(quantileMs({ meanMs: 1, spread: SPREAD_MAX }, 0.99));

export function ofMeanAndP99(meanMs: number, p99Ms: number): ServiceTime {
  let [low, high] = [0, SPREAD_MAX];
  while (high - low > 1e-6) {
    const spread = (low + high) / 2;
    if (quantileMs({ meanMs, spread }, 0.99) < p99Ms) low = spread;
    else high = spread;
  }
  return { meanMs, spread: low };
}

/** If the tail is too heavy for both figures, the p99 is kept. */
export function ofP50AndP99(p50Ms: number, p99Ms: number): ServiceTime {
  const exact = Math.log(p99Ms / p50Ms) / Math.log(Math.log(100) / Math.LN2);
  const spread = Math.min(SPREAD_MAX, Math.max(0, exact));
  return { meanMs: p99Ms / quantileMs({ meanMs: 1, spread }, 0.99), spread };
}
