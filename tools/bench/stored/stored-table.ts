// The report of the lab of stored keys as text.
import Table from 'cli-table3';
import { environmentText, microsText, numbersTable, PLAIN } from '../report/numbers-table.ts';
import type { StoredReport } from './run-stored.ts';

export function storedTable({ environment, load, kinds, numbers }: StoredReport): string {
  const table = new Table({
    head: ['', 'requests/s', 'against few keys', 'CPU a request'],
    ...PLAIN,
    colAligns: ['left', 'right', 'right', 'right'],
  });
  table.push(
    ...kinds
      .flat()
      .map((one) => [
        one.name,
        one.perSecond.toFixed(0),
        one.perSecondRatio.toFixed(2),
        microsText(one.cpuMicros),
      ]),
  );
  return [
    `Stored keys: closed loop, ${load.connections} connections, ${load.rounds} rounds of ${load.roundMs / 1_000} s for each, in turn; medians.`,
    environmentText(environment),
    '',
    numbersTable(numbers),
    '',
    table.toString(),
  ].join('\n');
}
