// The queues report as text: a table for each workload and load, with a row for each strategy and number of isolates.
import { environmentText, tableOf } from '../report/numbers-table.ts';
import { reportText } from '../report/terminal-text.ts';
import type { Quantile } from './measuring.ts';
import type { QueuesRow } from './queues-numbers.ts';
import type { QueuesReport, RefusalsReport } from './run-queues.ts';
import { SERVICE_MS } from './workloads.ts';

function latencyCell(row: QueuesRow, q: Quantile): string {
  if (Number.isNaN(row[q])) return '–';
  if (!row.isStable && q !== 'p50') return 'unbounded';
  if (row.lowerBounds) return `≥ ${Math.floor(row.lowerBounds[q] * SERVICE_MS)}`;
  const ms = (row[q] * SERVICE_MS).toFixed(0);
  return q === 'p99' && row.p99Within !== null ? `${ms} ± ${Math.ceil(100 * row.p99Within)} %` : ms;
}

function refusalsText({ from, wayMs, othersMax, pausesMax }: RefusalsReport): string {
  return [
    `Backends refuse when they hold ${from} ${from === 1 ? 'request' : 'requests'}, including the one in service.`,
    `A backend is ${wayMs} ms away (round trip).`,
    `A refused request tries up to ${othersMax} others at once and pauses up to ${pausesMax} times. Latency includes this, but not the round trip to the backend that serves.`,
  ].join('\n');
}

interface Column {
  readonly head: string;
  readonly cell: (row: QueuesRow) => string;
  /** The column is left out unless this holds for one of the rows. */
  readonly matters?: (row: QueuesRow) => boolean;
}

const COLUMNS: readonly Column[] = [
  { head: 'p50\nms', cell: (row) => latencyCell(row, 'p50') },
  { head: 'p99\nms', cell: (row) => latencyCell(row, 'p99') },
  { head: 'p99.9\nms', cell: (row) => latencyCell(row, 'p999') },
  { head: 'peak\nload', cell: ({ busiest }) => busiest.toFixed(2) },
  {
    head: 'errors\n%',
    cell: ({ failureRatio }) => (100 * failureRatio).toFixed(2),
    matters: ({ failureRatio, troubledShare }) => failureRatio > 0 || troubledShare !== null,
  },
  {
    head: 'degraded\nshare',
    cell: ({ troubledShare }) => (Number.isFinite(troubledShare) ? `${troubledShare?.toFixed(2)} ×` : '–'),
    matters: ({ troubledShare }) => troubledShare !== null,
  },
  {
    head: 'refusals',
    cell: ({ refusals }) => refusals?.toFixed(2) ?? '–',
    matters: ({ refusals }) => refusals !== undefined,
  },
];

function groupTable(group: readonly QueuesRow[]): string {
  const columns = COLUMNS.filter(({ matters }) => !matters || group.some(matters));
  const lines = [...new Set(group.map(({ strategy }) => strategy))].flatMap((strategy) => {
    const own = group.filter((row) => row.strategy === strategy);
    const cells = own.map((row) => columns.map(({ cell }) => cell(row)));
    const name = strategy.replace(', ', ',\n');
    const [first = []] = cells;
    if (cells.length > 1 && cells.every((line) => line.join() === first.join()))
      return [[name, 'any', ...first]];
    return own.map(({ dispatchers }, i) => [i === 0 ? name : '', String(dispatchers), ...(cells[i] ?? [])]);
  });
  return tableOf(['strategy', 'isolates', ...columns.map(({ head }) => head)], lines);
}

/** Explains what occurs in the tables. */
function legend(rows: readonly QueuesRow[]): string[] {
  const entries: readonly (readonly [(row: QueuesRow) => boolean, string])[] = [
    [
      () => true,
      'isolates: how many balance independently, each seeing only its own requests (--dispatchers).',
    ],
    [(row) => !row.lowerBounds && row.p99Within !== null, '±: the 95 % confidence interval.'],
    [(row) => row.p99Within === null, 'A failure that is simulated only once gives no confidence interval.'],
    [
      (row) => row.lowerBounds !== null,
      '≥: a lower bound. The run was too short to reach a steady state, and the true latency may be much higher. Run without --quick, or with more --requests.',
    ],
    [(row) => !row.isStable, 'unbounded: a backend is overloaded, so latency keeps growing.'],
    [
      () => true,
      'peak load: the work sent to the busiest backend, relative to its capacity. Chance raises it in a short run, even above 1.',
    ],
    [
      (row) => row.troubledShare !== null,
      'degraded share: traffic of a slow or failing backend relative to its fair share; after a restart, in the first 10 s.',
    ],
    [
      (row) => row.refusals !== undefined,
      'refusals: per request. A request fails if every backend it tries refuses, also after backing off.',
    ],
  ];
  return entries.filter(([occurs]) => rows.some(occurs)).map(([, text]) => text);
}

export function queuesTable(report: QueuesReport): string {
  const { environment, serviceMs, backends, refusals, workloads, rows } = report;
  const parts = [
    `Queues: simulated latency of ${backends} backends that each serve one request at a time, in ${serviceMs} ms on average.`,
    environmentText(environment, false),
    ...(refusals ? [refusalsText(refusals)] : []),
  ];
  for (const { name, summary } of workloads) {
    const ofWorkload = rows.filter(({ workload }) => workload === name);
    for (const load of new Set(ofWorkload.map((row) => row.load))) {
      parts.push(
        `\n${name}, load ${load}: ${summary}`,
        groupTable(ofWorkload.filter((row) => row.load === load)),
      );
    }
  }
  return reportText([...parts, '', ...legend(rows)]);
}
