// Waits by the ticks of a `Patience`.
import type { Patience } from '../core/overload/call-gate.ts';
import { within } from './waiting.ts';

/** null if the patience ends first. Rejects as `promise` does. */
export async function waitPatiently<T>(
  promise: Promise<T>,
  patience: Patience,
  now: () => number,
): Promise<T | null> {
  for (let waitMs = patience(now()); waitMs > 0; waitMs = patience(now())) {
    const value = await within(promise, waitMs);
    if (value !== null) return value;
  }
  return null;
}
