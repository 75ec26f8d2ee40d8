// Seeded choices for the generator.
import { seededRandom } from '../../core/random.ts';

export interface Dice {
  chance(probability: number): boolean;
  pick<const T>(options: readonly T[]): T;
}

export function diceOf(seed: number): Dice {
  const { next } = seededRandom(seed);
  return {
    chance: (probability) => next() < probability,
    pick: <T>(options: readonly T[]) => options[Math.floor(next() * options.length)] as T,
  };
}
