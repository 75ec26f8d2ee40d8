// Majority quorums. Any two majorities share a replica, so every later majority knows what an earlier one holds.

/** How many replicas must agree in a group of this size: more than half. */
export function quorumOf(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}

/**
 * The highest op that a majority holds, given what each replica holds (this one included). It may be committed only if
 * its entry is of the current view. An entry of an older view commits together with a later one of this view, never by
 * count alone (Ongaro & Ousterhout 2014, §5.4.2, figure 8). O(n log n), n <= 5.
 */
export function heldByQuorum(held: readonly number[]): number {
  const descending = [...held].sort((a, b) => b - a);
  return descending[quorumOf(held.length) - 1] ?? 0;
}

/** The primary of a view: each replica in turn (Liskov & Cowling 2012, §4). */
export function primaryOf(view: number, replicas: number): number {
  return view % replicas;
}
