// The `weighted-random` load-balancing strategy: chooses a backend at random in proportion to the weights. Alternatives
// are drawn without replacement, so that if some are skipped, the others share the traffic in proportion.
import { aliasTable } from './alias-table.ts';
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';

/**
 * O(1) for a pick. O(n log n) if alternatives are needed: sorting by an exponential draw of rate `weight` equals
 * drawing without replacement (Efraimidis and Spirakis 2006). Score: the chance.
 */
export const weightedRandom: BalancerFactory = (backends, _parameters, random) => {
  const eligible = eligibleBackends(backends);
  const totalWeight = eligible.reduce((sum, { weight }) => sum + weight, 0);
  const draw = eligible.length > 0 ? aliasTable(eligible.map(({ weight }) => weight)) : null;
  const indexes = eligible.map(({ index }) => index);
  const pick = (): number => (draw === null ? -1 : (indexes[draw(random)] as number));

  return {
    type: 'weighted-random',
    first: pick,
    *order() {
      const first = pick();
      if (first < 0) return;
      yield first;
      yield* eligible
        .filter(({ index }) => index !== first)
        .map(({ index, weight }) => ({ index, wait: -Math.log(1 - random.next()) / weight }))
        .sort((a, b) => a.wait - b.wait)
        .map(({ index }) => index);
    },
    scores: () =>
      scoresByIndex(backends.length, eligible, (position) => (eligible[position]?.weight ?? 0) / totalWeight),
  };
};
