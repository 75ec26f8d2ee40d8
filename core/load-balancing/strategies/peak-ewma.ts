// The `peak-ewma` load-balancing strategy: draws two backends at random and uses the one where the request will
// probably take less time: the moving average of its latency (load-meter.ts) times the requests ahead of it. After "P2C
// Peak EWMA" of Finagle and tower.
import { SLOWNESS_MIN } from '../shared/shared-latencies.ts';
import type { BalancerFactory, PoolView } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';
import { twoChoices } from './two-choices.ts';

/** However slow a backend is, it gets some requests, by which its recovery shows. */
const IGNORED_MIN = 0.05;

/**
 * O(1) for a pick. Score: latency in ms × (1 + load / relative weight), where load is requests in flight plus recent
 * failures; lower is better. The weight is relative to the pool's average and divides only the load, because the draw
 * has already applied it to the choice itself. Unless this isolate knows both latencies, those of all isolates are
 * compared. A backend that nobody has measured counts as fast: only its load decides, so it is neither avoided nor flooded.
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
  const slownessOf = (position: number, pool: PoolView): number =>
    pool.slowness?.(eligible[position]?.index ?? -1) ?? 1;

  /**
   * All isolates know the same shared latencies, and would all leave the slower backend at once. So the smaller the
   * difference, the more often it is ignored.
   */
  const sharedRatio = (other: number, one: number, pool: PoolView): number => {
    const ratio = slownessOf(other, pool) / slownessOf(one, pool);
    const ignored = Math.max(IGNORED_MIN, (SLOWNESS_MIN * Math.min(ratio, 1 / ratio)) ** 4);
    return ignored >= 1 || random.next() < ignored ? 1 : ratio;
  };

  return {
    type: 'peak-ewma',
    usesLoad: true,
    ...twoChoices(eligible, random, (other, one, pool) => {
      const latencyOther = latencyOf(other, pool);
      const latencyOne = latencyOf(one, pool);
      const isComparable = latencyOther !== null && latencyOne !== null;
      return (
        queueOf(other, pool) * (isComparable ? latencyOther : sharedRatio(other, one, pool)) <
        queueOf(one, pool) * (isComparable ? latencyOne : 1)
      );
    }),
    scores(_key, pool) {
      const known = eligible.flatMap((_, position) => latencyOf(position, pool) ?? []);
      const typicalMs = known.length === 0 ? 1 : known.reduce((sum, ms) => sum + ms, 0) / known.length;
      return scoresByIndex(
        backends.length,
        eligible,
        (position) =>
          queueOf(position, pool) * (latencyOf(position, pool) ?? typicalMs * slownessOf(position, pool)),
      );
    },
  };
};
