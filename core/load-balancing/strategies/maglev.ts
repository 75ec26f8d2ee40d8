// Maglev hashing: finds the backend with one table lookup (maglev-table.ts). More even than a ring and faster to build,
// but a change of backends moves some keys unnecessarily. The alternatives come from a race among the other backends
// (key-race.ts), stable and in proportion to the weights: searching on in the table would never reach a backend too
// light to have an entry.
import type { BalancerFactory } from './balancer.ts';
import { eligibleBackends, scoresByIndex } from './eligible-backends.ts';
import { tableOf } from './hash-tables.ts';
import { keyHasher } from './key-chance.ts';
import { keyRace } from './key-race.ts';
import { maglevTable } from './maglev-table.ts';

/**
 * O(1) for a pick, plus O(length of the key) for the hash; O(n log n) if alternatives are needed. Score: 0 for the
 * owner of the key's entry, for the others their wait in the race; the lowest is first.
 */
export const maglev: BalancerFactory = (backends, parameters, random) => {
  const { hashSeed } = parameters;
  const eligible = eligibleBackends(backends);
  const lookupTable = tableOf(parameters, eligible, () => maglevTable(eligible, hashSeed));
  const race = keyRace(eligible, hashSeed);
  const hashOf = keyHasher(hashSeed, random);
  const locate = (hash: number): number => {
    const table = lookupTable();
    return table[Math.floor((hash / 2 ** 32) * table.length)] ?? -1;
  };
  const indexOf = (position: number): number => eligible[position]?.index ?? -1;

  return {
    type: 'maglev',
    usesKey: true,
    first: (key) => indexOf(locate(hashOf(key))),
    *order(key) {
      const hash = hashOf(key);
      const first = locate(hash);
      if (first < 0) return;
      yield indexOf(first);
      yield* race.others(hash, first).map(indexOf);
    },
    scores(key) {
      if (key === '') return new Array<null>(backends.length).fill(null);
      const hash = hashOf(key);
      const owner = locate(hash);
      return scoresByIndex(backends.length, eligible, (position) =>
        position === owner ? 0 : race.waitOf(position, hash),
      );
    },
    shares() {
      const shares = new Array<number>(backends.length).fill(0);
      const table = lookupTable();
      for (const position of table)
        shares[indexOf(position)] = (shares[indexOf(position)] ?? 0) + 1 / table.length;
      return shares;
    },
  };
};
