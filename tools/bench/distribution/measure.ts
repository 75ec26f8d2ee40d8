// Measures one contender with one set of backends: shares and fair shares, keys that move, time and memory.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { WeightedBackend } from '../load/workload.ts';
import type { Built, Contender } from './contender.ts';

export interface Spread {
  /** The largest and smallest ratio of a backend's share to its fair share. */
  readonly max: number;
  readonly min: number;
  /** The standard deviation of these ratios. */
  readonly deviation: number;
}

export interface Traffic {
  readonly keys: readonly string[];
  /** The popularity of each key, with the sum 1. */
  readonly even: Float64Array;
  readonly skewed: Float64Array;
}

/** The backend of each key, or of each request if keys are not pinned. */
export function ownersOf(built: Built, keys: readonly string[]): Uint32Array {
  const owners = new Uint32Array(keys.length);
  for (let i = 0; i < keys.length; i++) owners[i] = built.locate(keys[i] ?? '');
  return owners;
}

/** Each backend's share of the traffic. `popularity` is by key, with the sum 1. */
export function loadOf(owners: Uint32Array, backendCount: number, popularity: Float64Array): number[] {
  const load = new Array<number>(backendCount).fill(0);
  for (const [i, backend] of owners.entries()) load[backend] = (load[backend] ?? 0) + (popularity[i] ?? 0);
  return load;
}

export function spreadOf(
  contender: Pick<Contender, 'weighted'>,
  backends: readonly WeightedBackend[],
  shares: readonly number[],
): Spread {
  const total = backends.reduce((sum, { weight }) => sum + (contender.weighted ? weight : 1), 0);
  const ratios = backends.map(
    ({ weight }, i) => ((shares[i] ?? 0) * total) / (contender.weighted ? weight : 1),
  );
  const mean = ratios.reduce((sum, ratio) => sum + ratio, 0) / ratios.length;
  const variance = ratios.reduce((sum, ratio) => sum + (ratio - mean) ** 2, 0) / ratios.length;
  return { max: Math.max(...ratios), min: Math.min(...ratios), deviation: Math.sqrt(variance) };
}

/** The largest deviation of a share from its share by weight, as a fraction of that. */
export function furthestOff(backends: readonly WeightedBackend[], shares: readonly number[]): number {
  const { max, min } = spreadOf({ weighted: true }, backends, shares);
  return Math.max(max - 1, 1 - min);
}

export interface Movement {
  /** The fraction of keys that move after the change, from 0 to 1. */
  readonly moved: number;
  /** The smallest possible fraction: the share by weight of the backend that joins or leaves. */
  readonly ideal: number;
  /** The fraction of keys that moved between two backends although neither of them joined or left. */
  readonly needless: number;
}

/**
 * The keys that move when the last of `backends` leaves, from the owners of the same keys with and without it. The same
 * keys move when it joins.
 */
export function movementOf(
  backends: readonly WeightedBackend[],
  ownersWith: Uint32Array,
  ownersWithout: Uint32Array,
): Movement {
  const last = backends.length - 1;
  const count = Math.min(ownersWith.length, ownersWithout.length);
  let moved = 0;
  let needless = 0;
  for (let i = 0; i < count; i++) {
    if (ownersWith[i] === ownersWithout[i]) continue;
    moved++;
    if (ownersWith[i] !== last) needless++;
  }
  const total = backends.reduce((sum, { weight }) => sum + weight, 0);
  return {
    moved: moved / count,
    ideal: (backends[last]?.weight ?? 0) / total,
    needless: needless / count,
  };
}

/**
 * The shortest of several timings of each function in milliseconds: its cost without disturbance. The functions take
 * turns, so that a slow moment of the machine affects all of them and their ratios stay correct.
 */
export function bestsMs(works: readonly (() => unknown)[], budgetMs: number, roundsMin = 3): number[] {
  const bests = works.map(() => Number.POSITIVE_INFINITY);
  const end = performance.now() + budgetMs;
  for (let round = 0; round < roundsMin || performance.now() < end; round++) {
    for (const [i, work] of works.entries()) {
      const start = performance.now();
      sink = work();
      bests[i] = Math.min(bests[i] ?? 0, performance.now() - start);
    }
  }
  return bests;
}

export function bestMs(work: () => unknown, budgetMs: number, roundsMin = 3): number {
  return bestsMs([work], budgetMs, roundsMin)[0] ?? 0;
}

/** Stores results so that V8 cannot skip the work. */
export let sink: unknown = null;

/** The time of one pick in nanoseconds, as the average over all keys. */
export function pickNs(built: Built, keys: readonly string[], budgetMs: number): number {
  const round = () => {
    let last: unknown;
    for (const key of keys) last = built.pick(key);
    return last;
  };
  return (bestMs(round, budgetMs, 2) * 1e6) / keys.length;
}

setFlagsFromString('--expose-gc');
// Otherwise the buffers of an earlier table are freed during the measurement, and cancel out the new one.
setFlagsFromString('--no-concurrent-array-buffer-sweeping');
const collectGarbage = runInNewContext('gc') as () => void;

function usedBytes(quick: boolean): number {
  collectGarbage();
  // One collection is not enough: it leaves some objects that it has only just found unreachable.
  if (!quick) collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/**
 * Returns the result of `make`, the time it took, and the memory that the result uses, exact to a few KB (less exact
 * if `quick`).
 */
export function weigh<T>(
  make: () => T,
  quick = false,
): { readonly made: T; readonly ms: number; readonly bytes: number } {
  sink = null;
  const before = usedBytes(quick);
  const start = performance.now();
  const made = make();
  const ms = performance.now() - start;
  sink = made;
  return { made, ms, bytes: Math.max(0, usedBytes(quick) - before) };
}
