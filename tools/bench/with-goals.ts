// Adds `--goals` to a lab that users run too. Its report leaves out the goals of development unless they are asked for.
import type { Lab } from './define-lab.ts';
import { goalsPlot } from './report/goals-plot.ts';
import { numbersTable } from './report/numbers-table.ts';

export function withGoals(name: string, lab: Lab): Lab {
  return {
    ...lab,
    addOptions(command) {
      lab.addOptions?.(command);
      command.option('--goals', 'also show the goals of development, and whether they are met');
    },
    async run(flags, own: { readonly goals?: boolean }) {
      const result = await lab.run(flags, own);
      const { numbers = [] } = result.report;
      if (!own.goals || numbers.length === 0) return result;
      const plot = goalsPlot(name, numbers);
      const plots = plot ? [...result.plots, plot] : result.plots;
      return { ...result, numbers, plots, table: `${result.table}\n\n${numbersTable(numbers)}` };
    },
  };
}
