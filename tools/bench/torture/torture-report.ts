// The torture report as text and as a plot.
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import type { Plot } from '../report/plot.ts';
import type { TortureReport } from './run-torture.ts';

export function torturePlots({ kills, events, acknowledged, lostCount, verdict }: TortureReport): Plot[] {
  return [
    {
      kind: 'dots',
      title: 'Writes that were acknowledged, and what was lost of them',
      sentence:
        `${lostCount === 0 ? 'None' : lostCount} of ${acknowledged} acknowledged writes ` +
        `${lostCount > 1 ? 'were' : 'was'} lost when workerd was killed ${kills} times; the history of ${events} events on shared keys is ${verdict}.`,
      axis: { label: 'writes', scale: 'linear' },
      series: ['counted'],
      rows: [
        { label: 'acknowledged', values: [acknowledged] },
        { label: 'lost', values: [lostCount] },
      ],
    },
  ];
}

export function tortureTable({ environment, numbers, verdict, lost, wrong }: TortureReport): string {
  return [
    'Torture: workerd killed and started again on the same disk, under writes, reads and locks of HTTP and Redis clients.',
    environmentText(environment),
    '',
    numbersTable(numbers),
    '',
    `The history of the shared keys is ${verdict}.`,
    ...lost.map((key) => `lost: ${key}`),
    ...wrong.map((key) => `wrong: ${key}`),
  ].join('\n');
}
