// The `first-available` load-balancing strategy (active/standby): uses the first backend of the list that may be tried.
// It is the only strategy for which the order in the configuration matters.
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';

/**
 * Of the weights only 0 matters. O(1) for a pick, no state. Score: number of backends with a weight that are listed
 * before it.
 */
export const firstAvailable: BalancerFactory = (backends) => {
  const listed = eligibleBackends(backends).sort((a, b) => a.index - b.index);
  const indexes = listed.map(({ index }) => index);

  return {
    type: 'first-available',
    isSettled: true,
    first: () => indexes[0] ?? -1,
    order: () => indexes.values(),
    scores: () => scoresByIndex(backends.length, listed, (position) => position),
    shares: () => backends.map((_, index) => (index === indexes[0] ? 1 : 0)),
  };
};
