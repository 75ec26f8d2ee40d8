// The plot of the processes lab.
import type { Plot } from '../report/plot.ts';
import type { ProcessesReport } from './run-processes.ts';

export function processesPlots({ workloads }: ProcessesReport): Plot[] {
  const names = workloads[0]?.summaries.slice(1).map(({ name }) => name) ?? [];
  const rows = workloads.map(({ name, summaries }) => ({
    label: name,
    values: summaries.slice(1).map(({ perSecondRatio }) => perSecondRatio),
  }));
  const said = rows.map(
    ({ label, values }) => `${label}: ${values.map((one) => one.toFixed(2)).join(' and ')}`,
  );
  return [
    {
      kind: 'dots',
      title: 'Requests/s of several processes',
      sentence: `Times the requests/s of one process in the same rounds, with ${names.join(' and ')}. ${said.join('; ')}.`,
      axis: { label: 'against one process', scale: 'linear', mark: { value: 1, label: 'one process' } },
      series: names,
      rows,
    },
  ];
}
