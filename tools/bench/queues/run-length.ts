// Decides how long a run is. The nearer the load is to 1, the longer queues depend on their past. At high loads, a
// run with a fixed number of requests would mostly show how it began.
import { BATCHES, relaxationServices } from './confidence.ts';

export interface RunLength {
  /** The number of requests before measurement begins. */
  readonly warmUp: number;
  /**
   * The initial size of the batches from which the p99's confidence interval is computed. They grow until it is narrow
   * enough.
   */
  readonly batch: number;
  /** The maximum number of requests that count. */
  readonly most: number;
  /** How often the episode is repeated, if the workload is one (see `untilMs`). */
  readonly stories: number;
}

const REQUESTS_MAX = 3_000_000;
const BATCH_MIN = 20_000;
const EPISODES = 10;

/** @param requests the exact number, of which the first fifth does not count; null to run until p99 is known */
export function runLength(load: number, backends: number, requests: number | null): RunLength {
  if (requests !== null) {
    const batch = Math.round((0.8 * requests) / BATCHES);
    return { warmUp: requests - BATCHES * batch, batch, most: BATCHES * batch, stories: 1 };
  }
  const relaxation = load * backends * relaxationServices(load);
  return {
    warmUp: Math.round(Math.min(REQUESTS_MAX / 2, 3 * relaxation)),
    batch: Math.round(Math.min(REQUESTS_MAX / BATCHES, Math.max(BATCH_MIN, relaxation))),
    most: REQUESTS_MAX,
    stories: EPISODES,
  };
}
