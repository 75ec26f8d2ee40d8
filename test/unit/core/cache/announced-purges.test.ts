// When a process must tell its peers of a purge, although the shard knows of no copy.
import { expect, it } from 'vitest';
import { AnnouncedPurges } from '../../../../core/cache/purging/announced-purges.ts';

it('has each shard map announced once', () => {
  const purges = new AnnouncedPurges();
  const unannounced = () => [0, 3, 4].filter((epoch) => purges.mayPeersHaveUnknownCopies(epoch, 0));
  expect(unannounced()).toEqual([3, 4]);
  for (const epoch of [3, 0]) purges.recordAnnounced(epoch);
  expect(unannounced()).toEqual([4]);
});

it("has every purge announced while a peer's fetch without a lease may be reused", () => {
  const purges = new AnnouncedPurges();
  purges.recordNotice(10_000, 5_000);
  expect([16_999, 17_000].map((nowMs) => purges.mayPeersHaveUnknownCopies(0, nowMs))).toEqual([true, false]);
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
