// The text report of the incidents lab: a table for each figure, with a row per incident and a column per balancer.
import { figuresText, tableOf } from '../report/numbers-table.ts';
import { sum } from '../support/statistics.ts';
import { failedOf, isWorse, wasTooBusy } from './judge.ts';
import type { Column, Run } from './play.ts';
import type { IncidentsReport } from './run-incidents.ts';

/** A row is left out if it has nothing but `undefined` and the number 0. */
const FIGURES: Readonly<Record<string, (column: Column, run: Run) => string | number | undefined>> = {
  'Failed requests (GETs + POSTs); ! is worse than the best untuned peer': (column, run) =>
    failedOf(column) === 0
      ? '0'
      : `${isWorse(column, run) ? '! ' : ''}${failedOf(column)} (${column.failedGets}+${column.failedPosts})`,
  'Requests that succeeded after more than 1 s': ({ slow }) => slow,
  'Requests that got the maintenance page': ({ maintenancePages }) => maintenancePages?.toString(),
  "Seconds from the pool's recovery until visitors are back": ({ recovery }) =>
    recovery && `${recovery.isBack ? '' : '> '}${(recovery.ms / 1_000).toFixed(1)}`,
  'Sessions that moved': ({ movedSessions }) => movedSessions?.toString(),
  'POSTs that arrived twice': ({ repeatedPosts }) => repeatedPosts,
  'Origin requests / requests of visitors': ({ originRequests, requests }) => `${originRequests}/${requests}`,
};

const TOTALS: Readonly<Record<string, (column: Column) => number>> = {
  incidents: () => 1,
  requests: ({ requests }) => requests,
  failed: failedOf,
  'maintenance pages': ({ maintenancePages = 0 }) => maintenancePages,
  slow: ({ slow }) => slow,
};

function totalRows({ runs, contenders }: IncidentsReport): string[][] {
  const all = runs.flatMap(({ columns }) => columns);
  return Object.entries(TOTALS).map(([label, countOf]) => [
    label,
    ...contenders.map((contender) => `${sum(all.filter(({ name }) => name === contender).map(countOf))}`),
  ]);
}

export function incidentsTable(report: IncidentsReport): string {
  const { runs, contenders, skipped, beside } = report;
  const head = ['', ...contenders.map((name) => name.replace(' ', '\n'))];
  const tables = Object.entries(FIGURES).flatMap(([title, figureOf]) => {
    const rows = runs.flatMap((run) => {
      const cells = contenders.map((contender) => {
        const column = run.columns.find(({ name }) => name === contender);
        return column && figureOf(column, run);
      });
      const label = wasTooBusy(run) ? `${run.name} (busy)` : run.name;
      return cells.some(Boolean) ? [[label, ...cells.map((cell) => `${cell ?? '–'}`)]] : [];
    });
    return rows.length > 0 ? ['', title, tableOf(head, rows)] : [];
  });
  return figuresText(
    'Incidents: what visitors lose, mostly at 10 requests/s for each balancer. --help describes the rows.',
    report,
    ...(beside === undefined ? [] : [`The other checkout is at commit ${beside ?? 'unknown'}.`]),
    ...skipped.map((line) => `Skipped ${line}`),
    ...(report.environment.versions.Caddy?.startsWith('2.6.')
      ? ['Caddy 2.6 loses the POSTs that it retries. For a fair comparison, put a recent one on the PATH.']
      : []),
    ...runs
      .filter(wasTooBusy)
      .map(
        ({ name, stallMs }) =>
          `Too busy to judge more than the invariants of ${name}: a stall of ${stallMs} ms.`,
      ),
    ...tables,
    '',
    'Totals, including incidents on a busy machine',
    tableOf(head, totalRows(report)),
  );
}
