// Formats the reasons why responses are not cached, for `roundel cache` and `roundel explain`.

import { adviceFor, mergeCookieNames } from '../../core/cache/not-cached-reasons.ts';
import type { NotCached, NotCachedReport } from '../../core/control-plane/api/diagnostics.ts';
import type { Explained } from '../../core/control-plane/api/explain.ts';
import { counted, plain } from '../../core/support/text/plain-text.ts';
import { clockTime, table } from './support/tables.ts';

/** Returns nothing if no response had a reason. Below the tables, each reason is explained once, the costliest first. */
export function notCachedParts({ routes, urls }: NotCachedReport, nowMs: number): string[] {
  if (routes.length === 0) return [];
  // A URL has a row for each route that has served it.
  const nameOf = (route: string, url?: string) =>
    url === undefined ? route : routes.length > 1 ? `${url} (${route})` : url;
  const tableOf = (head: string, all: readonly (NotCachedReport['routes'][number] & { url?: string })[]) =>
    table(
      [head, 'requests', 'last seen', 'reason', 'header'],
      all.flatMap(({ route, url, reasons }) =>
        reasons.map((one, i) => [
          i === 0 ? nameOf(route, url) : '',
          one.requests,
          clockTime(one.lastAt, nowMs),
          one.reason,
          one.header,
        ]),
      ),
    );
  const totals = new Map<string, NotCached>();
  for (const one of routes.flatMap(({ reasons }) => reasons)) {
    const { requests = 0, cookies: earlier = [] } = totals.get(one.reason) ?? {};
    const cookies = mergeCookieNames(earlier, one.cookies ?? []);
    const ofCookies = cookies.length > 0 && { cookies, ...adviceFor(one.reason, cookies) };
    totals.set(one.reason, { ...one, ...ofCookies, requests: requests + one.requests });
  }
  const advice = [...totals.values()]
    .sort((a, b) => b.requests - a.requests)
    .map(
      ({ reason, requests, cause, remedy }) =>
        `${plain(reason)}: ${plain(cause)} (${counted(requests, 'request')})\n  ${plain(remedy)}\n`,
    );
  return [
    tableOf('not cached, by route', routes),
    tableOf('not cached, by URL', urls),
    `What costs the most hits:\n${advice.join('')}`,
  ];
}

const SCOPES = {
  request: 'Why this request is not cached:',
  url: 'Why recent responses for this URL were not cached:',
  route:
    'No reason is known for this URL. Recent responses for other URLs on its route were not cached because:',
} as const;

export function explainedNotCached(
  { scope, reasons }: NonNullable<Explained['notCached']>,
  nowMs: number,
): string {
  const lines = reasons.flatMap(({ reason, cause, header, remedy, requests, lastAt }) => [
    `  ${plain(reason)}: ${plain(cause)}`,
    ...(header === null ? [] : [`    header  ${plain(header)}`]),
    ...(scope === 'request'
      ? []
      : [`    seen    ${counted(requests, 'time')}, last at ${clockTime(lastAt, nowMs)}`]),
    `    remedy  ${plain(remedy)}`,
  ]);
  return `${SCOPES[scope]}\n${lines.join('\n')}\n`;
}
