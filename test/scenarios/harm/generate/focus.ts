// Some harm needs several conditions at once, which independent draws rarely bring together. So some seeds draw from
// narrower ranges.
import type { ISOLATE_LAYOUTS } from './isolates.ts';
import type { Shape } from './shape.ts';

export interface Focus {
  readonly starts?: readonly string[];
  readonly backends?: readonly number[];
  readonly workers?: readonly number[];
  readonly options?: Readonly<Partial<Record<'standby' | 'affinity' | 'maxInFlight' | 'fall', boolean>>>;
  readonly layouts?: readonly (typeof ISOLATE_LAYOUTS)[number][];
  readonly loads?: readonly number[];
  readonly shape?: Partial<Shape>;
  readonly traits?: readonly string[];
}

/** A slow page silences its server, and the others cannot do that server's work too. */
const NO_RESERVE: Focus = {
  backends: [2, 2, 3],
  workers: [1],
  options: { standby: false, affinity: false, maxInFlight: false, fall: false },
  layouts: ['one', 'one', 'two', 'many'],
  loads: [0.65, 0.75, 0.85],
  shape: { strategy: 'round-robin', weights: [1], perSecond: 10 },
  traits: ['slow', 'pause'],
};

/** A pause outlasts a probe's timeout, but not `fall` of them. */
const RELUCTANT_FAILOVER: Focus = {
  starts: ['guide', 'guide', 'start'],
  backends: [1, 2],
  options: { standby: true, maxInFlight: false, fall: true },
  traits: ['pause'],
};

/** The cache plays no part in failover. */
export const BROKEN: Focus = {
  starts: ['guide', 'guide', 'start', 'bare'],
  backends: [1, 1, 2, 2, 2, 3, 5],
  workers: [2, 4, 16],
};

export function focusOf(seed: number): Focus {
  if (seed % 10 === 5) return NO_RESERVE;
  return seed % 20 === 12 ? RELUCTANT_FAILOVER : {};
}
