// The arithmetic of the lab of stored keys; a whole run needs the whole product.
import { describe, expect, it } from 'vitest';
import { type AggregateRound, delayOf } from '../../../../tools/bench/stored/aggregates.ts';

describe('the delay of writes', () => {
  const round = (alone: number, during: number): AggregateRound => ({
    aggregateMs: [],
    // One write in a hundred may take any time.
    aloneMs: [900, ...Array.from({ length: 99 }, () => alone)],
    duringMs: [...Array.from({ length: 99 }, () => during), 700],
  });

  it('is what aggregates add in the same round, so a slow moment of the machine does not count', () => {
    expect(delayOf([round(2, 7), round(300, 305), round(2, 90)])).toBe(5);
  });
});
