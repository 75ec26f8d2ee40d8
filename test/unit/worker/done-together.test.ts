// Work that one request does for others, and what the others do if it is gone.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { DoneTogether } from '../../../runtime/done-together.ts';

const LIMIT_MS = 50;

describe('DoneTogether', () => {
  let together: DoneTogether<string>;
  beforeEach(() => {
    vi.useFakeTimers({ now: 0 });
    together = new DoneTogether<string>(Date.now, LIMIT_MS);
  });
  afterEach(() => void vi.useRealTimers());

  const notNeeded = () => Promise.reject(new Error('Somebody does it already'));

  it('lets the first request of a key do the work, and gives the others its result', async () => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const all = [
      together.result('a', () => promise),
      together.result('a', notNeeded),
      together.result('b', async () => 'other'),
    ];
    await vi.advanceTimersByTimeAsync(LIMIT_MS / 2);
    expect([together.isUnderWay('a'), together.isUnderWay('b')]).toEqual([true, false]);
    resolve('first');
    await vi.advanceTimersByTimeAsync(LIMIT_MS);
    expect(await Promise.all(all)).toEqual(['first', 'first', 'other']);
    expect([together.isUnderWay('a'), together.size]).toEqual([false, 0]);
    expect(await together.result('a', async () => 'second')).toBe('second');
  });

  it('waits no longer than the limit if that request is gone, and starts the work again', async () => {
    const never = () => new Promise<string>(() => {});
    void together.result('a', never);
    void together.result('b', never);
    const waiting = together.result('a', notNeeded);
    await vi.advanceTimersByTimeAsync(LIMIT_MS - 1);
    expect(together.isUnderWay('a')).toBe(true);
    await vi.advanceTimersByTimeAsync(LIMIT_MS);
    expect(await waiting).toBeNull();
    const next = together.result('a', async () => 'done');
    // The other lost work is forgotten, too.
    expect(together.size).toBe(1);
    expect(await next).toBe('done');
  });

  it('rejects only for the request that did the work; the others get null', async () => {
    const { promise, reject } = Promise.withResolvers<string>();
    const failing = expect(together.result('a', () => promise)).rejects.toThrow('broken');
    const others = together.result('a', notNeeded);
    reject(new Error('broken'));
    await failing;
    await vi.advanceTimersByTimeAsync(LIMIT_MS / 2);
    expect(await others).toBeNull();
  });
});
