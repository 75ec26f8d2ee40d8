// The arrival times of an open-loop load, which do not depend on the responses.
import { seededRandom } from '../../../core/random.ts';

/** `even` means equal intervals. Otherwise arrivals are a seeded Poisson process, as from independent users. */
export interface Arrivals {
  readonly perSecond: number;
  readonly seed: number | 'even';
}

/** Endless, increasing, in milliseconds from the start. Equal arguments give equal times. */
export function* dueTimes({ perSecond, seed }: Arrivals): Generator<number, never> {
  const gapMs = 1_000 / perSecond;
  const random = seed === 'even' ? null : seededRandom(seed);
  // Computed from the request's number where possible, because rounding errors of a sum would add up.
  for (let n = 1, at = 0; ; n++) {
    at = random === null ? n * gapMs : at - gapMs * Math.log(1 - random.next());
    yield at;
  }
}
