// The shards report as text: first the ratios with goals, then the figures of every contender.
import Table from 'cli-table3';
import { environmentText, microsText, numbersTable, PLAIN } from '../report/numbers-table.ts';
import type { ShardsReport } from './run-shards.ts';

export function shardsTable({ environment, load, contenders, numbers }: ShardsReport): string {
  const seconds = load.roundMs / 1_000;
  const tables = contenders.map(({ connections, summaries }) => {
    const table = new Table({
      head: [
        `${connections} connections`,
        'requests/s',
        'against constant',
        'CPU a request',
        'CPU of the load',
      ],
      ...PLAIN,
      colAligns: ['left', 'right', 'right', 'right', 'right'],
    });
    table.push(
      ...summaries.map((one) => [
        one.name,
        one.perSecond.toFixed(0),
        one.perSecondRatio.toFixed(2),
        microsText(one.cpuMicros),
        microsText(one.loadCpuMicros),
      ]),
    );
    return table.toString();
  });
  return [
    `Shards: closed loop, ${load.rounds} rounds of ${seconds} s for each, in turn; medians; 1 KiB bodies; one shard of three replicas.`,
    environmentText(environment),
    '',
    numbersTable(numbers),
    ...tables.flatMap((table) => ['', table]),
  ].join('\n');
}
