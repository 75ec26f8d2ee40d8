// Draws the requests of one run: when each arrives, at which isolate, with which key and how much work. All strategies
// get the same trace, and so does the live run, which removes most of the chance from their differences.
import { type Random, seededRandom } from '../../../core/random.ts';
import { inServiceOf, type LoggedTraffic, type Model } from './model.ts';

export interface RunLength {
  /** The requests that fill the queues, and do not count. */
  readonly warmUp: number;
  readonly requests: number;
}

export interface Trace {
  readonly warmUp: number;
  /** Increasing, from 0. */
  readonly atMs: Float64Array;
  readonly isolates: Uint16Array;
  /** Exponentially distributed with mean 1. */
  readonly work: Float64Array;
  readonly keys: readonly string[];
  /** Empty in a pool without sticky sessions. */
  readonly clients: readonly string[];
}

export const KEYS = 100_000;
/** Breslau and others, "Web Caching and Zipf-like Distributions" (1999), measured 0.64 to 0.83. */
export const ZIPF = 0.8;
export const SESSION_REQUESTS = 10;

/** Some URLs are far more popular than others. Clients are assumed to be alike. */
export const isKeyedByUrl = ([source = '']: readonly string[]): boolean => /^(path|url|query:)/.test(source);

const exponential = (random: Random): number => -Math.log(1 - random.next());

export function drawTrace(model: Model, { warmUp, requests }: RunLength, seed: number): Trace {
  const { log, pool, rate } = model;
  const random = seededRandom(seed);
  const length = warmUp + requests;
  const each = <T>(draw: (i: number) => T): T[] => Array.from({ length }, (_, i) => draw(i));
  // A log is repeated as often as needed, from a random line.
  const from = log ? Math.floor(random.next() * log.keys.length) : 0;
  const repeated = (values: readonly string[]) => each((i) => values[(from + i) % values.length] as string);
  let nowMs = 0;
  const poisson = () => {
    nowMs += (exponential(random) * 1_000) / rate;
    return nowMs;
  };
  const key = isKeyedByUrl(pool.strategy.key)
    ? () => `/${Math.floor((1 + random.next() * (KEYS ** (1 - ZIPF) - 1)) ** (1 / (1 - ZIPF)))}`
    : () => `${Math.floor(random.next() * KEYS)}`;
  const clients = () =>
    log?.clients.some(Boolean) ? repeated(log.clients) : each(sessions(inServiceOf(model), random));
  return {
    warmUp,
    atMs: log?.times ? loggedTimes(log.times, from, length, rate, random) : Float64Array.from(each(poisson)),
    isolates: Uint16Array.from(each(() => Math.floor(random.next() * model.isolates))),
    work: Float64Array.from(each(() => exponential(random))),
    keys: log ? repeated(log.keys) : each(key),
    clients: pool.affinity.type === 'cookie' ? clients() : [],
  };
}

/** Spreads the requests of one logged second over that second, and stretches the log's time to the given rate. */
function loggedTimes(
  { offsetsMs, resolutionMs, spanMs }: NonNullable<LoggedTraffic['times']>,
  from: number,
  length: number,
  rate: number,
  random: Random,
): Float64Array {
  const lines = offsetsMs.length;
  const stretch = (1_000 * lines) / spanMs / rate;
  const times = Float64Array.from({ length }, (_, i) => {
    const lap = Math.floor((from + i) / lines);
    return lap * spanMs + (offsetsMs[(from + i) % lines] as number) + random.next() * resolutionMs;
  }).sort();
  const first = times[0] ?? 0;
  return times.map((ms) => (ms - first) * stretch);
}

/** Returns a function that draws the client of the next request. Most sessions have no request in flight. */
function sessions(inService: number, random: Random): () => string {
  const open = Array.from({ length: Math.max(50, Math.ceil(4 * inService)) }, (_, i) => i);
  let next = open.length;
  return () => {
    const slot = Math.floor(random.next() * open.length);
    if (random.next() * SESSION_REQUESTS < 1) open[slot] = next++;
    return `${open[slot]}`;
  };
}
