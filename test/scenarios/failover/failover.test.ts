// No incident costs more than its limits allow, and every rule that no setting promises earns its place.
import { afterAll, expect, it } from 'vitest';
import { FOR_RELEASE, forReleaseUnless } from '../../support/runner/tiers.ts';
import { Build } from './build.ts';
import { CELLS } from './cells.ts';
import { violationsOf } from './limits.ts';
import { playCell, playRule } from './play.ts';
import { FAIR_PRICE, RULES, SWITCHES } from './rules.ts';

const QUICK = /^restart (fallback\+probes|breaker\+probes|maxInFlight) @one/;

const [build, switched] = [new Build(), new Build(SWITCHES)];
afterAll(() => {
  build.close();
  switched.close();
});

/** CI plays each incident with each option in one of the three layouts, which take turns. */
const isInCi = (index: number): boolean => index % 3 === Math.floor(index / 3) % 3;

for (const [index, cell] of CELLS.entries()) {
  it(cell.name, QUICK.test(cell.name) ? {} : forReleaseUnless(isInCi(index)), async () => {
    expect(violationsOf(cell, await playCell(build, cell))).toEqual([]);
  });
}

it.each(Object.keys(RULES))('this rule saves requests: %s', FOR_RELEASE, async (name) => {
  const { on, off } = await playRule(switched, name);
  expect(off - on).toBeGreaterThan(FAIR_PRICE);
});
