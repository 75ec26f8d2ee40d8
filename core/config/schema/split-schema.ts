// The schema and validation of a route's `split`, which divides its traffic between pools by weight, as for canary
// releases.

import * as z from 'zod';
import { getOwn, isJsonObject } from '../values/json.ts';
import { poolName } from '../values/names.ts';
import { decimal } from '../values/ranges.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

const PERCENT = 100;
/** Tolerance for rounding in sums such as 33.3 + 33.3 + 33.4. */
const ROUNDING = 1e-9;

export const splitSchema = z
  .array(
    z.strictObject({
      pool: poolName,
      weight: decimal(0, PERCENT).describe(
        'Percentage of the keys that this pool gets. If the route has no `pool`, the weights are shares of their sum.',
      ),
    }),
  )
  .min(1)
  .max(100)
  .describe(
    "Traffic splitting between pools, as for canary releases. The route's `pool` takes what the weights " +
      'leave of 100. The pool is chosen by the `strategy.key` of the first pool listed, whatever its ' +
      'strategy type, or at random without a key. A valid affinity cookie keeps a client in its pool ' +
      "while that has a weight. Each pool's responses are cached separately.",
  );

/** `path` leads to the route. */
export function checkSplit(route: unknown, path: Path, refuse: ReportIssue): void {
  if (!isJsonObject(route)) return;
  const split = getOwn(route, 'split');
  const hasPool = getOwn(route, 'pool') !== undefined;
  const hasStaticResponse = getOwn(route, 'respond') !== undefined;
  const rewrite = getOwn(route, 'rewrite');
  const isRewrittenAtOnce = rewrite !== undefined && getOwn(rewrite, 'onStatus') === undefined;
  if (split === undefined && !hasPool && !hasStaticResponse && !isRewrittenAtOnce)
    refuse([...path, 'pool'], 'required');
  if (!Array.isArray(split)) return;
  const splitPath = [...path, 'split'];
  const weights = split.map((part: unknown) => getOwn(part, 'weight'));
  const sum = weights.reduce<number>((total, weight) => total + (typeof weight === 'number' ? weight : 0), 0);
  if (sum > PERCENT + ROUNDING) refuse(splitPath, `must add up to at most ${PERCENT} %, not ${sum}`);
  if (!hasPool && split.length > 0 && weights.every((weight) => weight === 0)) {
    refuse(splitPath, 'must have a weight above 0, or a `pool` that takes the rest');
  }
  const seen = new Set<unknown>();
  split.forEach((part: unknown, index) => {
    const pool = getOwn(part, 'pool');
    if (typeof pool === 'string' && seen.has(pool))
      refuse([...splitPath, index, 'pool'], 'must be listed once');
    seen.add(pool);
  });
}
