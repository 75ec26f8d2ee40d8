// Finds contradictions without a search. A zone is a time in which a key certainly held one value: from the first
// return of an operation that wrote or read the value until the last invocation of one. Two zones may not overlap,
// and no change may lie inside a zone. These are the forward zones of Gibbons & Korach ("Testing shared memories",
// 1997). They find most stale reads at once; a search would first try every order of the values that were never read.
import { countWhile } from './count-while.ts';
import type { Operation } from './operation.ts';

/**
 * A value that was written at most once, by `writer` (null: the key held it at the start), and the operations that
 * found it.
 */
export interface WrittenOnce {
  readonly writer: Operation | null;
  readonly readers: readonly Operation[];
}

/**
 * Whether two zones overlap, or one of the `changes` (operations that certainly changed the value) lies inside a
 * zone. O(n log n).
 */
export function zonesContradict(values: readonly WrittenOnce[], changes: readonly Operation[]): boolean {
  const zones = values
    .map(({ writer, readers }) => {
      let from = writer === null ? Number.NEGATIVE_INFINITY : (writer.returnedAt ?? Number.POSITIVE_INFINITY);
      let to = writer?.invokedAt ?? Number.NEGATIVE_INFINITY;
      for (const { invokedAt, returnedAt } of readers) {
        from = Math.min(from, returnedAt ?? Number.POSITIVE_INFINITY);
        to = Math.max(to, invokedAt);
      }
      return { from, to };
    })
    .filter(({ from, to }) => from < to)
    .sort((a, b) => a.from - b.from);
  if (zones.some(({ to }, index) => to > (zones[index + 1]?.from ?? Number.POSITIVE_INFINITY))) return true;
  return changes.some(({ invokedAt, returnedAt }) => {
    const zone = zones[countWhile(zones, ({ from }) => from < invokedAt) - 1];
    return zone !== undefined && returnedAt !== null && returnedAt < zone.to;
  });
}
