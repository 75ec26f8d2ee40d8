// The queues report as text: a table for each workload and load, with a column for each number of dispatchers.
import Table from 'cli-table3';
import { environmentText, numbersTable, PLAIN } from '../report/numbers-table.ts';
import type { QueuesRow } from './queues-numbers.ts';
import type { QueuesReport, RefusalsReport } from './run-queues.ts';

const short = (value: number): string => value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0);

function cell(row: QueuesRow | undefined): string {
  if (!row) return '';
  return row.isStable ? [row.p50, row.p99, row.p999].map(short).join(' / ') : `${short(row.p50)} / unbounded`;
}

/** Describes the confidence intervals of a table in one line. */
function confidenceText(rows: readonly QueuesRow[]): string {
  const known = rows.flatMap(({ isStable, p99Within }) =>
    isStable && p99Within !== null ? [p99Within] : [],
  );
  if (known.length === 0) return 'A single run gives no confidence interval for p99.';
  const percent = (part: number) => `± ${(100 * part).toFixed(part < 0.1 ? 1 : 0)} %`;
  const median = known.sort((a, b) => a - b)[known.length >> 1] ?? 0;
  return `p99 is known to ${percent(median)} (95 % confidence; median of the cells), at worst to ${percent(known.at(-1) ?? 0)}.`;
}

function failedCell({ failureRatio }: QueuesRow): string {
  return `${(100 * failureRatio).toFixed(2)} %`;
}

function degradedCell(row: QueuesRow): string {
  return `${failedCell(row)}, ${(row.troubledShare ?? 0).toFixed(2)} ×`;
}

function refusalsText({ from, wayMs, othersMax, pausesMax }: RefusalsReport): string {
  return [
    `Backends refuse when they hold ${from} ${from === 1 ? 'request' : 'requests'}, including the one in service. A backend is ${wayMs} ms away (round trip).`,
    `A refused request tries up to ${othersMax} others at once and pauses up to ${pausesMax} times. Latency includes this, but not the round trip to the backend that serves.`,
  ].join('\n');
}

interface Column {
  readonly head: string;
  readonly cell: (row: QueuesRow) => string;
}

/** What the table shows for each number of dispatchers besides the waits. */
function columnsFor(rows: readonly QueuesRow[]): Column[] {
  const hasDegraded = rows.some(({ troubledShare }) => troubledShare !== null);
  const mayRefuse = rows.some(({ refusals }) => refusals !== undefined);
  const hasFailures = rows.some(({ failureRatio }) => failureRatio > 0);
  return [
    ...(mayRefuse
      ? [{ head: 'refusals', cell: ({ refusals }: QueuesRow) => refusals?.toFixed(2) ?? 'none' }]
      : []),
    ...(hasDegraded ? [{ head: 'failed, degraded share', cell: degradedCell }] : []),
    ...(hasFailures && !hasDegraded ? [{ head: 'failed', cell: failedCell }] : []),
  ];
}

export function queuesTable(report: QueuesReport): string {
  const { environment, serviceMs, backends, refusals, workloads, rows, numbers } = report;
  const parts = [
    `Queues: ${backends} backends, p50 / p99 / p99.9 in mean service times (${serviceMs} ms), by number of isolates (--dispatchers).`,
    environmentText(environment, false),
    ...(refusals ? [refusalsText(refusals)] : []),
  ];
  for (const { name, summary } of workloads) {
    const ofWorkload = rows.filter(({ workload }) => workload === name);
    for (const load of new Set(ofWorkload.map((row) => row.load))) {
      const group = ofWorkload.filter((row) => row.load === load);
      const counts = [...new Set(group.map(({ dispatchers }) => dispatchers))];
      const most = Math.max(...counts);
      const columns = columnsFor(group);
      const table = new Table({
        head: [
          'strategy',
          ...counts.map(String),
          `busiest, ${most}`,
          ...columns.flatMap(({ head }) => counts.map((count) => `${head}, ${count}`)),
        ],
        ...PLAIN,
      });
      for (const strategy of new Set(group.map((row) => row.strategy))) {
        const own = group.filter((row) => row.strategy === strategy);
        const byCount = counts.map((count) => own.find(({ dispatchers }) => dispatchers === count));
        table.push([
          strategy,
          ...byCount.map(cell),
          own.at(-1)?.busiest.toFixed(2) ?? '',
          ...columns.flatMap(({ cell: show }) => byCount.map((row) => (row ? show(row) : ''))),
        ]);
      }
      parts.push(`\n${name}, load ${load}: ${summary}`, table.toString(), confidenceText(group));
    }
  }
  parts.push(
    '\nbusiest: utilization of the busiest backend. unbounded: it is overloaded, so latency keeps growing.',
    'degraded share: traffic of a slow or failing backend relative to its fair share; after a restart, in the first 10 s.',
  );
  if (refusals)
    parts.push(
      'refusals: per request. A request fails if every backend it tries refuses, also after backing off.',
    );
  if (numbers.length > 0) parts.push('', numbersTable(numbers));
  return parts.join('\n');
}
