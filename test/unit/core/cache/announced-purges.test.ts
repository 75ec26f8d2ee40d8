// When a process must tell its peers of the purge after a write.
import { expect, it } from 'vitest';
import { AnnouncedPurges } from '../../../../core/cache/purging/announced-purges.ts';

const USE = { lastUse: 'first', isCopyless: false, copyMs: 5_000 };
const PURGE = { key: '/a', ownersSince: 0, use: USE, hasGrace: false };
const COPYLESS = { ...PURGE, key: '/b', use: { ...USE, isCopyless: true } };

it.each([
  ['the same again', {}, false],
  ['the same again with a grace period', { hasGrace: true }, false],
  ['a URL that was used since', { use: { ...USE, lastUse: 'second' } }, true],
  ['another URL', { key: '/b' }, true],
  ['a URL without copies', COPYLESS, false],
  ['a URL without copies, but with a grace period', { ...COPYLESS, hasGrace: true }, true],
  ['a purge that the shard has not confirmed', { key: '/b', use: undefined }, true],
])('after one announcement, %s', (_, change, isNeeded) => {
  const purges = new AnnouncedPurges();
  purges.record(PURGE, 0);
  purges.record({ ...PURGE, key: '/c', use: undefined }, 0);
  expect(purges.isNeeded({ ...PURGE, ...change }, 0)).toBe(isNeeded);
});

it("has every URL announced after each step of a resize, until its former shard's copies have ended", () => {
  const purges = new AnnouncedPurges();
  for (const [ownersSince, seenAt] of [
    [3, 0],
    [4, 60_000],
  ] as const) {
    const purge = { ...COPYLESS, ownersSince };
    purges.record({ ...purge, key: '/first' }, seenAt);
    expect([0, 5_000, 5_001].map((ms) => purges.isNeeded(purge, seenAt + ms))).toEqual([true, true, false]);
  }
});

it("trusts neither the shard nor an announcement while a peer's fetch without a lease may be reused", () => {
  const purges = new AnnouncedPurges();
  purges.record(PURGE, 0);
  purges.recordNotice(10_000, 5_000);
  expect([16_999, 17_000].map((nowMs) => purges.isNeeded(COPYLESS, nowMs))).toEqual([true, false]);
  const isNeededAfter = (sentAt: number) => [purges.record(PURGE, sentAt), purges.isNeeded(PURGE, 20_000)][1];
  expect([16_999, 17_000].map(isNeededAfter)).toEqual([true, false]);
});

it('has a notice sent once a second, also after the clock was set back', () => {
  const purges = new AnnouncedPurges();
  expect([5_000, 5_999, 6_000, 0].map((nowMs) => purges.isNoticeDue(nowMs))).toEqual([
    true,
    false,
    true,
    true,
  ]);
});
