// The world lab: what distance does to hits, to the objects and to the bill. It runs the product's own code as many
// isolates in many data centers, with assumed round trips and on virtual time.
import type { Command } from 'commander';
import { MEASURED_CONFIG } from '../../cost/measure/events.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { describeEnvironment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { InputError } from '../support/input-error.ts';
import { namedList } from '../support/list-options.ts';
import { play, type WorldRunResult } from './play.ts';
import { SCENARIOS, type Scenario } from './scenarios.ts';

export interface WorldFlags {
  readonly scenario?: readonly Scenario[];
}

export interface WorldReport extends LabReport<'world'> {
  readonly simulated: true;
  readonly runs: readonly (WorldRunResult & { readonly scenario: string; readonly summary: string })[];
}

export function addWorldOptions(command: Command): void {
  command.option(
    '--scenario <list>',
    'which of the workloads below (default: all)',
    namedList('scenario', SCENARIOS),
  );
}

export async function runWorld(options: LabOptions & WorldFlags): Promise<WorldReport> {
  const { quick, seed, progress, scenario: scenarios = SCENARIOS } = options;
  const environment = describeEnvironment({ quick, seed }, ['workerd']);
  const runs: WorldReport['runs'][number][] = [];
  const numbers: NumberRow[] = [];
  for (const { name, summary, run } of scenarios) {
    const rows = await run({
      quick,
      async play(site, config = MEASURED_CONFIG) {
        progress(`world: ${name}, ${site.rps} requests/s`);
        const played = await play(site, config, seed);
        runs.push({ scenario: name, summary, ...played });
        return played;
      },
    });
    numbers.push(...rows);
  }
  if (runs.length === 0) throw new InputError('These scenarios do not run with --quick');
  // Requests that fail would flatter the other figures.
  const failed = runs.reduce((sum, run) => sum + run.failed, 0);
  numbers.push(row('requests that failed', failed, 'count', '≤', 0));
  return { lab: 'world', simulated: true, environment, runs, numbers };
}
