// The overload lab: whether a cache protects its origin, and bounds its memory, under spikes and faults.
import type { Command } from 'commander';
import { startIpcProcess } from '../harness/ipc-process.ts';
import type { ClosedResult } from '../load/closed-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import type { NumberRow } from '../report/number-row.ts';
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import { namedList } from '../support/list-options.ts';
import { CONTENDERS, type Contender, ROUNDEL } from './caches.ts';
import { SCENARIOS, type Scenario, type Stand } from './scenarios.ts';

export interface OverloadFlags {
  readonly scenario?: readonly Scenario[];
  readonly contender?: readonly Contender[];
}

interface OverloadOptions extends OverloadFlags {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  readonly progress: (line: string) => void;
}

export interface OverloadReport {
  readonly lab: 'overload';
  readonly environment: Environment;
  readonly numbers: readonly NumberRow[];
  readonly skipped: readonly string[];
}

export function addOverloadOptions(command: Command): void {
  command
    .option(
      '--scenario <list>',
      'which of the workloads below (default: all)',
      namedList('scenario', SCENARIOS),
    )
    .option(
      '--contender <list>',
      'which of: roundel,nginx (default: both)',
      namedList('contender', CONTENDERS),
    );
}

export async function runOverload(options: OverloadOptions): Promise<OverloadReport> {
  const {
    quick,
    seed,
    progress,
    scenario: scenarios = SCENARIOS,
    contender: contenders = CONTENDERS,
  } = options;
  const generator = startIpcProcess('tools/bench/load/load-process.ts');
  const origin = startIpcProcess('tools/bench/overload/sized-origin.ts');
  const originFetches = async () => (await origin.ask<{ requests: number }>({})).requests;
  const load: Stand['load'] = async (order) => {
    const before = await originFetches();
    const result = await generator.ask<ClosedResult>(order);
    return { ...result, fetches: (await originFetches()) - before };
  };
  const numbers: NumberRow[] = [];
  const skipped = new Set<string>();
  try {
    const { port } = await origin.ask<{ port: number }>();
    for (const { name, processes, isRoundelOnly, run } of scenarios) {
      for (const contender of contenders.filter((one) => one === ROUNDEL || !isRoundelOnly)) {
        const label = `${name}, ${contender.name}`;
        progress(`overload: ${label}`);
        const cache = await contender.start(`http://127.0.0.1:${port}`, processes);
        if ('reason' in cache) {
          skipped.add(`${cache.name}: ${cache.reason}`);
          continue;
        }
        const rows = await run({ cache, quick, load, originFetches }).finally(cache.stop);
        const goals = contender === ROUNDEL ? {} : { goal: null, met: null };
        numbers.push(...rows.map((one) => ({ ...one, ...goals, figure: `${label}: ${one.figure}` })));
      }
    }
  } finally {
    await Promise.all([generator.stop(), origin.stop()]);
  }
  const environment = describeEnvironment({ seed, quick }, ['workerd']);
  return { lab: 'overload', environment, numbers, skipped: [...skipped] };
}

export function overloadTable({ environment, numbers, skipped }: OverloadReport): string {
  return [
    'Overload: closed-loop load on the default configuration. Memory is the RSS of the serving processes.',
    environmentText(environment),
    ...skipped.map((line) => `Skipped ${line}`),
    '',
    numbersTable(numbers),
  ].join('\n');
}
