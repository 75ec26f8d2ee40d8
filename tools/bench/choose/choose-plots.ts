// The plots of `bench choose`, one for each measure of its table.
import type { DotPlot, Plot } from '../report/plot.ts';
import type { Cell } from './cell.ts';
import { SCENARIOS } from './model.ts';
import type { ChooseReport } from './run-choose.ts';
import { WHEN } from './words.ts';

const SERIES = ['steady state', 'one slow backend', 'one dead backend'];
const MILLISECONDS = { label: 'ms', scale: 'log' } as const;

export function choosePlots({ rows, live, troubled }: ChooseReport): Plot[] {
  const byScenario = (figure: (cell: Cell) => number | null) => ({
    kind: 'dots' as const,
    series: SERIES,
    rows: rows.map((row) => ({
      label: row.name,
      values: SCENARIOS.map((scenario) => figure(row[scenario])),
    })),
  });
  const missing = 'A missing dot is an overload, in which latency grows without bound.';
  const fails = rows.some((row) => SCENARIOS.some((scenario) => row[scenario].failureRatio > 0));
  const plots: (DotPlot | false)[] = [
    {
      ...byScenario(({ p99Ms }) => p99Ms),
      title: 'p99 latency',
      sentence: `One answered request in a hundred takes longer. ${missing}`,
      axis: MILLISECONDS,
    },
    {
      ...byScenario(({ p50Ms }) => p50Ms),
      title: 'p50 latency',
      sentence: `Half of the answered requests take longer. ${missing}`,
      axis: MILLISECONDS,
    },
    fails && {
      ...byScenario(({ failureRatio }) => 100 * failureRatio),
      title: 'Failed requests',
      sentence: 'Requests that timed out, or found no backend with spare capacity.',
      axis: { label: '% of the requests', scale: 'linear' },
    },
    {
      ...byScenario(({ busiestShare }) => 100 * busiestShare),
      title: "The busiest backend's share",
      sentence: 'The largest part of the requests that one backend got.',
      axis: { label: '% of the requests', scale: 'linear' },
    },
    {
      kind: 'dots',
      title: 'Keys that move',
      sentence: `The keys that go to another backend when ${troubled} leaves the pool. The other strategies keep no key on a backend.`,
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
