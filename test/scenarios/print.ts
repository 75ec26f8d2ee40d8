// Prints the origin fetches and the longest wait of the cells whose names match a regular expression.
// Usage: node test/scenarios/print.ts [PATTERN] [--trace] [--calls]
import { parseArgs } from 'node:util';
import { CELLS } from './coalescing/cells.ts';
import { playCells } from './run.ts';
import { type Cell, type Outcome, violationsOf } from './scenario.ts';

const { values, positionals } = parseArgs({
  options: { trace: { type: 'boolean' }, calls: { type: 'boolean' } },
  allowPositionals: true,
});
const cells = CELLS.filter(({ name }) => name.match(positionals[0] ?? ''));
const outcomes = await playCells(cells, values.calls);
const outcomeOf = ({ name }: Cell) => outcomes[name] as Outcome;
const fails = (cell: Cell): boolean => violationsOf(cell, outcomeOf(cell)).length > 0;

function figuresOf(cell: Cell): string {
  const [{ fetches, waitMs }, { layout, limits }] = [outcomeOf(cell), cell];
  return `${fails(cell) ? '✗' : ' '} ${layout.name} ${fetches}/${waitMs} (${limits.fetches}/${limits.waitMs})`.padEnd(
    30,
  );
}

for (const [{ name }, row] of Map.groupBy(cells, ({ scenario }) => scenario)) {
  console.log(`${row.map(figuresOf).join('')}${name}`);
  for (const cell of row) {
    const { wrong, trace } = outcomeOf(cell);
    const lines = values.trace || values.calls ? [...trace, ...wrong] : wrong.slice(0, 1);
    for (const line of lines) console.log(`    ${cell.layout.name}: ${line}`);
  }
}
console.log(
  `Fetches/longest wait in ms (limits). ${cells.filter(fails).length} of ${cells.length} cells fail.`,
);
