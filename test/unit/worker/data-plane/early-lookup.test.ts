// Speculative lookups: how many an isolate makes, which replies are used, and that the bodies of the others are
// released.
import { expect, it } from 'vitest';
import { EarlyKeys } from '../../../../core/cache/early-keys.ts';
import { EarlyLookup } from '../../../../worker/data-plane/request/early-lookup.ts';
import type { Lookup, LookupWish } from '../../../../worker/shards/cache-client.ts';

const QUESTION = ['group', 'key'];
const WISH = { key: 'key' } as LookupWish;

function earlyWith(decision: object) {
  const stream = { isCancelled: false, cancel: async () => Object.assign(stream, { isCancelled: true }) };
  const lookup = { type: 'decision', decision, body: stream } as unknown as Lookup;
  const asked = Promise.resolve({ lookup, askedAt: 7, question: QUESTION, wish: WISH });
  return { stream, early: new EarlyLookup(asked) };
}

it('a fresh hit is taken once, with the time at which it was asked, and keeps its body', async () => {
  const { early, stream } = earlyWith({ type: 'hit', refresh: false });
  expect(await early.take([...QUESTION])).toMatchObject({ askedAt: 7 });
  early.drop();
  expect([await early.take(QUESTION), stream.isCancelled]).toEqual([null, false]);
});

it.each([true, false])(
  'a hit with refresh: %s leaves a lookup for the lease to be made, or not',
  async (refresh) => {
    const { early } = earlyWith({ type: 'hit', refresh });
    expect(await early.take(QUESTION)).toMatchObject({ askedAt: 7 });
    expect(early.staleWish).toBe(refresh ? WISH : null);
  },
);

it.each([
  ['another question', { type: 'hit', refresh: false }, ['reborn group', 'key']],
  ['a stale response', { type: 'revalidate' }, QUESTION],
])('%s is not taken, and its body is let go', async (_, decision, question) => {
  const { early, stream } = earlyWith(decision);
  expect([await early.take(question), stream.isCancelled]).toEqual([null, true]);
});

it('the body is let go if the request ends before it comes', async () => {
  const { early, stream } = earlyWith({ type: 'hit', refresh: false });
  early.drop();
  await expect.poll(() => stream.isCancelled).toBe(true);
});

it('an isolate looks early once for each key, and for 32 keys a second', () => {
  const keys = new EarlyKeys();
  const claims = (nowMs: number) => Array.from({ length: 100 }, (_, i) => keys.claim(`${i >> 1}`, nowMs));
  expect(claims(0).slice(0, 4)).toEqual([true, false, true, false]);
  expect([claims(999), claims(1_000)].map((all) => all.filter(Boolean).length)).toEqual([0, 32]);
});
