// A time limit that is set again and again, with a clock of the test's own.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { IdleTimeout, TimeLimit } from '../../../runtime/waiting.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function limitOf() {
  const startedAt = Date.now();
  const over: number[] = [];
  const limit = new TimeLimit(Date.now, () => over.push(Date.now() - startedAt));
  return { limit, over };
}

it('is over once, counted from the last time it was set', () => {
  const { limit, over } = limitOf();
  limit.reset(100);
  for (let i = 0; i < 5; i++) {
    vi.advanceTimersByTime(90);
    limit.reset(100);
  }
  expect(over).toEqual([]);
  vi.advanceTimersByTime(1_000);
  expect(over).toEqual([550]);
});

it('ends earlier if it is set to less time, and never after it is stopped', () => {
  const { limit, over } = limitOf();
  limit.reset(1_000);
  limit.reset(10);
  vi.advanceTimersByTime(2_000);
  expect(over).toEqual([10]);
  limit.reset(5);
  limit.stop();
  vi.advanceTimersByTime(10);
  expect(over).toEqual([10]);
});

it('limits each pause of a transfer, not their sum, with one timer', async () => {
  const pauses = new IdleTimeout();
  for (let i = 0; i < 5; i++) {
    const piece = Promise.withResolvers<number>();
    const waited = pauses.within(piece.promise, 100);
    vi.advanceTimersByTime(90);
    piece.resolve(i);
    expect([await waited, vi.getTimerCount()]).toEqual([i, 1]);
  }
  // The time between two waits does not count.
  vi.advanceTimersByTime(1_000);
  await expect(pauses.within(Promise.reject(new Error('reset')), 100)).rejects.toThrow('reset');
  const stalled = pauses.within(new Promise(() => {}), 100);
  vi.advanceTimersByTime(100);
  expect(await stalled).toBeNull();
});
