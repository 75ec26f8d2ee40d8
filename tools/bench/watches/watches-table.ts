// The watches report as text.
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import type { WatchesReport } from './run-watches.ts';

export function watchesTable({ environment, writes, numbers }: WatchesReport): string {
  return [
    `Watches: ${writes} writes, one after another; time since the start of each write; one shard of three replicas.`,
    environmentText(environment),
    '',
    numbersTable(numbers),
  ].join('\n');
}
