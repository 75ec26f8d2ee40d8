// The figures of the shards lab: ratios of contenders that took turns in one run, with the design's goals.

import type { Round } from '../harness/summarize.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { median } from '../support/statistics.ts';
import type { ContenderName } from './contenders.ts';

/** The results with one number of connections: the rounds of each contender, in the same order. */
export interface Measured {
  readonly connections: number;
  readonly rounds: ReadonlyMap<ContenderName, readonly Round[]>;
}

interface Goal {
  readonly name: ContenderName;
  readonly against: ContenderName;
  /** The goals: the minimum ratio to the requests per second of `against`, by number of connections. */
  readonly atLeast: Readonly<Record<number, number>>;
}

const GOALS: readonly Goal[] = [
  {
    name: 'KV write, quorum of 3',
    against: 'SQLite write by one call',
    atLeast: { 32: 0.8, 128: 1.3 },
  },
  { name: 'KV read, bounded', against: 'SQLite read by one call', atLeast: { 32: 0.9, 128: 0.9 } },
  { name: 'KV read, linearizable', against: 'SQLite read by one call', atLeast: { 32: 0.3, 128: 0.6 } },
  { name: 'cache hit, shard', against: 'SQLite read by one call', atLeast: { 32: 0.8 } },
  { name: 'cache hit, memory', against: 'constant response', atLeast: { 32: 0.65 } },
  { name: 'cache hit, memory', against: 'cache hit, shard', atLeast: { 32: 2 } },
];

/** The medians of the ratios, which are computed within each round. */
export function numbersOf(measured: readonly Measured[]): NumberRow[] {
  return GOALS.flatMap(({ name, against, atLeast }) =>
    measured.map(({ connections, rounds }) => {
      const goal = atLeast[connections];
      const base = rounds.get(against) ?? [];
      const ratios = (rounds.get(name) ?? []).map(
        ({ perSecond }, i) => perSecond / (base[i]?.perSecond ?? Number.NaN),
      );
      const figure = `${name} against ${against}, ${connections} connections`;
      const ratio = median(ratios);
      return goal === undefined ? row(figure, ratio, '×') : row(figure, ratio, '×', '≥', goal);
    }),
  );
}
