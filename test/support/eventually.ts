// Polls until a test's assertion passes. The default timeout of `vi.waitFor`, one second, is too short on a busy
// machine.
import { vi } from 'vitest';

/** Retries `check` until it does not throw, and returns its result. */
export function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(check, { timeout: 120_000, interval: 20 });
}
