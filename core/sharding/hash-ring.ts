// The consistent-hash ring, used by the `consistent-hash` strategy and for the slots of the shards. A node is a backend
// or a shard. Its cost for a key depends only on the node and the key, and the node with the lowest cost owns the key.
// So removing a node moves only its own keys, and changing a weight moves only what that node gains or loses.
//
// Each node has a number of points (virtual nodes) on a circle of 2^32 positions, the same number whatever its weight.
// Its cost for a key is the distance to the nearest of them, in either direction, divided by the weight. Using both
// directions halves the variance of a share: n points for each node leave a relative deviation of √(1/2n). Dividing
// by the weight, instead of multiplying the points, keeps the ring small: a weight of 1,000 takes no more memory than
// a weight of 1 (Schindelhauer and Schomaker, SPAA 2005).
//
// Why no other method: points in proportion to the weight, searched in one direction (Karger et al. 1997), need twice
// as many points, without a limit. Several probes for each key (Appleton and O'Reilly 2015) need the smallest table,
// but each probe costs as much as the one lookup here. Maglev moves other keys too. With jump hash, only the last
// node can be removed.
// biome-ignore-all lint/style/noNonNullAssertion: the indexes into the tables are in range by construction
import { bucketBits, bucketIndex, bucketSort } from './bucket-sort.ts';
import { hashKey, mix32 } from './key-hash.ts';
import { ringSegments } from './ring-segments.ts';
import { walkRing } from './ring-walk.ts';

const POINTS_MIN = 32;
const POINTS_MAX = 16_384;

/**
 * Segments in each bucket. Comparing some of them within one cache line costs less than the cache misses of a larger
 * index.
 */
const SEGMENTS_PER_BUCKET = 16;

export interface RingNode {
  /** Decides where the points are. Unique within the ring. */
  readonly id: string;
  /** Above 0. Only ratios matter. */
  readonly weight: number;
}

export interface RingOptions {
  /** Largest share that a node should get, relative to its fair share, 1.01–2. */
  readonly maxShare: number;
  /** An integer. Each seed gives different points. */
  readonly seed: number;
  /** Points for each node, at least 1, instead of the number derived from `maxShare`. */
  readonly pointsPerNode?: number;
}

export interface HashRing {
  readonly pointCount: number;
  /** Memory used by the tables. */
  readonly bytes: number;
  /** The exact share of all hashes that each node owns, by index. */
  readonly shares: readonly number[];
  /** Index of the node that owns a 32-bit hash; −1 if there are no nodes. O(1); allocates nothing. */
  locate(hash: number): number;
  /**
   * All nodes: first the one from `locate`, then each time the node that would own the hash if those
   * before it were gone. Lazy: each further node costs some steps along the ring, and the first of them some arrays
   * as long as the list of nodes.
   */
  order(hash: number): Iterable<number>;
  /**
   * For each node, by index: the distance to its nearest point in turns (0–0.5), divided by its weight. O(points).
   */
  costs(hash: number): number[];
}

/**
 * Number of points for each node. For a bound of 1.10 it is 1,600, which leaves a deviation of 1.8 %, so that the
 * largest of 10 shares stays within 1.05, of 100 within 1.07, and of 1,000 within 1.08 (each for 98 of 100 sets of
 * ids). It must not depend on anything else, because then adding a node would move the points of the others.
 */
export function pointsForMaxShare(maxShare: number): number {
  return Math.min(POINTS_MAX, Math.max(POINTS_MIN, Math.ceil(16 / (maxShare - 1) ** 2 - 1e-6)));
}

/**
 * The order of the nodes does not matter. At most 65,535 nodes. O(points): about 17 KB and 0.1 ms for each node
 * by default with equal weights, about three times that otherwise.
 */
