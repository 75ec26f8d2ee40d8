// The processes report as text: a table for each workload.
import Table from 'cli-table3';
import { environmentText, microsText, PLAIN, timesText } from '../report/numbers-table.ts';
import type { ProcessesReport } from './run-processes.ts';

export function processesTable({ environment, load, workloads }: ProcessesReport): string {
  const seconds = load.roundMs / 1_000;
  const tables = workloads.map(({ name, summaries }) => {
    const table = new Table({
      head: [name, 'requests/s', 'against one', 'CPU a request', 'against one'],
      ...PLAIN,
      colAligns: ['left', 'right', 'right', 'right', 'right'],
    });
    table.push(
      ...summaries.map((one) => [
        one.name,
        one.perSecond.toFixed(0),
        timesText(one.perSecondRatio),
        microsText(one.cpuMicros),
        timesText(one.cpuRatio),
      ]),
    );
    return table.toString();
  });
  return [
    `${load.connections} connections in a closed loop, ${load.rounds} rounds of ${seconds} s for each, in turn; medians; 1 KiB bodies.`,
    environmentText(environment),
    ...tables.flatMap((table) => ['', table]),
  ].join('\n');
}
