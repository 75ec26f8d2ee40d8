// The only way a test waits: for a condition, until a deadline.

export interface WaitOptions {
  readonly timeoutMs?: number;
  readonly pollMs?: number;
  /** For the message when it never comes true. */
  readonly what?: string;
}

/**
 * Polls until the result is truthy, and returns it. An exception counts as "not yet". The default timeout is two
 * minutes, so that a busy machine causes no failure.
 */
export async function waitUntil<T>(
  condition: () => T | Promise<T>,
  { timeoutMs = 120_000, pollMs = 20, what = String(condition) }: WaitOptions = {},
): Promise<NonNullable<T>> {
  const deadlineAt = performance.now() + timeoutMs;
  let last: unknown;
  do {
    try {
      last = await condition();
      if (last) return last as NonNullable<T>;
    } catch (error) {
      last = error;
    }
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  } while (performance.now() < deadlineAt);
  throw new Error(`Waited ${timeoutMs} ms in vain for: ${what}. Last: ${String(last)}`);
}

/** For tests of a time limit that must not apply: waits until it is over. To wait longer does no harm. */
export async function outlast(limitMs: number): Promise<void> {
  const startedAt = performance.now();
  await waitUntil(() => performance.now() - startedAt > limitMs);
}
