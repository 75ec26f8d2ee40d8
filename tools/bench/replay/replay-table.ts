// The replay's report as text.

import { counted } from '../../../core/text/plain-text.ts';
import { bytesText } from '../report/number-row.ts';
import { environmentText, tableOf } from '../report/numbers-table.ts';
import type { Hot, ReplayedPoolReport, ReplayReport } from './run-replay.ts';

const percent = (ratio: number): string => `${(100 * ratio).toFixed(2)} %`;
const ROWS_MAX = 50;

/** Long keys would make the table wider than a terminal. */
const cut = (key: string): string => (key.length > 70 ? `${key.slice(0, 69)}…` : key);

function poolText({
  pool,
  strategy,
  requests,
  keys,
  usesKey,
  backends,
  unserved,
}: ReplayedPoolReport): string {
  const sorted = [...backends].sort((a, b) => b.share - a.share);
  const rows = sorted
    .slice(0, ROWS_MAX)
    .map(({ id, requests: own, share, fairShare, bytes }) => [
      id,
      String(own),
      percent(share),
      percent(fairShare),
      fairShare === 0 ? '–' : `${(share / fairShare).toFixed(2)} ×`,
      bytesText(bytes),
    ]);
  const rest = sorted.length > ROWS_MAX ? `\n(and ${sorted.length - ROWS_MAX} more backends)` : '';
  const none = unserved === 0 ? '' : `, ${unserved} without an available backend`;
  const hashed = usesKey ? `, ${counted(keys, 'distinct key')}` : '';
  return (
    `\nPool ${pool}, ${strategy}: ${counted(requests, 'request')}${hashed}${none}\n` +
    tableOf(['backend', 'requests', 'share', 'by weight', 'ratio', 'bytes'], rows) +
    rest
  );
}

function hotText(title: string, hot: readonly (Hot & { readonly backend?: string | null })[]): string {
  const hasBackend = hot.some(({ backend }) => backend);
  return (
    `\n${title}\n` +
    tableOf(
      ['key', 'requests', 'share', ...(hasBackend ? ['backend'] : [])],
      hot.map(({ key, requests, share, backend }) => [
        cut(key),
        String(requests),
        percent(share),
        ...(hasBackend ? [backend ?? '–'] : []),
      ]),
    )
  );
}

export function replayTable(report: ReplayReport): string {
  const { config, accessLog, against, requests, unrouted, skipped, pools, hotUrls, cache, moved } = report;
  const parts = [
    `Replay: ${requests} requests of ${accessLog} against ${config}; all backends healthy and idle.`,
    environmentText(report.environment, false),
  ];
  if (unrouted > 0) parts.push(`Skipped, no matching route: ${unrouted}.`);
  if (report.staticResponses > 0)
    parts.push(`Skipped, static responses and redirects: ${report.staticResponses}.`);
  if (skipped.requests > 0)
    parts.push(`Skipped, not valid requests: ${skipped.requests}, the first on ${skipped.first}.`);
  for (const pool of pools) {
    parts.push(poolText(pool));
    if (pool.usesKey && pool.hotKeys.length > 0)
      parts.push(hotText(`Hottest keys of pool ${pool.pool}`, pool.hotKeys));
  }
  parts.push(hotText('Hottest URLs', hotUrls));
  if (cache) {
    parts.push(
      `\nCache: ${cache.requests} cacheable requests, ${cache.objects} objects of ${bytesText(cache.distinctBytes)}, if nothing expires`,
      tableOf(
        ['capacity', 'bytes', 'hit ratio', 'byte hit ratio'],
        cache.sizes.map(({ capacity, bytes, hitRatio, byteHitRatio }) => [
          capacity,
          bytesText(bytes),
          percent(hitRatio),
          percent(byteHitRatio),
        ]),
      ),
    );
  } else parts.push('\nCache: no cacheable requests.');
  if (moved) {
    parts.push(
      `\nMoved by ${against}`,
      tableOf(
        ['pool', 'keys', 'moved', 'requests', 'moved', 'not hashed'],
        moved.map((row) => [
          row.pool,
          String(row.keys),
          percent(row.keysMovedRatio),
          String(row.requests),
          percent(row.requestsMovedRatio),
          String(row.unpinned),
        ]),
      ),
    );
  }
  return parts.join('\n');
}
