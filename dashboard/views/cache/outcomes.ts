// Computes the totals, hit ratios and chart lines of the Cache view from request counts by cache outcome (hit, miss,
// stale and so on, as in RFC 9211).

import type { Counts, Stats } from '../../../core/api/telemetry.ts';
import type { Line } from '../../plots/series.ts';

/** By outcome, in plain words. */
export const MEANINGS: Readonly<Record<string, string>> = {
  hit: 'served from the cache',
  'uri-miss': 'not cached yet',
  'vary-miss': 'cached, but for other request headers',
  miss: 'not cached',
  stale: 'cached, but expired',
  bypass: 'the route or the request bypasses the cache',
  method: 'the method is not cacheable',
  request: 'the client asked for a fresh response',
  partial: 'only another range is cached',
  none: 'on routes without a cache',
};

export interface OutcomeCount {
  readonly word: string;
  readonly requests: number;
  readonly ratio: number;
}

/** The most frequent first. */
export function outcomesOf({ cache }: Pick<Counts, 'cache'>): OutcomeCount[] {
  const all = Object.values(cache).reduce((sum, requests) => sum + requests, 0);
  return Object.entries(cache)
    .map(([word, requests]) => ({ word, requests, ratio: all === 0 ? 0 : requests / all }))
    .sort((a, b) => b.requests - a.requests || (a.word < b.word ? -1 : 1));
}

/** Null if the route had no cache lookups. */
export function hitRatio({ cache }: Pick<Counts, 'cache'>): number | null {
  const lookups = Object.entries(cache).reduce(
    (sum, [word, requests]) => (word === 'none' ? sum : sum + requests),
    0,
  );
  return lookups === 0 ? null : (cache.hit ?? 0) / lookups;
}

/** Always these four in this order, so that each keeps its colour. */
const LINES = ['hit', 'miss', 'stale', 'not cacheable'] as const;
type LineName = (typeof LINES)[number];

function lineOf(outcome: string): LineName {
  if (outcome === 'hit' || outcome === 'stale') return outcome;
  return ['none', 'bypass', 'method'].includes(outcome) ? 'not cacheable' : 'miss';
}

const SMOOTHED_S = 10;

/** Requests a second, each point the mean of ten seconds. Together the lines count every request. */
export function outcomeLines(
  stats: Pick<Stats, 'seconds'> | null,
  seconds: readonly number[],
): { readonly name: LineName; readonly points: Line }[] {
  const first = stats?.seconds[0]?.second ?? Number.POSITIVE_INFINITY;
  const counted = (stats?.seconds ?? []).filter(({ second }) => second > (seconds[0] ?? 0) - SMOOTHED_S);
  return LINES.map((name) => {
    const bySecond = new Map(
      counted.map(({ second, cache }) => [
        second,
        Object.entries(cache).reduce(
          (sum, [outcome, requests]) => sum + (lineOf(outcome) === name ? requests : 0),
          0,
        ),
      ]),
    );
    const points = seconds.map((second) => {
      if (second < first) return null;
      let sum = 0;
      for (let at = second - SMOOTHED_S + 1; at <= second; at++) sum += bySecond.get(at) ?? 0;
      return sum / SMOOTHED_S;
    });
    return { name, points };
  });
}
