// No incident costs more than its limits allow, and every rule that no setting promises earns its place.
import { afterAll, expect, it } from 'vitest';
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

for (const cell of CELLS) {
  it(cell.name, { tags: QUICK.test(cell.name) ? [] : ['slow'] }, async () => {
    expect(violationsOf(cell, await playCell(build, cell))).toEqual([]);
  });
}

it.each(Object.keys(RULES))('this rule saves requests: %s', { tags: 'slow' }, async (name) => {
  const { on, off } = await playRule(switched, name);
  expect(off - on).toBeGreaterThan(FAIR_PRICE);
});
