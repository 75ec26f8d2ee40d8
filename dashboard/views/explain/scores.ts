// What the score of a candidate measures under each load-balancing strategy, for the Explain view.
import type { Pool } from '../../../core/config/schema/schema.ts';
import { formatDecimal, formatInteger, percent } from '../../words/numbers.ts';

export interface Measure {
  readonly title: string;
  readonly meaning: string;
  format(score: number | null): string;
}

const CHANCE: Measure = {
  title: 'Chance',
  meaning: 'the probability that the backend is drawn first',
  format: percent,
};

/** Null if the score says no more to an operator than the order does, such as a distance between hashes. */
export const MEASURES: Readonly<Record<Pool['strategy']['type'], Measure | null>> = {
  'round-robin': {
    title: 'Turns to wait',
    meaning: "how many requests come before the backend's next turn",
    format: formatInteger,
  },
  'weighted-round-robin': null,
  random: CHANCE,
  'weighted-random': CHANCE,
  'least-requests': {
    title: 'Load',
    meaning:
      'requests in flight and recent failures, per unit of weight. The lower of two random backends wins',
    format: formatDecimal,
  },
  'peak-ewma': {
    title: 'Cost',
    meaning: 'recent latency in ms, multiplied by load. The lower of two random backends wins',
    format: formatDecimal,
  },
  'consistent-hash': null,
  maglev: null,
  rendezvous: null,
  'first-available': null,
};
