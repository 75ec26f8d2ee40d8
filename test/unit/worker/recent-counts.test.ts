// The budget of time that plain INFO commands share.
import { expect, it } from 'vitest';
import { RecentCounts } from '../../../worker/kv/redis/recent-counts.ts';

/** A pool of five clients connects every second, 600 times. */
async function countsMade(countMs: number) {
  const recent = new RecentCounts();
  let [nowMs, made] = [0, 0];
  const count = async () => {
    await null;
    nowMs += countMs;
    return [{ count: ++made }];
  };
  for (let i = 0; i < 600; i++, nowMs += 1_000)
    await Promise.all([1, 2, 3, 4, 5].map(() => recent.refresh('app', count, () => nowMs)));
  expect(recent.of('other')).toBeUndefined();
  return recent.of('app')?.[0]?.count;
}

it('counts a small database each time, and a large one rarely', async () => {
  expect([await countsMade(5), await countsMade(3_000)]).toEqual([600, 3]);
});
