// Picks a backend in one tier (a group of backends of equal priority): the first in the strategy's order that is
// usable. A backend in slow start, whose "warmth" is below 1, is passed over in one of two ways. If the order is fixed,
// by the key or by the list, the next alternative takes the request, which is the one that had it before. Otherwise the
// pick counts as made and the strategy is called again, so that each backend's share is exactly that of the strategy
// times its warmth. (Continuing in the same order would give its turns to its neighbours, and its credit would grow.)
import { deferralsIn } from './deferrals.ts';
import type { SelectionLayers, Tier } from './selection-layers.ts';
import { checkCandidate, type Deferral, type SelectionInput } from './skip-reasons.ts';

/**
 * After this many picks of cold backends, the request stays with the last one. This happens only if nearly all of the
 * weight is cold.
 */
const PICKS_MAX = 32;
const NONE = -1;
const PICK_AGAIN = -2;

/** Returns a backend index, or −1 if no backend of the tier is usable. */
export function pickInTier(input: SelectionInput, layers: SelectionLayers, tier: Tier): number {
  const deferralOf = deferralsIn(input, layers, tier);
  for (let picks = 1; ; picks++) {
    const backend = pickOnce(input, tier, deferralOf, picks === PICKS_MAX);
    if (backend !== PICK_AGAIN) return backend;
  }
}

function pickOnce(
  input: SelectionInput,
  { balancer }: Tier,
  deferralOf: (backend: number) => Deferral | null,
  isLast: boolean,
): number {
  const { key, pool } = input;
  const isSettled = balancer.usesKey === true || balancer.isSettled === true;
  let cold = NONE;
  let full = NONE;
  for (const backend of balancer.order(key, pool)) {
    if (checkCandidate(input, backend) !== null) continue;
    const deferral = deferralOf(backend);
    if (deferral === null) return backend;
    input.record?.recordCandidate(backend, deferral);
    if (deferral === 'over-bound') {
      if (full === NONE) full = backend;
    } else if (isSettled) {
      if (cold === NONE) cold = backend;
    } else return isLast ? backend : PICK_AGAIN;
  }
  // No backend is free, so a deferral is ignored: rather one that is warming up than one over its bound.
  const yielding = cold === NONE ? full : cold;
  if (yielding === NONE) return NONE;
  // Stopping the iteration at the backend records the pick in the strategy.
  for (const backend of balancer.order(key, pool)) if (backend === yielding) break;
  return yielding;
}
