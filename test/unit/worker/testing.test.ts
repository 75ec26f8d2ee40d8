// The check that users have for their reducers.
import { describe, expect, it } from 'vitest';
import { checkReducer, type Reducer } from '../../../worker/testing.ts';

const ENTRIES = ['0.1', '0.2', '0.3', 'none', '7'].map((value, i) => ({ key: `k${i}`, value }));
const numbers = (value: string) => (value === 'none' ? undefined : Number(value));

describe('the check of a reducer', () => {
  it('gives the result if it is the same in all orders', () => {
    const range: Reducer<{ least: number; most: number }> = {
      map: ({ value }) => (value === 'none' ? undefined : { least: Number(value), most: Number(value) }),
      merge: (a, b) => ({ most: Math.max(a.most, b.most), least: Math.min(a.least, b.least) }),
    };
    expect(checkReducer(range, ENTRIES)).toEqual({ least: 0.1, most: 7 });
    expect(checkReducer(range, [])).toBeUndefined();
  });

  it.each<[string, Reducer<number>]>([
    ['the last value', { map: ({ value }) => numbers(value), merge: (_, b) => b }],
    ['an average of averages', { map: ({ value }) => numbers(value), merge: (a, b) => (a + b) / 2 }],
    ['a sum of fractions', { map: ({ value }) => numbers(value), merge: (a, b) => a + b }],
  ])('refuses %s', (_, reducer) => {
    expect(() => checkReducer(reducer, ENTRIES)).toThrow(
      /^The result depends on the order of the entries: it is /,
    );
  });
});
