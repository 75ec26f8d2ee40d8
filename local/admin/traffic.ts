// The CLI's commands that show what fails and what is slow: traffic and tail.
import type { RequestLine, Traffic, UrlTraffic } from '../../core/control-plane/api/diagnostics.ts';
import type { TailFilter } from '../../core/monitoring/metrics/tail-filter.ts';
import { counted, plain } from '../../core/support/text/plain-text.ts';
import { sleep } from '../../runtime/waiting.ts';
import { ApiError } from '../../worker/api/client.ts';
import { type Cli, show } from './support/output.ts';
import { clockTime, percent, table } from './support/tables.ts';

export async function showTraffic({ api, output }: Cli, minutes: number, limit: number): Promise<void> {
  show(output, await api.traffic({ minutes, limit }), (traffic) => trafficText(traffic, Date.now()));
}

const STATUS_CLASSES = ['2xx', '3xx', '4xx', '5xx'];

const routeName = (route: string): string => route || '(no route)';

function trafficText(
  { since, routes, backends = [], failingUrls, slowUrls, waitingUrls = slowUrls, failures }: Traffic,
  nowMs: number,
): string {
  if (since === null) return 'No recent requests.\n';
  const failedCell = ({ failed, requests }: Pick<UrlTraffic, 'failed' | 'requests'>) =>
    failed === 0 ? 0 : `${failed} (${percent(failed / requests)})`;
  const urls = (head: string, all: readonly UrlTraffic[]) => {
    const example = all.some((one) => one.endpoint) ? 'example' : '';
    const rows = all.map((one) => {
      const { url, endpoint, route, requests, meanMs, maxMs, lastByteMs = null, waitingMs } = one;
      return [
        endpoint ?? url,
        routeName(route),
        requests,
        failedCell(one),
        meanMs,
        maxMs,
        lastByteMs,
        waitingMs === undefined ? null : (waitingMs / 1_000).toFixed(1),
        endpoint ? url : '',
      ];
    });
    return (
      rows.length > 0 &&
      table(
        [head, 'route', 'requests', 'failed', 'mean ms', 'max ms', 'last byte ms', 'total wait s', example],
        rows,
      )
    );
  };
  return [
    `Since ${clockTime(since, nowMs)}\n`,
    table(
      ['route', 'requests', 'failed', 'p50 ms', 'p99 ms', ...STATUS_CLASSES],
      routes.map((one) => [
        ...[routeName(one.route), one.requests, failedCell(one), one.p50Ms, one.p99Ms],
        ...STATUS_CLASSES.map((name) => one.statuses?.[name] ?? 0),
      ]),
    ),
    backends.length > 0 &&
      table(
        ['backend', 'requests', 'failed', 'mean ms'],
        backends.map((one) => [`${one.pool}/${one.backend}`, one.requests, failedCell(one), one.meanMs]),
      ),
    urls('failing URL', failingUrls),
    urls('URL by total wait', waitingUrls),
    failures.length > 0 && `latest failures\n${failures.map((line) => requestText(line, nowMs)).join('')}`,
  ]
    .filter((part) => part !== false)
    .join('\n');
}

export function requestText(line: RequestLine, nowMs: number): string {
  const { at, id, status, method, url, durationMs, route, pool, backend, cache, notCached, error } = line;
  const parts = [
    clockTime(at, nowMs),
    `${status} ${method} ${url}`,
    `${Math.round(durationMs)} ms`,
    route !== '' && `route=${route}`,
    backend !== '' && `backend=${pool}/${backend}`,
    cache !== 'none' && `cache=${cache}`,
    notCached !== null && `not-cached=${notCached}`,
    error !== null && id !== null && `request=${id}`,
    error !== null && `${error.code}: ${error.detail}`,
  ];
  return `${parts.flatMap((part) => (part === false ? [] : plain(part))).join('  ')}\n`;
}

const POLL_MS = 1_000;

/** Never ends, unless the edge refuses the tail. Notices go to standard error, so that the output is only requests. */
export async function showTail({ api, output }: Cli, filter: TailFilter): Promise<never> {
  const notice = (text: string) => process.stderr.write(`${text}\n`);
  let { cursor } = await api.tail(filter);
  notice('Waiting for requests. Press Ctrl-C to stop.');
  for (let isDown = false; ; await sleep(POLL_MS)) {
    const tail = await api.tail({ ...filter, after: cursor }).catch((error: unknown) => {
      if (error instanceof ApiError && error.status >= 400 && error.status < 500) throw error;
      // An operator watches a tail during an incident, when the edge may restart.
      if (!isDown) notice('The edge does not respond; retrying. Requests in the meantime may be missing.');
      return null;
    });
    isDown = tail === null;
    if (tail === null) continue;
    cursor = tail.cursor;
    for (const line of tail.requests) show(output, line, () => requestText(line, Date.now()));
    if (tail.skipped > 0) notice(`Skipped ${counted(tail.skipped, 'request')}. Use a filter to see fewer.`);
  }
}
