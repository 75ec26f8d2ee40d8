// Runs one trace through one cache, which fetches and stores what it does not have. It uses the product's own table
// and policies.

import { SizedCache } from '../../../../core/cache/eviction/sized-cache.ts';
import type { PolicyMaker } from './policies.ts';
import type { Trace } from './trace.ts';

export interface Misses {
  /** The share of requests that were not served from the cache, from 0 to 1. */
  readonly objectMissRatio: number;
  /** The same share by bytes: each request counts as much as its size. */
  readonly byteMissRatio: number;
}

/** Plays the trace. `serve` gets each request in turn, with its index in the trace, and tells how it ended. */
export function missesOf(
  { keys, requests, sizes }: Trace,
  serve: (key: string, size: number, at: number) => 'hit' | 'miss',
): Misses {
  const missed = sizes.filter(
    (size, at) => serve(keys[requests[at] as number] as string, size, at) === 'miss',
  );
  const sum = (some: typeof sizes) => some.reduce((total, size) => total + size, 0);
  return { objectMissRatio: missed.length / sizes.length, byteMissRatio: sum(missed) / sum(sizes) };
}

export function simulate(make: PolicyMaker, trace: Trace, bytesMax: number): Misses {
  const cache = new SizedCache<true>(bytesMax, make(bytesMax));
  return missesOf(trace, (key, size) => {
    if (cache.get(key) !== undefined) return 'hit';
    cache.set(key, true, size);
    return 'miss';
  });
}
