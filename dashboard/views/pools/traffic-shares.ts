// Each backend's share of its pool's requests in the last minute, and the one scale on which all bars are drawn.
import type { Stats } from '../../../core/api/telemetry.ts';
import { ownValue } from '../../plots/series.ts';

const WINDOW_S = 60;

/** By backend id; empty while the pool has no requests. */
export function trafficShares(stats: Pick<Stats, 'at' | 'tens'> | null, pool: string): Map<string, number> {
  const since = (stats?.at ?? 0) / 1_000 - WINDOW_S;
  const attempts = new Map<string, number>();
  let all = 0;
  for (const { second, backends } of stats?.tens ?? []) {
    if (second < since) continue;
    for (const [id, figures] of Object.entries(ownValue(backends, pool) ?? {})) {
      attempts.set(id, (attempts.get(id) ?? 0) + figures.attempts);
      all += figures.attempts;
    }
  }
  return new Map(all === 0 ? [] : [...attempts].map(([id, number]) => [id, number / all]));
}

const SCALES = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5];

/** The share that fills a bar: a round number that no share exceeds. */
export const barScale = (shares: readonly number[]): number =>
  SCALES.find((scale) => shares.every((share) => share <= scale)) ?? 1;
