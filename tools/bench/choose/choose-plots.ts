// The plots of `bench choose`, one for each measure of its table.
import type { DotPlot, Plot } from '../report/plot.ts';
import { type Cell, FAILING } from './cell.ts';
import { SCENARIOS } from './model.ts';
import type { ChooseReport } from './run-choose.ts';
import { WHEN } from './words.ts';

export function choosePlots({ rows, live }: ChooseReport): Plot[] {
  const byScenario = (figure: (cell: Cell) => number) => ({
    kind: 'dots' as const,
    series: SCENARIOS.map((scenario) => WHEN[scenario]),
    rows: rows.map((row) => ({
      label: row.name,
      values: SCENARIOS.map((scenario) => figure(row[scenario])),
    })),
  });
  const cells = rows.flatMap((row) => SCENARIOS.map((scenario) => row[scenario]));
  const fails = cells.some((cell) => !cell.isOverloaded && cell.failureRatio >= FAILING);
  const mark = { value: Number.POSITIVE_INFINITY, label: fails ? 'overloaded or failing' : 'overloaded' };
  const latency = (name: 'p50' | 'p99', share: string): DotPlot => ({
    ...byScenario((cell) => (cell.failureRatio < FAILING ? cell[`${name}Ms`] : null) ?? mark.value),
    title: `${name} latency`,
    sentence: `${share} of the requests are faster than this. Further left is better. The marks beyond the red line have no latency: the load is not served.`,
    axis: { label: 'ms', scale: 'log', mark },
  });
  const plots: (DotPlot | false)[] = [
    latency('p99', '99 %'),
    latency('p50', 'Half'),
    cells.some((cell) => cell.failureRatio > 0) && {
      ...byScenario(({ failureRatio }) => 100 * failureRatio),
      title: 'Failed requests',
      sentence: 'Requests that timed out, or found no backend with spare capacity.',
      axis: { label: '% of the requests', scale: 'linear' },
    },
    {
      ...byScenario(({ busiestShare }) => 100 * busiestShare),
      title: "The busiest backend's share",
      sentence: 'The largest share of the requests that one backend got.',
      axis: { label: '% of the requests', scale: 'linear' },
    },
    {
      kind: 'dots',
      title: 'Keys that move',
      sentence: 'The hash keys that change backend when one backend is removed.',
      axis: { label: '% of the keys', scale: 'linear' },
      series: ['moved'],
      rows: rows.flatMap(({ name, keysMovedRatio }) =>
        keysMovedRatio === null ? [] : [{ label: name, values: [100 * keysMovedRatio] }],
      ),
    },
    ...SCENARIOS.map(
      (scenario): DotPlot => ({
        kind: 'dots',
        title: `Simulated and live p99 ${WHEN[scenario]}`,
        sentence: 'The same requests in the simulation, and through a local workerd to mock origins.',
        axis: { label: 'ms', scale: 'linear' },
        series: ['simulated', 'live'],
        rows: (live?.cells ?? [])
          .filter((cell) => cell.scenario === scenario)
          .map((cell) => ({ label: cell.name, values: [cell.simulated.p99Ms, cell.live.p99Ms] })),
      }),
    ),
  ];
  return plots.filter(
    (plot): plot is DotPlot =>
      plot !== false && plot.rows.some(({ values }) => values.some((value) => value !== null)),
  );
}
