// Formats the reasons why responses are not cached, for `roundel cache` and `roundel explain`.
import type { NotCachedReport } from '../../core/api/diagnostics.ts';
import type { Explained } from '../../core/api/explain.ts';
import { counted, plain } from '../../core/text/plain-text.ts';
import { clockTime, table } from './tables.ts';

/** Returns nothing if no response had a reason. Each reason is explained once, below the tables. */
export function notCachedParts({ routes, urls }: NotCachedReport, nowMs: number): string[] {
  if (routes.length === 0) return [];
  const tableOf = (head: string, all: readonly (NotCachedReport['routes'][number] & { url?: string })[]) =>
    table(
      [head, 'requests', 'last seen', 'reason', 'header'],
      all.flatMap(({ route, url, reasons }) =>
        reasons.map((one, i) => [
          i === 0 ? (url ?? route) : '',
          one.requests,
          clockTime(one.lastAt, nowMs),
          one.reason,
          one.header,
        ]),
      ),
    );
  const advice = new Map(
    [...routes, ...urls].flatMap(({ reasons }) => reasons.map((one) => [one.reason, one])),
  );
  return [
    tableOf('not cached, by route', routes),
    tableOf('not cached, by URL', urls),
    [...advice.values()]
      .map(({ reason, cause, remedy }) => `${plain(reason)}: ${plain(cause)}\n  ${plain(remedy)}\n`)
      .join(''),
  ];
}

const SCOPES = {
  request: 'Why this request is not cached:',
  url: 'Why recent responses for this URL were not cached:',
  route: 'No reason is known for this URL. Recent responses for others on its route were not cached because:',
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
