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

export interface MissCounter {
  /** Called with the index of each request that missed. */
  miss(index: number): void;
  misses(): Misses;
}

export function missCounter({ sizes }: Trace): MissCounter {
  let objects = 0;
  let bytes = 0;
  return {
    miss(index) {
      objects += 1;
      bytes += sizes[index] as number;
    },
    misses: () => ({
      objectMissRatio: objects / sizes.length,
      byteMissRatio: bytes / sizes.reduce((sum, size) => sum + size, 0),
    }),
  };
}

export function simulate(make: PolicyMaker, trace: Trace, bytesMax: number): Misses {
  const { keys, requests, sizes } = trace;
  const cache = new SizedCache<true>(bytesMax, make(bytesMax));
  const counter = missCounter(trace);
  for (const [i, index] of requests.entries()) {
    const key = keys[index] as string;
    if (cache.get(key) !== undefined) continue;
    counter.miss(i);
    cache.set(key, true, sizes[i] as number);
  }
  return counter.misses();
}
