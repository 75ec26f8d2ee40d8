// The first step of every load-balancing strategy: keeps the backends with a weight above 0, sorted by id, so that the
// order in the configuration does not matter.
import type { BalancerBackend } from './balancer.ts';

export interface EligibleBackend {
  /** Index in the list from which the balancer was built. */
  readonly index: number;
  readonly id: string;
  /** Above 0. */
  readonly weight: number;
}

/** Backends of a weight above 0, by id. Ids must be unique, weights finite and not negative. O(n log n). */
export function eligibleBackends(backends: readonly BalancerBackend[]): EligibleBackend[] {
  const ids = new Set<string>();
  for (const { id, weight } of backends) {
    if (ids.has(id)) throw new Error(`Cannot build a balancer: two backends have the id "${id}"`);
    if (!(weight >= 0 && weight < Number.POSITIVE_INFINITY)) {
      throw new Error(`Cannot build a balancer: the weight of backend "${id}" is ${weight}`);
    }
    ids.add(id);
  }
  return backends
    .map(({ id, weight }, index) => ({ index, id, weight }))
    .filter(({ weight }) => weight > 0)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** `count` is the number of all backends; `scoreOf` gets a position among the eligible ones. O(n). */
export function scoresByIndex(
  count: number,
  eligible: readonly EligibleBackend[],
  scoreOf: (position: number) => number,
): (number | null)[] {
  const scores = new Array<number | null>(count).fill(null);
  for (const [position, { index }] of eligible.entries()) scores[index] = scoreOf(position);
  return scores;
}
