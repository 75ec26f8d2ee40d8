// Linearizable reads on a single server, where the primary sees the views of the other replicas without asking them.
import { expect, it } from 'vitest';
import { put, Solo } from '../../../../support/replication/solo.ts';

/** A primary of three, which a backup has just confirmed. `views` are those of all replicas. */
function primaryBeside(views: (number | null)[], limits = {}): Solo {
  const solo = new Solo({ replicas: 3, limits: { localViewsOf: () => views, ...limits } });
  expect(isReadAtOnce(solo)).toBe(false);
  solo.confirmFrom(1);
  return solo;
}

const isReadAtOnce = (solo: Solo): boolean =>
  solo.request({ type: 'read', key: 'key', lease: 'none', level: 'linearizable' })?.type === 'rows';

it.each([
  [[0, 0, 0], true],
  [[0, 1, 0], true],
  [[0, 1, 1], false],
  [[0, null, 1], false],
  [[], false],
])('with the views %j, a read needs no confirm round: %s', (views, isAtOnce) => {
  const solo = primaryBeside(views);
  expect(isReadAtOnce(solo)).toBe(isAtOnce);
  expect(solo.sent().map(({ type }) => type)).toEqual(isAtOnce ? [] : ['confirm', 'confirm']);
});

it('stops at the moment at which a majority leaves its view', () => {
  const views = [0, 0, 1];
  const solo = primaryBeside(views);
  expect(isReadAtOnce(solo)).toBe(true);
  views[1] = 1;
  expect(isReadAtOnce(solo)).toBe(false);
});

it('lets a read wait behind a pending write', () => {
  const solo = primaryBeside([0, 0, 0]);
  solo.request({ type: 'command', reqId: 'write', command: put('key', 'value') });
  expect(isReadAtOnce(solo)).toBe(false);
});

it.each([{ suspectAfterMs: 1_000 }, { boundMs: 999 }])(
  'asks replicas that have been silent for %j',
  (limits) => {
    const solo = primaryBeside([0, 0, 0], limits);
    solo.now += 900;
    expect(isReadAtOnce(solo)).toBe(true);
    solo.now += 100;
    expect(isReadAtOnce(solo)).toBe(false);
  },
);
