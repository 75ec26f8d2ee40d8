// Judges a whole history from the verdicts on its keys.
import { findOrder, type Verdict } from './find-order.ts';
import { firstViolation } from './first-violation.ts';
import type { Operation } from './operation.ts';
import type { HistoryByKey } from './read-history.ts';

/** The memory for each search that locates a violation. It is small because the location is not worth a long wait. */
const EXPLANATION_BYTES = 32 * 1024 * 1024;

export interface Judgement {
  readonly verdict: Verdict;
  readonly keys: number;
  readonly operations: number;
  /** The key that decided the verdict; null if the verdict is `linearizable`. */
  readonly key: string | null;
  /**
   * The operation of that key with whose return the history stops being linearizable; null if there is none or it was
   * not found.
   */
  readonly violation: Operation | null;
}

/**
 * Judges one key after the other, each with `memoryBytes` of memory. One key that is not linearizable decides the
 * verdict.
 */
export function judge(history: HistoryByKey, memoryBytes: number): Judgement {
  let operations = 0;
  for (const ofKey of history.values()) operations += ofKey.length;
  const size = { keys: history.size, operations };
  let unknownKey: string | null = null;
  for (const [key, ofKey] of history) {
    const verdict = findOrder(ofKey, { bytesLeft: memoryBytes });
    if (verdict === 'not-linearizable') {
      const violation = firstViolation(ofKey, Math.min(memoryBytes, EXPLANATION_BYTES));
      return { verdict, ...size, key, violation };
    }
    if (verdict === 'unknown') unknownKey ??= key;
  }
  return {
    verdict: unknownKey === null ? 'linearizable' : 'unknown',
    ...size,
    key: unknownKey,
    violation: null,
  };
}
