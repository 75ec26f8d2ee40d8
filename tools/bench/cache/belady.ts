// Belady's policy (1966): it evicts the object whose next use is furthest away, so it has to know the future.
// If all objects have the same size, no policy that stores every object it fetches can miss less. If the sizes
// differ, it is not a bound: the best choice is then NP-hard, and evicting one large object that is needed soon may
// keep many small ones. It is then shown for comparison only.

import { type Misses, missesOf } from '../harness/eviction/simulate.ts';
import type { Trace } from '../harness/eviction/trace.ts';
import { PriorityHeap } from '../support/priority-heap.ts';

export function simulateBelady(trace: Trace, bytesMax: number): Misses {
  const { requests, keys } = trace;
  const nextUse = nextUses(requests, keys.length);
  /** The priority is the negated time of the next use, so the object needed last comes first. */
  const heap = new PriorityHeap();
  const held = new Float64Array(keys.length);
  let bytes = 0;
  return missesOf(trace, (_, size, i) => {
    const key = requests[i] as number;
    const isHeld = held[key] !== 0;
    if (!isHeld) {
      if (size > bytesMax) return 'miss';
      while (bytes + size > bytesMax) {
        const victim = heap.shift()?.item as number;
        bytes -= held[victim] as number;
        held[victim] = 0;
      }
      held[key] = size;
      bytes += size;
    }
    heap.set(key, -(nextUse[i] as number));
    return isHeld ? 'hit' : 'miss';
  });
}

/** For each request, the index of the next request for the same key, or infinity. */
function nextUses(requests: Uint32Array, keys: number): Float64Array {
  const next = new Float64Array(requests.length);
  const seen = new Float64Array(keys).fill(Number.POSITIVE_INFINITY);
  for (let i = requests.length - 1; i >= 0; i--) {
    const key = requests[i] as number;
    next[i] = seen[key] as number;
    seen[key] = i;
  }
  return next;
}
