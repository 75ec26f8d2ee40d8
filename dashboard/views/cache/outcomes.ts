// What the cache did for the requests, by the words of RFC 9211.

import type { Counts, Stats } from '../../../core/api/telemetry.ts';
import type { Line } from '../../plots/series.ts';

/** By outcome, in plain words. */
export const MEANINGS: Readonly<Record<string, string>> = {
  hit: 'answered from the cache',
  'uri-miss': 'not stored yet',
  'vary-miss': 'stored, but for other headers',
  miss: 'not stored',
  stale: 'stored, but too old',
  bypass: 'the route or the request wants no cache',
  method: 'the method is never cached',
  request: 'the client asked for a new response',
  partial: 'only a part is stored',
  none: 'on routes without a cache',
};

export interface Outcome {
  readonly word: string;
  readonly requests: number;
  readonly ratio: number;
}

/** The most frequent first. */
export function outcomesOf({ cache }: Pick<Counts, 'cache'>): Outcome[] {
  const all = Object.values(cache).reduce((sum, requests) => sum + requests, 0);
  return Object.entries(cache)
    .map(([word, requests]) => ({ word, requests, ratio: all === 0 ? 0 : requests / all }))
    .sort((a, b) => b.requests - a.requests || (a.word < b.word ? -1 : 1));
}

/** null where the route never asked the cache. */
export function hitRatio({ cache }: Pick<Counts, 'cache'>): number | null {
  const asked = Object.entries(cache).reduce(
    (sum, [word, requests]) => (word === 'none' ? sum : sum + requests),
    0,
  );
  return asked === 0 ? null : (cache.hit ?? 0) / asked;
}

export interface OutcomeLine {
  readonly word: string;
  readonly line: Line;
}

const SMOOTHED_S = 10;

/** Requests a second with the given outcomes, each point the mean of ten seconds. */
export function outcomeLines(
  stats: Pick<Stats, 'seconds'> | null,
  seconds: readonly number[],
  words: readonly string[],
): OutcomeLine[] {
  const bySecond = new Map((stats?.seconds ?? []).map((one) => [one.second, one.cache]));
  const first = stats?.seconds[0]?.second ?? Number.POSITIVE_INFINITY;
  return words.map((word) => ({
    word,
    line: seconds.map((second) => {
      if (second < first) return null;
      let sum = 0;
      for (let at = second - SMOOTHED_S + 1; at <= second; at++) sum += bySecond.get(at)?.[word] ?? 0;
      return sum / SMOOTHED_S;
    }),
  }));
}
