// The `least-requests` load-balancing strategy: draws two backends at random and uses the one with fewer requests in
// flight. A failed request counts for a while as if it were still in flight (load-meter.ts); otherwise a backend that
// fails fast would look like the best one.
import type { BalancerFactory, PoolView } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';
import { twoChoices } from './two-choices.ts';

/** O(1) for a pick. Score: requests in flight, plus recent failures, divided by the weight. */
export const leastRequests: BalancerFactory = (backends, _parameters, random) => {
  const eligible = eligibleBackends(backends);
  const loadOf = (position: number, pool: PoolView): number => {
    const { index = -1, weight = 1 } = eligible[position] ?? {};
    return (pool.inFlight(index) + (pool.failureLoad?.(index) ?? 0)) / weight;
  };

  return {
    type: 'least-requests',
    usesLoad: true,
    ...twoChoices(eligible, random, (other, one, pool) => loadOf(other, pool) < loadOf(one, pool)),
    scores: (_key, pool) => scoresByIndex(backends.length, eligible, (position) => loadOf(position, pool)),
  };
};
