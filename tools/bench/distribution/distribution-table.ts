// The distribution report as text: for each size and weight pattern, a table of balance and movement, and one of cost.

import { bytesText } from '../report/number-row.ts';
import { environmentText, tableOf } from '../report/numbers-table.ts';
import { reportText } from '../report/terminal-text.ts';
import type { DistributionReport } from './run-distribution.ts';
import { MODEL_NOTE, type ShownRow, shownRows } from './shown-rows.ts';

const percent = (ratio: number): string => `${(100 * ratio).toFixed(2)} %`;

const BALANCE_HEAD = [
  'strategy',
  'peak load,\nuniform',
  'peak load,\nZipf',
  'peak load,\nexact',
  'keys moved\non add',
  'keys moved\non remove',
  'excess\nmoves',
];

const balanceRow = ({ label, uniform, zipf, arcs, onAdd, onRemove }: ShownRow): string[] => [
  label,
  uniform.max.toFixed(3),
  zipf.max.toFixed(2),
  arcs ? arcs.max.toFixed(3) : '–',
  onAdd ? percent(onAdd.moved) : '–',
  onRemove ? percent(onRemove.moved) : '–',
  onAdd && onRemove ? percent(Math.max(onAdd.needless, onRemove.needless)) : '–',
];

function costRows({ label, pickNs, buildMs, memoryBytes }: ShownRow): string[][] {
  if (pickNs === undefined || buildMs === undefined || memoryBytes === undefined) return [];
  return [
    [label, `${pickNs.toFixed(0)} ns`, `${buildMs.toFixed(buildMs < 10 ? 2 : 0)} ms`, bytesText(memoryBytes)],
  ];
}

const titleOf = ({ backends, weights }: ShownRow): string => `${backends} backends, weights ${weights}`;

export function distributionTable(report: DistributionReport): string {
  const { environment, keys, programs } = report;
  const rows = shownRows(report);
  const parts = [
    `Distribution: ${keys.count} keys of ${keys.length} characters.`,
    environmentText(environment),
  ];
  for (const title of new Set(rows.map(titleOf))) {
    const group = rows.filter((row) => titleOf(row) === title);
    const ideal = group.find(({ onAdd }) => onAdd);
    const best =
      ideal?.onAdd && ideal.onRemove
        ? ` (ideally ${percent(ideal.onAdd.ideal)} of the keys move on add, ${percent(ideal.onRemove.ideal)} on remove)`
        : '';
    parts.push(
      `\n${title}${best}`,
      tableOf(BALANCE_HEAD, group.map(balanceRow)),
      tableOf(['strategy', 'lookup time', 'build time', 'memory'], group.flatMap(costRows)),
    );
  }
  return reportText([
    ...parts,
    "\npeak load: the busiest backend's traffic relative to its fair share. Compare only within a column.",
    '  uniform: each key is requested once. This includes sampling noise, which the row of random shows.',
    `  Zipf: the same keys, some of them hot (exponent ${keys.zipfExponent}).`,
    '  exact: computed from the ring or lookup table, without sampling noise.',
    'excess moves: keys that move between two backends, neither of which was added or removed.',
    'A row with a version is the installed program, of which only the balance is measured.',
    MODEL_NOTE,
    ...programs.skipped.map(({ name, reason }) => `${name} is not measured: ${reason}.`),
  ]);
}
