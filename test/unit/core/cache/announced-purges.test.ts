// When a process must tell its peers of the purge after a write.
import { expect, it } from 'vitest';
import { AnnouncedPurges } from '../../../../core/cache/purging/announced-purges.ts';

const PURGE = { key: '/a', ownersSince: 3, lastUse: 'first', isCopyless: false };

it.each([
  ['the same again', {}, false],
  ['a URL that was used since', { lastUse: 'second' }, true],
  ['another URL', { key: '/b' }, true],
  ['a URL without copies', { key: '/b', isCopyless: true }, false],
  ['a URL without copies in a newer shard map', { ownersSince: 4, isCopyless: true }, true],
  ['a URL of which the shard has said nothing', { key: '/b', lastUse: undefined }, true],
])('after one announcement, %s', (_, change, isNeeded) => {
  const purges = new AnnouncedPurges();
  purges.record(PURGE, 0);
  purges.record({ ...PURGE, key: '/c', ownersSince: 0 }, 0);
  expect(purges.isNeeded({ ...PURGE, ...change }, 0)).toBe(isNeeded);
});

it("trusts neither the shard nor an announcement while a peer's fetch without a lease may be reused", () => {
  const purges = new AnnouncedPurges();
  purges.record(PURGE, 0);
  purges.recordNotice(10_000, 5_000);
  const copyless = { ...PURGE, isCopyless: true };
  expect([16_999, 17_000].map((nowMs) => purges.isNeeded(copyless, nowMs))).toEqual([true, false]);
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
