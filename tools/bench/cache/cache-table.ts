// The cache report as text: a table for each trace with a row for each policy, and the figures with their goals.

import { bytesText } from '../report/number-row.ts';
import { environmentText, numbersTable, tableOf } from '../report/numbers-table.ts';
import type { CacheRow } from './cache-numbers.ts';
import type { CacheReport } from './run-cache.ts';

const missText = ({ objectMissRatio, byteMissRatio }: CacheRow, isSized: boolean): string =>
  isSized ? `${objectMissRatio.toFixed(4)} / ${byteMissRatio.toFixed(4)}` : objectMissRatio.toFixed(4);

export function cacheTable({ environment, traces, results, speed, numbers }: CacheReport): string {
  const parts = [
    'Cache: miss ratio of objects / of bytes by capacity, which is a share of the distinct bytes of the trace. Belady knows the future.',
    environmentText(environment),
  ];
  for (const { trace, requests, objects, distinctBytes } of traces) {
    const rows = results.filter((result) => result.trace === trace);
    const capacities = [...new Set(rows.map(({ capacity }) => capacity))];
    const isSized = distinctBytes !== objects;
    const lines = [...new Set(rows.map((row) => row.policy))].map((policy) => [
      policy,
      ...rows.filter((row) => row.policy === policy).map((row) => missText(row, isSized)),
    ]);
    const table = tableOf(['policy', ...capacities], lines);
    const size = isSized ? `, ${bytesText(distinctBytes)}` : '';
    parts.push(`\n${trace}: ${requests} requests of ${objects} objects${size}\n${table}`);
  }
  const millions = (perSecond: number): string => `${(perSecond / 1e6).toFixed(2)} M/s`;
  const table = tableOf(
    ['trace', 'capacity', 'roundel', 'lru-cache', 'ratio'],
    speed.map((row) => [
      row.trace,
      row.capacity,
      millions(row.roundelPerSecond),
      millions(row.lruCachePerSecond),
      `${row.ratio.toFixed(2)} ×`,
    ]),
  );
  parts.push(`\nRequests per CPU second (get, and set where it missed)\n${table}`);
  parts.push(`\n${numbersTable(numbers)}`);
  return parts.join('\n');
}
