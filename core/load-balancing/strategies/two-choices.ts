// The power of two choices: draws two backends at random in proportion to their weights and uses the better one. Two
// are nearly as good as all (Mitzenmacher 2001), and better if many isolates see the same situation: if each always
// used the best of all, they would all flood the same one. If both are equally good, the first one drawn wins, which
// keeps the proportions of the weights. So a measure of load must not apply the weight again while the pool is idle.
import type { Random } from '../../random.ts';
import { aliasTable } from './alias-table.ts';
import type { Balancer, PoolView } from './balancer.ts';
import type { EligibleBackend } from './eligible-backends.ts';

/** Draws for a second, different backend before it is drawn from a list of the others. */
const DRAWS_MAX = 8;

/**
 * `isBetter`: true if `other` is better than `one`, both given by their position in `eligible`. O(1) for a pick, with
 * one comparison. O(n) if one backend has nearly all of the weight, O(n log n) if more than two are needed (drawn
 * without replacement).
 */
export function twoChoices(
  eligible: readonly EligibleBackend[],
  random: Random,
  isBetter: (other: number, one: number, pool: PoolView) => boolean,
): Pick<Balancer, 'order'> & Required<Pick<Balancer, 'first'>> {
  const draw = eligible.length > 0 ? aliasTable(eligible.map(({ weight }) => weight)) : null;
  const indexOf = (position: number): number => eligible[position]?.index ?? -1;

  /** The positions not in `taken`, drawn without replacement (Efraimidis and Spirakis 2006). */
  const drawRemaining = (...taken: number[]): number[] =>
    eligible
      .map(({ weight }, position) => ({ position, wait: -Math.log(1 - random.next()) / weight }))
      .filter(({ position }) => !taken.includes(position))
      .sort((a, b) => a.wait - b.wait)
      .map(({ position }) => position);

  /** A backend other than `first`, in proportion to the weights; `first` if there is no other. */
  const drawOther = (first: number): number => {
    if (draw === null || eligible.length < 2) return first;
    for (let i = 0; i < DRAWS_MAX; i++) {
      const other = draw(random);
      if (other !== first) return other;
    }
    return drawRemaining(first)[0] ?? first;
  };

  return {
    first(_key, pool) {
      if (draw === null) return -1;
      const one = draw(random);
      const other = drawOther(one);
      return indexOf(other !== one && isBetter(other, one, pool) ? other : one);
    },
    *order(_key, pool) {
      if (draw === null) return;
      const one = draw(random);
      const other = drawOther(one);
      const otherFirst = other !== one && isBetter(other, one, pool);
      yield indexOf(otherFirst ? other : one);
      if (other === one) return;
      yield indexOf(otherFirst ? one : other);
      yield* drawRemaining(one, other).map(indexOf);
    },
  };
}
