// Single-flight: work that one request does for others, and what the others do if that request is canceled.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SingleFlight } from '../../../runtime/single-flight.ts';

const LIMIT_MS = 50;

describe('SingleFlight', () => {
  let together: SingleFlight<string>;
  beforeEach(() => {
    vi.useFakeTimers({ now: 0 });
    together = new SingleFlight<string>(Date.now, LIMIT_MS);
  });
  afterEach(() => void vi.useRealTimers());

  const notNeeded = () => Promise.reject(new Error('Somebody does it already'));

  it('lets the first request of a key do the work, and gives the others its result', async () => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const all = [
      together.run('a', () => promise),
      together.run('a', notNeeded),
      together.run('b', async () => 'other'),
    ];
    await vi.advanceTimersByTimeAsync(LIMIT_MS / 2);
    expect([together.isInFlight('a'), together.isInFlight('b')]).toEqual([true, false]);
    resolve('first');
    await vi.advanceTimersByTimeAsync(LIMIT_MS);
    expect(await Promise.all(all)).toEqual(['first', 'first', 'other']);
    expect([together.isInFlight('a'), together.size]).toEqual([false, 0]);
    expect(await together.run('a', async () => 'second')).toBe('second');
  });

  it('waits no longer than the limit if that request is gone, and starts the work again', async () => {
    const never = () => new Promise<string>(() => {});
    void together.run('a', never);
    void together.run('b', never);
    const waiting = together.run('a', notNeeded);
    await vi.advanceTimersByTimeAsync(LIMIT_MS - 1);
    expect(together.isInFlight('a')).toBe(true);
    await vi.advanceTimersByTimeAsync(LIMIT_MS);
    expect(await waiting).toBeNull();
    const next = together.run('a', async () => 'done');
    // The other lost work is forgotten, too.
    expect(together.size).toBe(1);
    expect(await next).toBe('done');
  });

  it('rejects only for the request that did the work; the others get null', async () => {
    const { promise, reject } = Promise.withResolvers<string>();
    const failing = expect(together.run('a', () => promise)).rejects.toThrow('broken');
    const others = together.run('a', notNeeded);
    reject(new Error('broken'));
    await failing;
    await vi.advanceTimersByTimeAsync(LIMIT_MS / 2);
    expect(await others).toBeNull();
  });
});
