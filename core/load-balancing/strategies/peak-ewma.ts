// The `peak-ewma` load-balancing strategy: draws two backends at random and uses the one where the request will
// probably take less time: the moving average of its latency (load-meter.ts) times the requests ahead of it. After "P2C
// Peak EWMA" of Finagle and tower.
import type { BalancerFactory, PoolView } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';
import { twoChoices } from './two-choices.ts';

/**
 * O(1) for a pick. Score: latency in ms × (1 + load / relative weight), where load is requests in flight plus recent
 * failures; lower is better. The weight is relative to the pool's average and divides only the load, because the draw
 * has already applied it to the choice itself. If the latency of a backend is not known, it counts as equal to the
 * one it is compared with: then only the load decides, so a new backend is neither avoided nor flooded.
 */
export const peakEwma: BalancerFactory = (backends, _parameters, random) => {
  const eligible = eligibleBackends(backends);
  const average = eligible.reduce((sum, { weight }) => sum + weight, 0) / eligible.length;
  const queueOf = (position: number, pool: PoolView): number => {
    const { index = -1, weight = 1 } = eligible[position] ?? {};
    return 1 + ((pool.inFlight(index) + (pool.failureLoad?.(index) ?? 0)) * average) / weight;
  };
  const latencyOf = (position: number, pool: PoolView): number | null =>
    pool.latencyMs?.(eligible[position]?.index ?? -1) ?? null;

  return {
    type: 'peak-ewma',
    usesLoad: true,
    ...twoChoices(eligible, random, (other, one, pool) => {
      const latencyOther = latencyOf(other, pool);
      const latencyOne = latencyOf(one, pool);
      const isComparable = latencyOther !== null && latencyOne !== null;
      return (
        queueOf(other, pool) * (isComparable ? latencyOther : 1) <
        queueOf(one, pool) * (isComparable ? latencyOne : 1)
      );
    }),
    scores(_key, pool) {
      const known = eligible.flatMap((_, position) => latencyOf(position, pool) ?? []);
      const typicalMs = known.length === 0 ? 1 : known.reduce((sum, ms) => sum + ms, 0) / known.length;
      return scoresByIndex(
        backends.length,
        eligible,
        (position) => queueOf(position, pool) * (latencyOf(position, pool) ?? typicalMs),
      );
    },
  };
};
