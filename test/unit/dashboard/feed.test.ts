// The dashboard's polling: only while a view is shown, never twice at once, and keeping the last value.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Feed } from '../../../dashboard/api/feed.ts';
import { ApiError } from '../../../worker/api/client.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Counts its reads; each one settles when the test lets it. */
function heldReading() {
  const waiting: ((result: number | Error) => void)[] = [];
  const read = () =>
    new Promise<number>((resolve, reject) => {
      waiting.push((result) => (result instanceof Error ? reject(result) : resolve(result)));
    });
  const settle = async (value: number | Error) => {
    waiting.shift()?.(value);
    await vi.advanceTimersByTimeAsync(0);
  };
  return { read, settle, waiting };
}

it('reads while it is watched, and stops after that', async () => {
  let readings = 0;
  const feed = new Feed(1_000, async () => ++readings);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(readings).toBe(0);
  const end = feed.subscribe(() => {});
  await vi.advanceTimersByTimeAsync(2_500);
  expect([readings, feed.loaded.value]).toEqual([3, 3]);
  end();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(readings).toBe(3);
});

it('reads once more after a change that came while it was reading', async () => {
  const { read, settle, waiting } = heldReading();
  const feed = new Feed(60_000, read);
  feed.subscribe(() => {});
  feed.refresh();
  expect(waiting).toHaveLength(1);
  await settle(1);
  expect([feed.loaded.value, waiting.length]).toEqual([1, 1]);
  await settle(2);
  expect([feed.loaded.value, waiting.length]).toEqual([2, 0]);
});

it('keeps what it knew when a reading fails, unless the session has ended', async () => {
  const { read, settle } = heldReading();
  const feed = new Feed(1_000, read);
  feed.subscribe(() => {});
  await settle(1);
  await vi.advanceTimersByTimeAsync(1_000);
  const error = new ApiError(503, 'no');
  await settle(error);
  expect(feed.loaded).toEqual({ value: 1, error });
  await vi.advanceTimersByTimeAsync(1_000);
  await settle(new ApiError(401, 'no'));
  expect(feed.loaded).toEqual({ value: null, error: null });
});

it('polls rarely in a hidden tab', async () => {
  let readings = 0;
  const feed = new Feed(
    1_000,
    async () => ++readings,
    () => true,
  );
  feed.subscribe(() => {});
  await vi.advanceTimersByTimeAsync(19_000);
  expect(readings).toBe(1);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(readings).toBe(2);
});

it.each([
  [false, 'secret'],
  [true, null],
])('a response in flight, with sign-out %s, leaves the value %s', async (signsOut, value) => {
  const response = Promise.resolve('secret');
  const feed = new Feed(1_000, () => response);
  feed.refresh();
  if (signsOut) feed.reset();
  await response;
  expect(feed.loaded.value).toBe(value);
});
