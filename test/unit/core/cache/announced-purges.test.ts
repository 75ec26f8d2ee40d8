// When a process may leave its peers out of a purge, because they know of it.
import { expect, it } from 'vitest';
import { AnnouncedPurges } from '../../../../core/cache/purging/announced-purges.ts';

it('knows a purge only by its URL and position together', () => {
  const purges = new AnnouncedPurges();
  purges.record('/a', 'op 1', 0);
  expect([purges.has('/a', 'op 1'), purges.has('/a', 'op 2'), purges.has('/b', 'op 1')]).toEqual([
    true,
    false,
    false,
  ]);
});

it("trusts no announcement until a peer's next notice of a bypass is overdue", () => {
  const purges = new AnnouncedPurges();
  purges.recordPeerBypass(10_000);
  const isTrusted = (sentAt: number) => [purges.record('/a', 'op 1', sentAt), purges.has('/a', 'op 1')][1];
  expect([9_000, 11_999, 12_000].map(isTrusted)).toEqual([false, false, true]);
});

it('has a bypass announced once a second, also after the clock was set back', () => {
  const purges = new AnnouncedPurges();
  expect([5_000, 5_999, 6_000, 0].map((nowMs) => purges.isBypassNoticeDue(nowMs))).toEqual([
    true,
    false,
    true,
    true,
  ]);
});
