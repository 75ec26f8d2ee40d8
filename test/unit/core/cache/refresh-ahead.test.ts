// When hits from memory renew their group's copies in the background.
import { describe, expect, it } from 'vitest';
import { RefreshAheadSchedule } from '../../../../core/cache/memory/refresh-ahead.ts';
import { seededRandom } from '../../../../core/random.ts';

const BOUND_MS = 5_000;
const SECONDS = 2_000;

/** Simulates random arrivals. A request that finds the bound expired waits, and also calls the shard. */
function play(perSecond: number, roundTripMs: number, ageMs = 500) {
  const random = seededRandom(1);
  const pace = new RefreshAheadSchedule();
  const pendingSince: number[] = [];
  const counts = { hits: 0, waits: 0, renewals: 0 };
  const gapMs = () => (-1_000 * Math.log(1 - random.next())) / perSecond;
  let until = 0;
  for (let nowMs = 0; nowMs < SECONDS * 1_000; nowMs += gapMs()) {
    while (pendingSince.length > 0 && (pendingSince[0] as number) + roundTripMs <= nowMs) {
      const sentAt = pendingSince.shift() as number;
      until = sentAt + BOUND_MS - ageMs;
      pace.recordReply('g', { roundTripMs, until, boundMs: BOUND_MS }, sentAt + roundTripMs);
    }
    const waits = nowMs >= until;
    const renews = !waits && pace.recordHitAndCheckDue('g', nowMs);
    counts[waits ? 'waits' : 'hits'] += 1;
    if (renews) counts.renewals += 1;
    if (waits || renews) pendingSince.push(nowMs);
  }
  return counts;
}

describe('renewals in the background', () => {
  it.each([
    [4, 240],
    [10, 20],
    [10, 240],
    [100, 400],
  ])(
    'spare 99 %% of %i hits a second a wait of %i ms, for a call in two seconds',
    (perSecond, roundTripMs) => {
      const { hits, waits, renewals } = play(perSecond, roundTripMs);
      expect(waits / hits).toBeLessThan(0.01);
      expect(renewals).toBeLessThan(SECONDS / 2);
    },
  );

  it('are not made for a shard on the same machine', () => {
    expect([play(10, 4).renewals, play(10, 5).renewals > 0]).toEqual([0, true]);
  });

  it('are not made by a quiet isolate', () => {
    const { hits, renewals } = play(0.1, 240);
    expect([hits > 20, renewals]).toEqual([true, 0]);
  });

  it('are made at most three times within a bound if the shard does not reply', () => {
    const pace = new RefreshAheadSchedule();
    pace.recordReply('g', { roundTripMs: 3_000, until: 2_000, boundMs: BOUND_MS }, 0);
    const due = Array.from({ length: BOUND_MS + 2 }, (_, nowMs) => pace.recordHitAndCheckDue('g', nowMs));
    expect(due.filter(Boolean)).toHaveLength(3);
  });
});
