// The schema and validation of a route's `rewrite`, which serves a request from another path.

import * as z from 'zod';
import { rewritePathProblem, wildcardsNeeded } from '../../site-rules/rewrite.ts';
import { checkedString } from '../values/checked-string.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import { integer } from '../values/ranges.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

export const rewriteSchema = z
  .strictObject({
    paths: z
      .array(
        checkedString(
          rewritePathProblem,
          'Path. `{path}` is the requested one, and `{path.1}` what the first `*` of the matching pattern matched.',
        ),
      )
      .min(1)
      .max(4)
      .describe('New paths, tried in order. Several need `onStatus`.'),
    onStatus: z
      .array(integer(400, 599))
      .min(1)
      .max(200)
      .optional()
      .describe(
        'Statuses after which a GET or HEAD is rewritten, without its query. Default: every request is ' +
          'rewritten at once, with its query and body.',
      ),
    keepStatus: z
      .boolean()
      .default(false)
      .describe('Send the new body with the first status, as an error page. Needs `onStatus`.'),
  })
  .describe(
    'Serves the request from another path, which is routed afresh: single-page applications, clean URLs, ' +
      'error pages from a pool. The request must pass the rules of both routes.',
  );

/** `path` leads to the route. */
export function checkRewrite(route: unknown, path: Path, refuse: ReportIssue): void {
  const rewrite = getOwn(route, 'rewrite');
  if (!isJsonObject(rewrite)) return;
  const at = [...path, 'rewrite'];
  if (getOwn(route, 'respond') !== undefined) refuse(at, 'cannot be combined with `respond`');
  const paths = listOf(getOwn(rewrite, 'paths'));
  if (getOwn(rewrite, 'onStatus') === undefined) {
    if (paths.length > 1) refuse([...at, 'paths'], 'must have one path, unless `onStatus` is set');
    if (getOwn(rewrite, 'keepStatus') === true) refuse([...at, 'keepStatus'], 'needs `onStatus`');
  }
  const counts = listOf(getOwn(getOwn(route, 'match'), 'paths')).flatMap((pattern) =>
    typeof pattern === 'string' ? [pattern.split('*').length - 1] : [],
  );
  const available = counts.reduce((least, count) => Math.min(least, count), counts[0] ?? 0);
  paths.forEach((template, index) => {
    const needed = typeof template === 'string' ? wildcardsNeeded(template) : 0;
    if (needed <= available) return;
    refuse(
      [...at, 'paths', index],
      `cannot fill {path.${needed}}: \`match.paths\` needs patterns that each have at least ${needed} "*"`,
    );
  });
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
