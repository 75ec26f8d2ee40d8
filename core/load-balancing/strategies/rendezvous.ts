// The `rendezvous` load-balancing strategy: highest random weight hashing (Thaler and Ravishankar 1998), weighted by
// the logarithm (Schindelhauer and Schomaker, SPAA 2005): the backend with the shortest wait in a race wins
// (key-race.ts). Shares match the weights exactly, removing a backend moves only its own keys, and a changed weight
// moves only what that backend gains or loses. It needs no table, but O(n) for a pick, which suits pools of some
// dozens.
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';
import { keyHasher } from './key-chance.ts';
import { keyRace } from './key-race.ts';

/**
 * The alternatives are the other backends by their waits, so every n-th choice is stable and in proportion too. O(n)
 * for a pick, O(n log n) if alternatives are needed. Score: −weight / ln(u), the reciprocal of the wait; the highest
 * is first.
 */
export const rendezvous: BalancerFactory = (backends, { hashSeed }, random) => {
  const eligible = eligibleBackends(backends);
  const race = keyRace(eligible, hashSeed);
  const hashOf = keyHasher(hashSeed, random);
  const indexOf = (position: number): number => eligible[position]?.index ?? -1;

  return {
    type: 'rendezvous',
    usesKey: true,
    first: (key) => indexOf(race.winner(hashOf(key))),
    *order(key) {
      const hash = hashOf(key);
      const first = race.winner(hash);
      if (first < 0) return;
      yield indexOf(first);
      yield* race.others(hash, first).map(indexOf);
    },
    scores(key) {
      if (key === '') return new Array<null>(backends.length).fill(null);
      const hash = hashOf(key);
      return scoresByIndex(backends.length, eligible, (position) => 1 / race.waitOf(position, hash));
    },
  };
};
