// Weighted random choice in constant time by the alias method (Walker 1977, tables after Vose 1991). Every column is
// as tall as the average weight; one that its own weight does not fill is topped up by one other entry, its alias.
import type { Random } from '../../random.ts';

/**
 * Draws from 0 to n − 1 in proportion to `weights` (at least one, all above 0). Building takes O(n); a draw takes
 * O(1) and one random number.
 */
export function aliasTable(weights: readonly number[]): (random: Random) => number {
  const count = weights.length;
  const average = weights.reduce((sum, weight) => sum + weight, 0) / count;
  const heights = weights.map((weight) => weight / average);
  // For each column: the height up to which it belongs to itself, and the entry that it belongs to above that.
  const own = new Float64Array(count).fill(1);
  const alias = Uint32Array.from(weights.keys());

  const short: number[] = [];
  const tall: number[] = [];
  for (const [i, height] of heights.entries()) (height < 1 ? short : tall).push(i);
  for (;;) {
    const giver = tall.at(-1);
    const taker = giver === undefined ? undefined : short.pop();
    // Columns left over on either side are full, apart from rounding.
    if (giver === undefined || taker === undefined) break;
    own[taker] = heights[taker] as number;
    alias[taker] = giver;
    const left = (heights[giver] as number) - (1 - (heights[taker] as number));
    heights[giver] = left;
    if (left < 1) {
      tall.pop();
      short.push(giver);
    }
  }

  return (random) => {
    const point = random.next() * count;
    const column = Math.floor(point);
    return point - column < (own[column] as number) ? column : (alias[column] as number);
  };
}
