// Prints the cells of the failover table whose names match, and exits with 1 if one exceeds its limits. With --rules, it
// prints what each matching rule saves in its cell.
// Usage: node test/scenarios/failover/print.ts [PATTERN] [--rules]
import { parseArgs } from 'node:util';
import { Build } from './build.ts';
import { CELLS } from './cells.ts';
import { violationsOf } from './limits.ts';
import { playCell, playRule } from './play.ts';
import { RULES, SWITCHES } from './rules.ts';

const { values, positionals } = parseArgs({
  options: { rules: { type: 'boolean' } },
  allowPositionals: true,
});
const [pattern = ''] = positionals;
const build = values.rules ? new Build(SWITCHES) : new Build();
try {
  if (values.rules) {
    for (const [name, rule] of Object.entries(RULES).filter(([name]) => name.match(pattern))) {
      const { on, off } = await playRule(build, name);
      console.log(`${name.padEnd(42)} ${rule.cell.padEnd(28)} ${rule.saves} ${on}, without it ${off}`);
    }
  } else {
    for (const cell of CELLS.filter(({ name }) => name.match(pattern))) {
      const costs = await playCell(build, cell);
      const violations = violationsOf(cell, costs);
      const figures = Object.entries(costs).map(([cost, count]) => `${cost} ${`${count}`.padEnd(3)}`);
      console.log(`${cell.name.padEnd(72)} ${figures.join(' ')} ${violations.join(', ') || 'ok'}`);
      if (violations.length > 0) process.exitCode = 1;
    }
  }
} finally {
  build.close();
}
