// Finds where a history stops being linearizable. Every prefix of a linearizable history is linearizable, so a binary
// search finds the first return for which there is no order.
import { findOrder } from './find-order.ts';
import type { Operation } from './operation.ts';

/**
 * The operation of one key with whose return the key's history stops being linearizable. Null if no search with
 * `memoryBytes` of memory can decide it. O(log n) searches.
 */
export function firstViolation(operations: readonly Operation[], memoryBytes: number): Operation | null {
  const ended = operations
    .filter(({ returnedAt }) => returnedAt !== null)
    .sort((a, b) => (a.returnedAt as number) - (b.returnedAt as number));
  let [low, high] = [0, ended.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    const until = ended[middle]?.returnedAt as number;
    const result = findOrder(prefix(operations, until), { bytesLeft: memoryBytes });
    if (result === 'unknown') return null;
    if (result === 'linearizable') low = middle + 1;
    else high = middle;
  }
  return ended[low] ?? null;
}

/** The history as it was known at an instant: operations that had not returned yet have an unknown outcome. */
function prefix(operations: readonly Operation[], until: number): Operation[] {
  return operations
    .filter(({ invokedAt }) => invokedAt <= until)
    .map((operation) => {
      const { action, invokedAt, returnedAt } = operation;
      if (returnedAt === null || returnedAt <= until) return operation;
      const known = action.type === 'cas' ? { ...action, matched: null } : action;
      return { action: known, invokedAt, returnedAt: null };
    });
}
