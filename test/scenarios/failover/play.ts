// Plays cells of the failover table.
import type { Build } from './build.ts';
import { CELLS, type Cell, siteOf } from './cells.ts';
import { type Costs, costsOf } from './costs.ts';
import { RULES } from './rules.ts';

export async function playCell(build: Build, cell: Cell, withoutRule = ''): Promise<Costs> {
  const site = { ...siteOf(cell), withoutRule };
  return costsOf(site, await build.play(site));
}

/** The cost of the rule's cell with the rule, and without it. The build must have the switches. */
export async function playRule(build: Build, name: string): Promise<Record<'on' | 'off', number>> {
  const rule = RULES[name];
  const cell = CELLS.find((one) => one.name === rule?.cell);
  if (rule === undefined || cell === undefined) throw new Error(`There is no cell for the rule "${name}"`);
  const [on, off] = [await playCell(build, cell), await playCell(build, cell, name)];
  return { on: on[rule.saves], off: off[rule.saves] };
}
