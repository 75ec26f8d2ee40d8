// The startup report as text.
import Table from 'cli-table3';
import { environmentText, numbersTable, PLAIN } from '../report/numbers-table.ts';
import type { StartupReport } from './run-startup.ts';

export function startupTable({
  environment,
  rounds,
  figures,
  callsBySource,
  numbers,
}: StartupReport): string {
  const times = new Table({
    head: ['processor time', 'median', 'least', 'most'],
    ...PLAIN,
    colAligns: ['left', 'right', 'right', 'right'],
  });
  const ms = (value: number) => `${value.toFixed(0)} ms`;
  times.push(
    ...figures.map(({ name, ms: { median, least, most } }) => [name, ...[median, least, most].map(ms)]),
  );
  const sources = new Table({
    head: ['functions called at the start, by source', 'calls'],
    ...PLAIN,
    colAligns: ['left', 'right'],
  });
  sources.push(...callsBySource.map(([source, calls]) => [source || '(the bundler)', calls.toFixed(0)]));
  return [
    `Startup: what a new isolate costs before its first request; ${rounds} starts of each in turn on plain workerd.`,
    environmentText(environment),
    '',
    figures.length > 0 ? times.toString() : 'This system does not tell processor time: nothing is timed.',
    '',
    sources.toString(),
    '',
    numbersTable(numbers),
  ].join('\n');
}
