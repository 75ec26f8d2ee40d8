// The overload lab: whether a cache protects its origin, and bounds its memory, under spikes and faults.

import type { Command } from 'commander';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { onTestbed } from '../harness/testbed.ts';
import type { NumberRow } from '../report/number-row.ts';
import { figuresText } from '../report/numbers-table.ts';
import { namedList } from '../support/list-options.ts';
import { CONTENDERS, type Contender, NGINX, ROUNDEL, roundelIn } from './caches.ts';
import { SCENARIOS, type Scenario, type ScenarioContext } from './scenarios.ts';

export interface OverloadFlags {
  readonly scenario?: readonly Scenario[];
  readonly contender?: readonly Contender[];
  readonly beside?: string;
}

export interface OverloadReport extends LabReport<'overload'> {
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
      `which of: ${CONTENDERS.map(({ name }) => name)} (default: all)`,
      namedList('contender', CONTENDERS),
    )
    .option('--beside <folder>', 'another checkout, after npm ci, as further rows');
}

export function runOverload(options: LabOptions & OverloadFlags): Promise<OverloadReport> {
  const { quick, scenario: scenarios = SCENARIOS, contender: contenders = CONTENDERS } = options;
  return onTestbed('overload', options, async (bed) => {
    const { url, requests: originFetches } = await bed.origin('tools/bench/overload/sized-origin.ts');
    const load: ScenarioContext['load'] = async (round) => {
      const before = await originFetches();
      return { ...(await bed.load(round)), fetches: (await originFetches()) - before };
    };
    const numbers: NumberRow[] = [];
    const skipped = new Set<string>();
    for (const { name, processes, peers = [NGINX], run } of scenarios) {
      const chosen = contenders.filter((one) => one === ROUNDEL || peers.includes(one));
      for (const contender of options.beside ? [...chosen, roundelIn(options.beside)] : chosen) {
        const label = `${name}, ${contender.name}`;
        bed.progress(label);
        const cache = await contender.start(url, processes);
        if ('reason' in cache) {
          skipped.add(`${cache.name}: ${cache.reason}`);
          continue;
        }
        const rows = await run({
          cache,
          quick,
          load,
          surge: (round) => bed.load(round),
          originFetches,
        }).finally(cache.stop);
        const goals = contender === ROUNDEL || cache.isLimited ? {} : { goal: null, met: null };
        numbers.push(...rows.map((one) => ({ ...one, ...goals, figure: `${label}: ${one.figure}` })));
      }
    }
    return { numbers, skipped: [...skipped] };
  });
}

export const overloadTable = (report: OverloadReport): string =>
  figuresText(
    'Overload: the default configuration, in a closed loop except for the surge. Memory is the RSS of the serving processes.',
    report,
    ...report.skipped.map((line) => `Skipped ${line}`),
  );
