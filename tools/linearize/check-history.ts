// Checks a whole history for linearizability by combining the results for its keys.
import { findOrder, type LinearizabilityResult } from './find-order.ts';
import { firstViolation } from './first-violation.ts';
import type { Operation } from './operation.ts';
import type { HistoryByKey } from './read-history.ts';

/** The memory for each search that locates a violation. It is small because the location is not worth a long wait. */
const EXPLANATION_BYTES = 32 * 1024 * 1024;

export interface HistoryCheck {
  readonly verdict: LinearizabilityResult;
  readonly keys: number;
  readonly operations: number;
  /** The key that decided the result; null if the history is linearizable. */
  readonly key: string | null;
  /**
   * The operation of that key with whose return the history stops being linearizable; null if there is none or it was
   * not found.
   */
  readonly violation: Operation | null;
}

/**
 * Checks one key after the other, each with `memoryBytes` of memory. One key that is not linearizable decides the
 * result.
 */
export function checkHistory(history: HistoryByKey, memoryBytes: number): HistoryCheck {
  let operations = 0;
  for (const ofKey of history.values()) operations += ofKey.length;
  const size = { keys: history.size, operations };
  let unknownKey: string | null = null;
  for (const [key, ofKey] of history) {
    const keyResult = findOrder(ofKey, { bytesLeft: memoryBytes });
    if (keyResult === 'not-linearizable') {
      const violation = firstViolation(ofKey, Math.min(memoryBytes, EXPLANATION_BYTES));
      return { verdict: keyResult, ...size, key, violation };
    }
    if (keyResult === 'unknown') unknownKey ??= key;
  }
  return {
    verdict: unknownKey === null ? 'linearizable' : 'unknown',
    ...size,
    key: unknownKey,
    violation: null,
  };
}
