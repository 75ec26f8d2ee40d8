// A transfer repeats a failed call for half a minute, however long each failure takes.
import { afterEach, expect, it, vi } from 'vitest';
import { withRetries } from '../../../local/backup/with-retries.ts';
import { ApiError } from '../../../worker/api/client.ts';

afterEach(() => vi.useRealTimers());

it.each([0, 9_000])('gives up with the cause if each call fails after %i ms', async (callMs) => {
  vi.useFakeTimers();
  const cause = new ApiError(503, 'the cause');
  const failedAt: number[] = [];
  const call = async () => {
    vi.advanceTimersByTime(callMs);
    failedAt.push(performance.now());
    throw cause;
  };
  const ended = withRetries(call, () => {}).catch((error: unknown) => error);
  await vi.runAllTimersAsync();
  expect(await ended).toBe(cause);
  const repeatedMs = Math.max(...failedAt) - Math.min(...failedAt);
  expect(repeatedMs).toBeGreaterThan(25_000);
  expect(repeatedMs).toBeLessThanOrEqual(30_000);
});
