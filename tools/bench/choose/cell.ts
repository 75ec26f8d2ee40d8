// Combines the replications of one strategy in one scenario into the figures of the table.
import { mean, sum } from '../support/statistics.ts';
import { type Model, type Scenario, serversIn } from './model.ts';
import type { Run } from './simulate-pool.ts';

export interface Cell {
  /** The id of the backend that is slow or dead. */
  readonly troubled: string | null;
  /** The largest fraction of the served requests that one backend got. */
  readonly busiestShare: number;
  /** The highest ratio of a backend's work to its capacity. */
  readonly utilization: number;
  /** A backend gets more than it can serve, beyond chance. Latency then depends on the length of the run. */
  readonly isOverloaded: boolean;
  /** A backend is so near its capacity that a run may end before its queue has its usual length. */
  readonly isLowerBound: boolean;
  /** Geometric means over the replications, of the answered requests. Null if there are none, or in an overload. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /** The p99's 95 % confidence interval. */
  readonly p99IntervalMs: readonly [low: number, high: number] | null;
  readonly failureRatio: number;
  readonly replications: readonly Pick<Run, 'p99Ms' | 'failureRatio'>[];
}

/** From this fraction of failed requests on, the latency of the others would mislead. */
export const FAILING = 0.01;
/** By chance, the busiest of some hundred backends is this many standard deviations above its long-term load. */
const SIGMAS = 3;
const NEAR_CAPACITY = 0.9;
/** Student's t, two-sided, 95 %, from one degree of freedom on. More than there are here are treated as the last. */
const T = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262];

/** Of a sample; 0 with fewer than two values. */
export function standardDeviation(samples: readonly number[]): number {
  const center = mean(samples);
  return Math.sqrt(sum(samples.map((sample) => (sample - center) ** 2)) / Math.max(1, samples.length - 1));
}

/** The mean of independent samples, and the half-width of its 95 % confidence interval. */
export function estimate(samples: readonly number[]): { readonly mean: number; readonly within: number } {
  const { length } = samples;
  const center = mean(samples);
  if (length < 2) return { mean: center, within: Number.POSITIVE_INFINITY };
  const t = T[Math.min(length - 2, T.length - 1)] as number;
  return { mean: center, within: (t * standardDeviation(samples)) / Math.sqrt(length) };
}

export function cellOf(model: Model, scenario: Scenario, runs: readonly Run[]): Cell {
  // Summed before the maximum is taken, or the busiest backend of each run would be the unluckiest.
  const served = model.servers.map((_, index) => sum(runs.map((run) => run.served[index] ?? 0)));
  const spanMs = sum(runs.map((run) => run.spanMs));
  const loads = serversIn(model, scenario).map((server, index) =>
    server === null ? 0 : ((served[index] ?? 0) * server.meanMs) / server.concurrency / spanMs,
  );
  const isOverloaded = loads.some((load, index) => load * (1 - SIGMAS / Math.sqrt(served[index] || 1)) > 1);
  const utilization = Math.max(...loads);
  const logarithmic = (figure: 'p50Ms' | 'p99Ms') =>
    isOverloaded || runs.some((run) => run[figure] === null)
      ? null
      : estimate(runs.map((run) => Math.log(run[figure] as number)));
  const [p50, p99] = [logarithmic('p50Ms'), logarithmic('p99Ms')];
  return {
    troubled: scenario === 'steady' ? null : (model.pool.backends[model.troubled]?.id ?? null),
    busiestShare: Math.max(...served) / Math.max(1, sum(served)),
    utilization,
    isOverloaded,
    isLowerBound: utilization > NEAR_CAPACITY,
    p50Ms: p50 && Math.exp(p50.mean),
    p99Ms: p99 && Math.exp(p99.mean),
    p99IntervalMs: p99 && [Math.exp(p99.mean - p99.within), Math.exp(p99.mean + p99.within)],
    failureRatio: mean(runs.map((run) => run.failureRatio)),
    replications: runs.map(({ p99Ms, failureRatio }) => ({ p99Ms, failureRatio })),
  };
}
