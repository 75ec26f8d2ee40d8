// The `round-robin` load-balancing strategy: uses the backends in turn, whatever their weights (0 is left out). It
// starts at a random one: isolates start all the time, and if all began with the first backend, it would get 3–4 times
// its share (grpc-java#4462).
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';

/**
 * Exactly 1/n over any n·k picks. A refused backend loses its turn, and the others stay even. O(1) for a pick. Score:
 * number of turns until its next one; 0 is next.
 */
export const roundRobin: BalancerFactory = (backends, _parameters, random) => {
  const eligible = eligibleBackends(backends);
  const indexes = eligible.map(({ index }) => index);
  const count = indexes.length;
  let turn = Math.floor(random.next() * count);

  return {
    type: 'round-robin',
    *order() {
      const start = turn;
      for (let step = 0; step < count; step++) {
        const at = (start + step) % count;
        turn = (at + 1) % count;
        yield indexes[at] as number;
      }
      // All were refused: the turn is back where it was.
    },
    scores: () => scoresByIndex(backends.length, eligible, (position) => (position - turn + count) % count),
  };
};
