// The startup report as text and as a plot.
import { figuresText, tableOf } from '../report/numbers-table.ts';
import type { Plot } from '../report/plot.ts';
import { START_MS_MAX, type StartupReport } from './run-startup.ts';

export function startupPlots({ figures }: StartupReport): Plot[] {
  if (figures.length === 0) return [];
  const phrases = figures.map(({ name, ms }) => `${name}: ${ms.median.toFixed(0)}`);
  return [
    {
      kind: 'dots',
      title: 'Processor time of a start',
      sentence: `Milliseconds, medians: ${phrases.join('; ')}. Cloudflare refuses a Worker whose start takes a second.`,
      axis: { label: 'ms', scale: 'linear', mark: { value: START_MS_MAX, label: 'goal' } },
      series: ['least', 'median', 'most'],
      rows: figures.map(({ name, ms }) => ({ label: name, values: [ms.least, ms.median, ms.most] })),
    },
  ];
}

export function startupTable(report: StartupReport): string {
  const { rounds, figures, callsBySource } = report;
  const ms = (value: number) => `${value.toFixed(0)} ms`;
  const times = tableOf(
    ['processor time', 'median', 'least', 'most'],
    figures.map(({ name, ms: { median, least, most } }) => [name, ...[median, least, most].map(ms)]),
  );
  const sources = tableOf(
    ['functions called at the start, by source', 'calls'],
    callsBySource.map(([source, calls]) => [source || '(the bundler)', calls.toFixed(0)]),
  );
  const title = `Startup: what a new isolate costs before its first request; ${rounds} starts of each in turn on plain workerd.`;
  const timed = figures.length > 0 ? times : 'This system does not report processor time: nothing is timed.';
  return figuresText(title, report, '', timed, '', sources);
}
