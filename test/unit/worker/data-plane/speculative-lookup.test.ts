// Speculative lookups: how many an isolate makes, which replies are used, and that the bodies of the others are
// released.
import { afterEach, expect, it, vi } from 'vitest';
import { SpeculativeLookupLimiter } from '../../../../core/cache/speculative-lookup-limiter.ts';
import { SpeculativeLookup } from '../../../../worker/data-plane/request/speculative-result.ts';
import type { Lookup, LookupOptions } from '../../../../worker/shards/cache-client.ts';

const QUERY = ['group', 'key'];
const OPTIONS = { key: 'key' } as LookupOptions;

afterEach(() => void vi.useRealTimers());

function earlyWith(decision: object, lease: object | null = null) {
  const releaseLease = vi.fn();
  const stream = { isCancelled: false, cancel: async () => Object.assign(stream, { isCancelled: true }) };
  const lookup = { type: 'decision', decision, lease, body: stream } as unknown as Lookup;
  const pending = Promise.resolve({ lookup, sentAt: 7, signature: QUERY, options: OPTIONS, releaseLease });
  return { stream, releaseLease, early: new SpeculativeLookup(pending) };
}

it('a fresh hit is used once, with the time at which it was requested, and keeps its body', async () => {
  const { early, stream } = earlyWith({ type: 'hit', refresh: false });
  expect(await early.take([...QUERY])).toMatchObject({ sentAt: 7 });
  early.drop();
  expect([await early.take(QUERY), stream.isCancelled]).toEqual([null, false]);
});

it.each([true, false])(
  'a hit with refresh: %s leaves a lookup for the lease to be made, or not',
  async (refresh) => {
    const { early } = earlyWith({ type: 'hit', refresh });
    expect(await early.take(QUERY)).toMatchObject({ sentAt: 7 });
    expect(early.staleOptions).toBe(refresh ? OPTIONS : null);
  },
);

it.each([
  ['another lookup', { type: 'hit', refresh: false }, ['reset group', 'key']],
  ['a stale response', { type: 'revalidate' }, QUERY],
])('%s is not used, and its body is released', async (_, decision, query) => {
  const { early, stream } = earlyWith(decision);
  expect([await early.take(query), stream.isCancelled]).toEqual([null, true]);
});

it('the body is released if the request ends before it arrives', async () => {
  const { early, stream } = earlyWith({ type: 'hit', refresh: false });
  early.drop();
  await expect.poll(() => stream.isCancelled).toBe(true);
});

it.each([
  ['is used if the configuration comes soon', 200, QUERY, true],
  ['is released if the configuration is late', 300, QUERY, false],
  ['is released if the configuration has changed the lookup', 0, ['other'], false],
])('the lease of a miss %s', async (_, afterMs, query, isUsed) => {
  vi.useFakeTimers();
  const { early, releaseLease } = earlyWith({ type: 'miss' }, { view: 1 });
  void early.expireLease();
  await vi.advanceTimersByTimeAsync(afterMs);
  expect((await early.take(query)) !== null).toBe(isUsed);
  await vi.advanceTimersByTimeAsync(1_000);
  early.drop();
  expect(await early.hasLease()).toBe(false);
  expect(releaseLease).toHaveBeenCalledTimes(isUsed ? 0 : 1);
});

it('an isolate makes one speculative lookup per key, for at most 32 keys a second', () => {
  const keys = new SpeculativeLookupLimiter();
  const claims = (nowMs: number) => Array.from({ length: 100 }, (_, i) => keys.claim(`${i >> 1}`, nowMs));
  expect(claims(0).slice(0, 4)).toEqual([true, false, true, false]);
  expect([claims(999), claims(1_000)].map((all) => all.filter(Boolean).length)).toEqual([0, 32]);
});
