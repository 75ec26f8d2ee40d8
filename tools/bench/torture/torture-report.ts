// The torture report as text and as a plot.
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import type { Plot } from '../report/plot.ts';
import type { TortureReport } from './run-torture.ts';

export const torturePlots = (report: TortureReport): Plot[] => [
  ...storagePlots(report),
  ...resizingPlots(report),
  ...backupPlots(report),
];

function backupPlots({ backups }: TortureReport): Plot[] {
  if (backups === undefined) return [];
  return [
    {
      kind: 'dots',
      title: 'Steps of the backup drill',
      sentence:
        backups.violation === null
          ? 'After every step, a retained file had all keys of the last good backup.'
          : `The drill failed at ${backups.violation}.`,
      axis: { label: 'steps', scale: 'linear' },
      series: ['counted'],
      rows: Object.entries(backups.steps).map(([label, steps]) => ({ label, values: [steps] })),
    },
  ];
}

function resizingPlots({ resizing }: TortureReport): Plot[] {
  if (resizing === undefined) return [];
  const { resizes, killsByPhase, violations } = resizing;
  return [
    {
      kind: 'dots',
      title: 'Kills by the phase of the job',
      sentence: `${resizes} resizes were completed, ${violations.length === 0 ? 'without a violation' : 'with violations'}.`,
      axis: { label: 'kills', scale: 'linear' },
      series: ['counted'],
      rows: Object.entries(killsByPhase).map(([label, kills]) => ({ label, values: [kills] })),
    },
  ];
}

function storagePlots({ kills, events, acknowledged, lostCount, verdict }: TortureReport): Plot[] {
  if (acknowledged === undefined || lostCount === undefined) return [];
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

export function tortureTable({
  environment,
  numbers,
  verdict,
  lost = [],
  wrong = [],
  resizing,
  backups,
}: TortureReport): string {
  return [
    'Torture: workerd killed and started again on the same disk, under writes, reads and locks of HTTP and Redis clients.',
    environmentText(environment),
    '',
    numbersTable(numbers),
    '',
    ...(verdict === undefined ? [] : [`The history of the shared keys is ${verdict}.`]),
    ...lost.map((key) => `lost: ${key}`),
    ...wrong.map((key) => `wrong: ${key}`),
    ...(resizing?.violations ?? []).map((text) => `resizing: ${text}`),
    ...(backups?.violation ? [`backups: ${backups.violation}`] : []),
  ].join('\n');
}
