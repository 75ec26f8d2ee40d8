// Decides whether backend selection passes over (defers) a healthy backend: it has reached its load bound, or is in
// slow start and takes only part of its share (its warmth, up to 1). A deferral is ignored if no other backend of the
// same priority tier is free.
import { keyChanceAt } from '../strategies/key-chance.ts';
import { overBound } from './bounded-load.ts';
import type { SelectionLayers, Tier } from './selection-layers.ts';
import { type Deferral, type SelectionInput, skipReasonOf } from './skip-reasons.ts';

/** Makes this chance independent of those that decide where a key goes. */
const WARM_UP_SEED = 0x3a2b;

/**
 * Returns a function that decides whether an otherwise usable backend of the tier is deferred. A backend with warmth r
 * takes the fraction r / (greatest warmth in the tier) of the requests that come to it; if all are equally cold, none
 * is deferred. A key that a backend takes at warmth r it also takes at any greater r. O(1); O(backends in the tier)
 * once if a backend is over its bound or warming up.
 */
export function deferralsIn(
  input: SelectionInput,
  layers: SelectionLayers,
  { backendIndexes }: Tier,
): (backend: number) => Deferral | null {
  const { boundedLoad, warmthOf, hashSeed, random } = layers;
  const isOver = boundedLoad > 0 ? overBound(input, backendIndexes, boundedLoad) : null;
  let warmest = 0;
  const isTooCold = (backend: number): boolean => {
    const warmth = warmthOf?.(backend) ?? 1;
    if (warmth >= 1) return false;
    if (warmest === 0) {
      for (const index of backendIndexes) {
        if (skipReasonOf(input, index) === null) warmest = Math.max(warmest, warmthOf?.(index) ?? 1);
      }
    }
    if (warmth >= warmest) return false;
    const id = input.backends[backend]?.id ?? '';
    return keyChanceAt(input.key, id, WARM_UP_SEED ^ hashSeed, random) * warmest >= warmth;
  };
  return (backend) => {
    if (isOver?.(backend)) return 'over-bound';
    return isTooCold(backend) ? 'warming-up' : null;
  };
}
