// The bill as a table of text.
import Table from 'cli-table3';
import type { Bill, Line } from './bill.ts';

const PLAIN = { style: { head: [], border: [], compact: true } };
/** Lines that cost nothing are left out. */
const FREE_LINES_MAX = 3;

export function billTable({ total, floor, lines }: Bill): string {
  const table = new Table({
    head: ['a month', 'amount', '$'],
    ...PLAIN,
    colAligns: ['left', 'right', 'right'],
  });
  const charged = lines.filter(({ dollars }) => dollars > 0);
  const free = lines.filter(({ dollars }) => dollars === 0).slice(0, FREE_LINES_MAX);
  table.push(
    ...[...charged, ...free].map(rowOf),
    [{ colSpan: 3, content: 'fixed costs: what any Worker pays for these requests' }],
    ...floor.map(rowOf),
    ['in all', '', total.toFixed(2)],
  );
  return table.toString();
}

const rowOf = ({ name, amount, unit, dollars }: Line): string[] => [
  name,
  `${amountText(amount)} ${unit}`,
  dollars.toFixed(2),
];

function amountText(amount: number): string {
  if (amount >= 1e6) return `${(amount / 1e6).toFixed(1)} million`;
  return amount.toLocaleString('en-US');
}
