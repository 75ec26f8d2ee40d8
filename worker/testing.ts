// The helpers that users import from "roundel/testing" for their own tests, which may run in plain Node. `checkReducer`
// checks that a custom aggregate function does not depend on the order of the entries.
import { seededRandom } from '../core/random.ts';
import type { ReducedPair, Reducer } from './types/reducers.ts';

export { applyConfig, type EdgeUnderTest, waitForConfig } from './testing-config.ts';
export type { ReducedPair, Reducer } from './types/reducers.ts';

export interface CheckOptions {
  /** How many orders to try. Default: 100. */
  readonly orders?: number;
  /** Another seed draws other orders. */
  readonly seed?: number;
}

/**
 * Reduces the entries in many random orders, as shards may, and throws if two results differ. Returns the result;
 * undefined if no entry contributed anything.
 */
export function checkReducer<Result>(
  reducer: Reducer<Result>,
  entries: readonly ReducedPair[],
  { orders = 100, seed = 1 }: CheckOptions = {},
): Result | undefined {
  const drawn = seededRandom(seed);
  const first = reduceInRandomOrder(reducer, entries, () => 0);
  for (let order = 0; order < orders; order++) {
    const other = reduceInRandomOrder(reducer, entries, () => drawn.next());
    const [expected, found] = [sortedJson(first), sortedJson(other)];
    if (expected !== found) {
      throw new Error(`The result depends on the order of the entries: it is ${expected}, or ${found}`);
    }
  }
  return first;
}

/** Merges any two results until one is left. */
function reduceInRandomOrder<Result>(
  reducer: Reducer<Result>,
  entries: readonly ReducedPair[],
  random: () => number,
): Result | undefined {
  const results = entries.flatMap((entry): Result[] => {
    const result = reducer.map(entry);
    return result === undefined ? [] : [result];
  });
  const take = () => results.splice(Math.floor(random() * results.length), 1)[0] as Result;
  while (results.length > 1) results.push(reducer.merge(take(), take()));
  return results[0];
}

function sortedJson(value: unknown): string {
  const text = JSON.stringify(value, (_, part: unknown) => {
    if (typeof part !== 'object' || part === null || Array.isArray(part)) return part;
    return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return text ?? 'nothing';
}
