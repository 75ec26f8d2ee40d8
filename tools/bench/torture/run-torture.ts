// The torture lab: its flags, and one report of its scenarios.
import type { Command } from 'commander';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { describeEnvironment } from '../report/environment.ts';
import { namedList, numberWithin } from '../support/list-options.ts';
import { type ResizingFigures, runResizing } from './run-resizing.ts';
import { runStorage, type StorageFigures } from './run-storage.ts';

export const SCENARIOS = [
  {
    name: 'storage',
    summary: 'HTTP and Redis clients, locks and a watch; kills at random, hibernation, export and restore',
  },
  {
    name: 'resizing',
    summary: 'transfers, counters, locks and a watch while shards go 1 → 4 → 2; kills in each phase of a job',
  },
] as const;

export interface TortureFlags {
  readonly scenario?: readonly (typeof SCENARIOS)[number][];
  readonly kills?: number;
}

/** It has the fields of the scenarios that ran, and the numbers of all. */
export interface TortureReport extends LabReport<'torture'>, Partial<Omit<StorageFigures, 'numbers'>> {
  /** In each scenario. */
  readonly kills: number;
  readonly resizing?: Omit<ResizingFigures, 'numbers'>;
}

export function addTortureOptions(command: Command): void {
  command
    .option('--scenario <names>', 'with commas (default: all)', namedList('scenario', SCENARIOS))
    .option('--kills <n>', 'in each scenario (default: 100; --quick: 10)', (text) =>
      numberWithin(text, 1, 10_000, true),
    );
}

export async function runTorture(options: LabOptions & TortureFlags): Promise<TortureReport> {
  const { quick, seed, scenario = SCENARIOS, kills = quick ? 10 : 100 } = options;
  const runs = (name: string) => scenario.some((one) => one.name === name);
  const environment = describeEnvironment({ seed, quick }, ['workerd']);
  const storage = runs('storage') ? await runStorage(options, kills) : { numbers: [] };
  const report = { lab: 'torture', environment, kills, ...storage } as const;
  if (!runs('resizing')) return report;
  const { numbers, ...resizing } = await runResizing(options, kills);
  const named = numbers.map((one) => ({ ...one, figure: `resizing: ${one.figure}` }));
  return { ...report, resizing, numbers: [...report.numbers, ...named] };
}
