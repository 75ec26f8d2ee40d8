// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam 2016): of m requests in flight, including
// the new one, no backend may have more than ⌈c·m/n⌉. The overflow of a hot key goes to its next alternatives. Since
// c > 1, one backend is always below its bound. With weights, each backend's share of m is that of its weight.
import type { SelectionInput } from './skip-reasons.ts';

/** A tolerance for rounding errors in products that should be whole numbers. */
const ROUNDING = 1e-9;

/** Most requests in flight at a backend: `part` (0–1) of all of them times `boundedLoad`, rounded up. At least 1. */
export function loadBound(boundedLoad: number, inFlight: number, part: number): number {
  return Math.max(1, Math.ceil(boundedLoad * inFlight * part - ROUNDING));
}

/**
 * Returns a function that checks whether one more request would take a backend over its bound. Backends that get no
 * traffic because of their state or health do not count, and neither do the requests still in flight there. O(1) for a
 * backend with nothing in flight, otherwise O(backends) once.
 */
export function overBound(
  input: SelectionInput,
  backendIndexes: readonly number[],
  boundedLoad: number,
): (backend: number) => boolean {
  const { backends, pool } = input;
  const weightOf = (index: number): number =>
    input.availabilityOf(index).isUsable ? (backends[index]?.weight ?? 0) : 0;
  let totalWeight = -1;
  let inFlight = 1;
  return (backend) => {
    const own = pool.inFlight(backend);
    if (own === 0) return false;
    if (totalWeight < 0) {
      totalWeight = 0;
      for (const index of backendIndexes) {
        const weight = weightOf(index);
        if (weight === 0) continue;
        totalWeight += weight;
        inFlight += pool.inFlight(index);
      }
    }
    return own + 1 > loadBound(boundedLoad, inFlight, weightOf(backend) / totalWeight);
  };
}
