// How far the quantiles of a simulated run can be trusted. A run begins with empty queues, and queues depend on their
// past for long. If it is too short, its latencies are too low and its batches agree with one another all the same.

/** A run has this many batches. The variation between them gives the confidence intervals. */
export const BATCHES = 10;
/** Student's t for BATCHES − 1 degrees of freedom, two-sided, 99 %. See `halfWidth`. */
const T = 3.25;
/** The p99 is made of rare long queues. Fewer backends need a longer time to show as many of them. */
const BACKENDS_MIN = 100;
/** A smaller batch has too few requests above its p99. */
const BATCH_MIN = 500;
/** A factor between two relaxation times that chance does not explain. */
const CLEARLY = 3;

/**
 * The relative half-width of a quantile's 95 % confidence interval, by sectioning: the deviations of the batches are
 * taken from the quantile of the whole run. They are skewed and not quite independent, so that the t for 95 % covers
 * the true value of M/M/1 too seldom.
 */
export function halfWidth(whole: number, ofBatches: readonly number[]): number {
  const squares = ofBatches.reduce((sum, part) => sum + (part - whole) ** 2, 0);
  return (T * Math.sqrt(squares / (ofBatches.length - 1) / ofBatches.length)) / whole;
}

/** The relaxation time of M/M/1, (1 − √ρ)⁻² services. */
export const relaxationServices = (load: number): number => 1 / (1 - Math.sqrt(load)) ** 2;

export interface RunShape {
  readonly load: number;
  readonly backends: number;
  /** In requests. */
  readonly warmUp: number;
  readonly batch: number;
}

/**
 * The memory of the queues, in services. The load tells it for random choice. Where the p99 is clearly another, the
 * M/M/1 queue with that p99 tells it; if queues are still growing, that is about as long as the run. A small difference
 * is ignored, or the runs that came out low by chance would be the ones to pass.
 */
function memoryServices(load: number, p99: number): number {
  const expected = relaxationServices(load);
  const seen = relaxationServices(Math.max(0, 1 - Math.log(100) / p99));
  return seen > CLEARLY * expected ? seen : Math.min(expected, CLEARLY * seen);
}

/**
 * Whether the warm-up and each batch outlast the memory of the queues.
 * @param p99 in mean service times
 */
export function reachesSteadyState({ load, backends, warmUp, batch }: RunShape, p99: number): boolean {
  const services = Math.max(
    memoryServices(load, p99),
    // Even under the best strategy, only the spare capacity works off a backlog.
    1 / (1 - load),
    relaxationServices(load) / backends,
  );
  const requests = (count: number) => Math.floor(load * count * services);
  return (
    warmUp >= requests(backends) && batch >= Math.max(BATCH_MIN, requests(Math.max(backends, BACKENDS_MIN)))
  );
}
