// Computes the exact shares of a ring in which each point owns the arc before it.

const TURN = 2 ** 32;

/**
 * @param positions 32-bit numbers in ascending order
 * @param owners the backend of each point, from 0 to backendCount − 1
 */
export function arcShares(
  positions: ArrayLike<number>,
  owners: ArrayLike<number>,
  backendCount: number,
): number[] {
  const shares = new Array<number>(backendCount).fill(0);
  let before = (positions[positions.length - 1] ?? 0) - TURN;
  for (let i = 0; i < positions.length; i++) {
    const position = positions[i] ?? 0;
    const owner = owners[i] ?? 0;
    shares[owner] = (shares[owner] ?? 0) + (position - before) / TURN;
    before = position;
  }
  return shares;
}
