// Divides the consistent-hash ring (hash-ring.ts) into segments with one owner each, from which its lookup table is
// built. A key belongs to the point (virtual node) whose distance, in either direction, divided by its node's weight is
// smallest. With equal weights the borders are the midpoints between neighbours. Otherwise, each position belongs to
// the cheaper of two points: the cheapest one ahead, and the cheapest one behind, which is found in the mirrored ring.
// biome-ignore-all lint/style/noNonNullAssertion: the indexes into the tables are in range by construction
import { cheapestAhead, type Segments } from './ring-envelope.ts';

export type { Segments } from './ring-envelope.ts';

const TURN = 2 ** 32;

/** Collects segments in ascending order, and joins neighbouring ones with the same point. */
class SegmentList {
  readonly ends: Uint32Array;
  readonly points: Uint32Array;
  length = 0;

  constructor(capacity: number) {
    this.ends = new Uint32Array(capacity);
    this.points = new Uint32Array(capacity);
  }

  add(end: number, point: number): void {
    if (this.length > 0 && this.points[this.length - 1] === point) this.length--;
    this.ends[this.length] = end;
    this.points[this.length++] = point;
  }

  finish(): Segments {
    return { ends: this.ends.subarray(0, this.length), points: this.points.subarray(0, this.length) };
  }
}

/**
 * @param positions of the points, ascending, at least one.
 * @param weights of the points' nodes, by point, above 0; null if all are equal.
 * O(points); about one segment for each point with equal weights, up to four otherwise.
 */
export function ringSegments(positions: Uint32Array, weights: Float64Array | null): Segments {
  return weights === null ? equalSegments(positions) : weightedSegments(positions, weights);
}

function equalSegments(positions: Uint32Array): Segments {
  const count = positions.length;
  const list = new SegmentList(count + 1);
  const last = count - 1;
  // A midpoint belongs to the left neighbour.
  const wrap = Math.floor((positions[last]! + positions[0]! + TURN) / 2);
  if (wrap >= TURN) list.add(wrap - TURN, last);
  for (let i = 0; i < last; i++) list.add(Math.floor((positions[i]! + positions[i + 1]!) / 2), i);
  if (wrap >= TURN) list.add(TURN - 1, last);
  else {
    list.add(wrap, last);
    if (wrap < TURN - 1) list.add(TURN - 1, 0);
  }
  return list.finish();
}

function weightedSegments(positions: Uint32Array, weights: Float64Array): Segments {
  const ahead = cheapestAhead(positions, weights);
  const behind = cheapestBehind(positions, weights);
  const list = new SegmentList(2 * (ahead.ends.length + behind.ends.length));
  let i = 0;
  let j = 0;
  for (let from = 0; from < TURN; ) {
    const to = Math.min(ahead.ends[i]!, behind.ends[j]!);
    const right = ahead.points[i]!;
    const left = behind.points[j]!;
    const rightAt = positions[right]! >= to ? positions[right]! : positions[right]! + TURN;
    const leftAt = positions[left]! <= from ? positions[left]! : positions[left]! - TURN;
    // With every step the point behind becomes more expensive and the one ahead cheaper, so they swap at
    // most once.
    const pull = weights[left]! / (weights[left]! + weights[right]!);
    const border = Math.floor(leftAt + (rightAt - leftAt) * pull);
    if (border >= from) list.add(Math.min(border, to), left);
    if (border < to) list.add(to, right);
    if (ahead.ends[i] === to) i++;
    if (behind.ends[j] === to) j++;
    from = to + 1;
  }
  return list.finish();
}

function cheapestBehind(positions: Uint32Array, weights: Float64Array): Segments {
  const last = positions.length - 1;
  const mirroredPositions = positions.slice().reverse();
  for (let i = 0; i <= last; i++) mirroredPositions[i] = TURN - 1 - mirroredPositions[i]!;
  const mirrored = cheapestAhead(mirroredPositions, weights.slice().reverse());

  const ends = mirrored.ends.slice().reverse();
  const points = mirrored.points.slice().reverse();
  for (let i = 0; i < points.length; i++) {
    points[i] = last - points[i]!;
    // The end of a mirrored segment is the beginning of the real one, and the next segment's beginning is its end.
    ends[i] = i + 1 < points.length ? TURN - 2 - ends[i + 1]! : TURN - 1;
  }
  return { ends, points };
}
