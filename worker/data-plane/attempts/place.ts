// A place for one more request in flight at a backend. It is chosen and taken in one step, since the next request
// would choose it, too.
import { avoidedInTurn } from '../../../core/load-balancing/attempts/retry-decision.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { type Choice, chooseBackend } from '../pools/choose-backend.ts';
import { type Entered, enterBackend } from '../pools/enter-backend.ts';
import type { Visit } from '../request/visit.ts';

export type Place = Extract<Choice, { type: 'backend' }> &
  Entered & {
    /** Epoch ms. */
    readonly takenAt: number;
  };

export type Taken = Place | Exclude<Choice, { type: 'backend' }>;

/** `avoided`: indexes of backends that must not be chosen. */
export function takePlace(visit: Visit, pool: RuntimePool, avoided: readonly number[], nowMs: number): Taken {
  const choice = chooseBackend(visit, pool, avoided, nowMs, visit.tally.record);
  return choice.type === 'backend'
    ? { ...choice, takenAt: nowMs, ...enterBackend(choice.backend, visit.request, nowMs) }
    : choice;
}

/** A place for a retry; null if no backend may be tried. */
export function takePlaceAgain(
  visit: Visit,
  pool: RuntimePool,
  tried: readonly number[],
  nowMs: number,
): Place | null {
  for (const avoided of avoidedInTurn(tried)) {
    const choice = takePlace(visit, pool, avoided, nowMs);
    if (choice.type === 'backend') return choice;
    if (choice.reason !== 'all-tried') break;
  }
  return null;
}

/** A place at another backend for a request that was refused; null if none is well and has room for this edge. */
export function takeOther(
  visit: Visit,
  pool: RuntimePool,
  tried: readonly number[],
  nowMs: number,
): Place | null {
  const choice = chooseBackend(visit, pool, tried, nowMs, visit.tally.record, true);
  if (choice.type !== 'backend' || choice.panic !== null) return null;
  return { ...choice, takenAt: nowMs, ...enterBackend(choice.backend, visit.request, nowMs) };
}

/** A place at another backend than those tried, for a hedge. `isAllowed` is asked only if there is one. */
export function takeAlternative(
  visit: Visit,
  pool: RuntimePool,
  tried: number[],
  nowMs: number,
  isAllowed: () => boolean,
): Place | null {
  const { record } = visit.tally;
  const choice = chooseBackend(visit, pool, tried, nowMs, record);
  // No hedges in a panic: they would add load where too few backends are healthy.
  const isThere = choice.type === 'backend' && choice.panic === null;
  if (!isThere || !isAllowed()) {
    record?.hedgeHeldBack(isThere ? 'budget' : 'no-backend');
    return null;
  }
  tried.push(choice.index);
  return { ...choice, takenAt: nowMs, ...enterBackend(choice.backend, visit.request, nowMs) };
}
