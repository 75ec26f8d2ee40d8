// The torture report as text.
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import type { TortureReport } from './run-torture.ts';

export function tortureTable({ environment, numbers, verdict, lost }: TortureReport): string {
  return [
    'Torture: workerd killed and started again on the same disk, under writes, reads and locks of ten clients.',
    environmentText(environment),
    '',
    numbersTable(numbers),
    '',
    `The history of the shared keys is ${verdict}.`,
    ...lost.map((key) => `lost: ${key}`),
  ].join('\n');
}
