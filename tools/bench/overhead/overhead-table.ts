// The overhead report as text: every contender next to the bare pass-through Worker, and the goal.
import Table from 'cli-table3';
import { environmentText, microsText, numbersTable, PLAIN, timesText } from '../report/numbers-table.ts';
import type { OverheadReport } from './run-overhead.ts';

export function overheadTable({ environment, load, contenders, numbers, base }: OverheadReport): string {
  const seconds = load.roundMs / 1_000;
  const table = new Table({
    head: ['GET of 1 KiB', 'requests/s', 'against it', 'CPU a request', 'against it', 'CPU of the load'],
    ...PLAIN,
    colAligns: ['left', 'right', 'right', 'right', 'right', 'right'],
  });
  table.push(
    ...contenders.map((one) => [
      one.name,
      one.perSecond.toFixed(0),
      timesText(one.perSecondRatio),
      microsText(one.cpuMicros),
      timesText(one.cpuRatio),
      microsText(one.loadCpuMicros),
    ]),
  );
  return [
    `${load.connections} connections in a closed loop, ${load.rounds} rounds of ${seconds} s for each, in turn; medians; against: ${base}.`,
    environmentText(environment),
    '',
    table.toString(),
    '',
    numbersTable(numbers),
  ].join('\n');
}
