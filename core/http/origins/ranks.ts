// Tells a pool's standbys from the backends that they stand in for.
import { STRATEGY_TRAITS, type StrategyType } from '../../strategy-traits.ts';

/** By backend id. A backend is a standby for those of a lower rank. */
export type Ranks = ReadonlyMap<string, number>;

/** O(backends). */
export function ranksOf(backends: readonly { id: string; priority: number }[], type: StrategyType): Ranks {
  const step = STRATEGY_TRAITS[type].choosesBy === 'order' ? 1 / backends.length : 0;
  return new Map(backends.map(({ id, priority }, index) => [id, priority + step * index]));
}

export const standsInFor = (standby: string, backend: string, ranks: Ranks): boolean =>
  (ranks.get(standby) ?? 0) > (ranks.get(backend) ?? 0);
