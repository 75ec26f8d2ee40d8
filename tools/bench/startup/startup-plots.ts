// The plots of the startup lab.
import type { Plot } from '../report/plot.ts';
import { START_MS_MAX, type StartupReport } from './run-startup.ts';

export function startupPlots({ figures }: StartupReport): Plot[] {
  if (figures.length === 0) return [];
  const said = figures.map(({ name, ms }) => `${name}: ${ms.median.toFixed(0)}`);
  return [
    {
      kind: 'dots',
      title: 'Processor time of a start',
      sentence: `Milliseconds, medians: ${said.join('; ')}. Cloudflare refuses a Worker whose start takes a second.`,
      axis: { label: 'ms', scale: 'linear', mark: { value: START_MS_MAX, label: 'goal' } },
      series: ['least', 'median', 'most'],
      rows: figures.map(({ name, ms }) => ({ label: name, values: [ms.least, ms.median, ms.most] })),
    },
  ];
}
