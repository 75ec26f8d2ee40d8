// Formats the estimated bill as a text table.
import Table from 'cli-table3';
import type { Bill, Line } from './bill.ts';

const PLAIN = { style: { head: [], border: [], compact: true } };
/** At most this many lines that cost nothing are shown. */
const FREE_LINES_MAX = 3;

/** The first bill decides the order of the lines. */
export function billTable(near: Bill, worldwide: Bill): string {
  const table = new Table({
    head: ['a month', 'in one location', '$', 'worldwide', '$'],
    ...PLAIN,
    colAligns: ['left', 'right', 'right', 'right', 'right'],
  });
  const rowOf = (name: string): string[] => [name, ...cellsOf(near, name), ...cellsOf(worldwide, name)];
  const all = [...near.lines, ...worldwide.lines];
  const charged = namesOf(all.filter(({ dollars }) => dollars > 0));
  const free = namesOf(all).filter((name) => !charged.includes(name));
  table.push(
    ...[...charged, ...free.slice(0, FREE_LINES_MAX)].map(rowOf),
    [{ colSpan: 5, content: 'fixed costs: what any Worker pays for these requests' }],
    ...namesOf(near.floor).map(rowOf),
    ['in all', '', near.total.toFixed(2), '', worldwide.total.toFixed(2)],
  );
  return table.toString();
}

const namesOf = (lines: readonly Line[]): string[] => [...new Set(lines.map(({ name }) => name))];

function cellsOf({ lines, floor }: Bill, name: string): string[] {
  const line = [...lines, ...floor].find((one) => one.name === name);
  return line ? [`${amountText(line.amount)} ${line.unit}`, line.dollars.toFixed(2)] : ['', ''];
}

function amountText(amount: number): string {
  if (amount >= 1e6) return `${(amount / 1e6).toFixed(1)} million`;
  return amount.toLocaleString('en-US');
}
