// A time limit that is set again and again, with a clock of the test's own.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TimeLimit } from '../../../worker/runtime/waiting.ts';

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
  limit.allow(100);
  for (let i = 0; i < 5; i++) {
    vi.advanceTimersByTime(90);
    limit.allow(100);
  }
  expect(over).toEqual([]);
  vi.advanceTimersByTime(1_000);
  expect(over).toEqual([550]);
});

it('ends earlier if it is set to less time, and never after it is stopped', () => {
  const { limit, over } = limitOf();
  limit.allow(1_000);
  limit.allow(10);
  vi.advanceTimersByTime(2_000);
  expect(over).toEqual([10]);
  limit.allow(5);
  limit.stop();
  vi.advanceTimersByTime(10);
  expect(over).toEqual([10]);
});
