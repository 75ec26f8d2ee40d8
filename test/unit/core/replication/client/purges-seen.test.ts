// How fresh a lookup must be after a purge through the same isolate.
import { describe, expect, it } from 'vitest';
import { createPurgesSeen } from '../../../../../core/replication/client/purges-seen.ts';
import { atLeast, type ReadRequirement } from '../../../../../core/replication/client/read-level.ts';
import type { Viewstamp } from '../../../../../core/replication/state/viewstamp.ts';

const early = { view: 1, op: 9 };
const late = { view: 2, op: 13 };
/** From before a storage was put back. */
const foreign = { view: 7, op: 3 };

describe('atLeast', () => {
  it.each<[ReadRequirement, Viewstamp | null, ReadRequirement]>([
    [{ level: 'linearizable' }, late, { level: 'linearizable' }],
    [{ level: 'any' }, late, { level: 'any' }],
    [{ level: 'bounded' }, null, { level: 'bounded' }],
    [{ level: 'bounded' }, early, { level: 'session', seen: early }],
    [{ level: 'session', seen: early }, null, { level: 'session', seen: early }],
    [{ level: 'session', seen: early }, late, { level: 'session', seen: late }],
    [{ level: 'session', seen: late }, early, { level: 'session', seen: late }],
    [{ level: 'session', seen: foreign }, late, { level: 'session', seen: late }],
  ])('of %j after a purge at %j is %j', (need, purge, expected) => {
    expect(atLeast(need, purge)).toEqual(expected);
  });
});

describe('the purges that an isolate has seen', () => {
  it('the newest purge of each group is kept', () => {
    const seen = createPurgesSeen();
    expect(seen.lastIn('a')).toBeNull();
    seen.record('a', late);
    seen.record('a', early);
    seen.record('b', early);
    expect([seen.lastIn('a'), seen.lastIn('b')]).toEqual([late, early]);
  });

  it('the number of groups is limited', () => {
    const seen = createPurgesSeen();
    for (let i = 0; i < 5_000; i++) seen.record(`g${i}`, early);
    const kept = Array.from({ length: 5_000 }, (_, i) => seen.lastIn(`g${i}`)).filter(
      (mark) => mark !== null,
    );
    expect(kept.length).toBeLessThanOrEqual(1_024);
    expect(seen.lastIn('g4999')).toEqual(early);
  });
});
