// The refusals that one request has met, and where it goes next: to another backend at once, to the fallback pool, or
// after a pause to the same pool again (core/load-balancing/attempts/after-refusal.ts).
import { afterRefusal } from '../../../core/load-balancing/attempts/after-refusal.ts';
import type { NextStep } from '../../../core/load-balancing/attempts/attempt-journal.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import { type FallBack, fallbackAfter } from '../pools/choose-pool.ts';
import type { Visit } from '../request/visit.ts';
import { type Place, takeOther } from './place.ts';

export interface Onwards {
  readonly next: NextStep;
  /** The place taken at another backend, or the pool to go to. Both null: choose again in the same pool. */
  readonly place: Place | null;
  readonly fallBack: FallBack | null;
}

export class Refusals {
  /** All refusals of the request. They do not count as attempts. */
  count = 0;
  #refused = { others: 0, pauses: 0 };
  /** How many backends had been tried when the request was last free to choose among all. */
  #triedBefore = 0;

  /** Call when the last of the backends `tried` in this pool has refused. */
  after(
    visit: Visit,
    pool: RuntimePool,
    { state }: RuntimeBackend,
    tried: readonly number[],
    deadlineAt: number,
    nowMs: number,
  ): Onwards {
    const { edge } = visit;
    const { refusals, backends } = pool.config;
    this.count++;
    const step = afterRefusal(
      refusals,
      this.#refused,
      () => takeOther(visit, pool, tried.slice(this.#triedBefore), nowMs),
      state.meter.latencyMs(nowMs),
      deadlineAt - nowMs,
      edge.random,
    );
    const again = (waitMs: number) => ({ type: 'retry', because: 'refused', waitMs }) as const;
    if (step.type === 'other') return { next: again(0), place: step.other, fallBack: null };
    // No backend of this pool has room, so it counts as if all had been tried.
    const all = backends.map((_, index) => index);
    const fallBack = nowMs < deadlineAt ? fallbackAfter(edge, visit, pool, all, nowMs) : null;
    if (fallBack !== null) {
      this.#refused = { others: 0, pauses: 0 };
      this.#triedBefore = 0;
      return { next: again(0), place: null, fallBack };
    }
    if (step.type === 'last') return { next: step, place: null, fallBack: null };
    this.#triedBefore = tried.length;
    return { next: again(step.waitMs), place: null, fallBack: null };
  }
}