export function buildHashRing(nodes: readonly RingNode[], options: RingOptions): HashRing {
  const pointsEach = options.pointsPerNode ?? pointsForMaxShare(options.maxShare);
  const count = nodes.length;
  if (count > 0xffff) throw new Error(`Cannot build a hash ring of ${count} nodes: the limit is 65,535`);

  // Internally nodes are numbered in the order of their ids, so that the given order does not matter.
  const nodeOfRank = nodes.map((_, index) => index);
  nodeOfRank.sort((a, b) => (nodes[a]!.id < nodes[b]!.id ? -1 : 1));
  const ranked = nodeOfRank.map((index) => nodes[index]!);
  const weights = Float64Array.from(ranked, (node) => node.weight);
  const unweighted = weights.every((weight) => weight === weights[0]);

  const { positions, payload: owners } = ringPoints(ranked, pointsEach, options.seed);
  const pointWeights = unweighted ? null : new Float64Array(owners.length);
  if (pointWeights) for (let i = 0; i < owners.length; i++) pointWeights[i] = weights[owners[i]!]!;
  const segments =
    count === 0 ? { ends: positions, points: positions } : ringSegments(positions, pointWeights);

  // One number for each segment: the bits of its end that its bucket does not determine, then the rank of its owner.
  const segmentCount = segments.ends.length;
  const bits = Math.max(bucketBits(segmentCount, SEGMENTS_PER_BUCKET), bucketBits(count + 1, 1));
  const { starts } = bucketIndex(segments.ends, bits);
  const table = new Uint32Array(segmentCount);
  const arcs = new Array<number>(count).fill(0);
  let from = 0;
  for (let i = 0; i < segmentCount; i++) {
    const end = segments.ends[i]!;
    const owner = owners[segments.points[i]!]!;
    table[i] = (end << bits) | owner;
    arcs[nodeOfRank[owner]!]! += end + 1 - from;
    from = end + 1;
  }

  const shift = 32 - bits;
  const ownerMask = 2 ** bits - 1;
  function locateRank(hash: number): number {
    const bucket = hash >>> shift;
    const low = (hash << bits) >>> 0;
    const next = starts[bucket + 1]!;
    let i = starts[bucket]!;
    // Finds the first segment that ends at or after the hash. It is in this bucket, or the first one of a later
    // bucket.
    while (i < next && table[i]! < low) i++;
    return table[i]! & ownerMask;
  }

  return {
    pointCount: positions.length,
    bytes: table.byteLength + starts.byteLength + positions.byteLength + owners.byteLength,
    shares: arcs.map((arc) => arc / 2 ** 32),
    locate: (hash) => (count === 0 ? -1 : nodeOfRank[locateRank(hash)]!),
    *order(hash) {
      if (count === 0) return;
      const first = locateRank(hash);
      yield nodeOfRank[first]!;
      for (const rank of walkRing({ positions, owners, weights }, hash, first)) yield nodeOfRank[rank]!;
    },
    costs(hash) {
      const costs = new Array<number>(count).fill(Number.POSITIVE_INFINITY);
      for (let i = 0; i < positions.length; i++) {
        const ahead = (positions[i]! - hash) >>> 0;
        const turns = Math.min(ahead, 2 ** 32 - ahead) / 2 ** 32;
        const rank = owners[i]!;
        const node = nodeOfRank[rank]!;
        costs[node] = Math.min(costs[node]!, turns / weights[rank]!);
      }
      return costs;
    },
  };
}

/** The points of all nodes in ascending order, each with the rank of its owner. */
function ringPoints(ranked: readonly RingNode[], pointsEach: number, seed: number) {
  const positions = new Uint32Array(ranked.length * pointsEach);
  const owners = new Uint16Array(positions.length);
  let filled = 0;
  for (const [rank, { id }] of ranked.entries()) {
    // Two hashes of the id, so that two nodes differ even if their first hashes are equal.
    const first = hashKey(id, seed);
    const second = hashKey(id, ~seed);
    for (let point = 0; point < pointsEach; point++) {
      positions[filled] = mix32(mix32(first + Math.imul(point, 0x9e3779b9)) ^ second);
      owners[filled++] = rank;
    }
  }
  return bucketSort(positions, owners);
}
