// Each backend's share of its pool's requests, and the one scale on which all bars are drawn.
import type { Stats } from '../../../core/control-plane/api/telemetry.ts';
import { perSecond } from '../../../core/monitoring/status/figures-window.ts';
import type { BackendRow } from '../../parts/backend-rows.ts';
import { lastTenSeconds, ownValue, PLOTTED_S } from '../../plots/series.ts';

export interface PoolTraffic {
  /** From when the shares count, epoch ms. Null: five minutes. */
  readonly since: number | null;
  /** Over five minutes, or over ten seconds after a change. Null if unknown. */
  readonly perSecond: number | null;
  /** By backend id; empty while the pool has no requests. */
  readonly shares: ReadonlyMap<string, number>;
}

type Interval = Pick<Stats, 'backends'>;

/**
 * The traffic of these backends of a pool since the last change of the configuration or of one of their states, and for
 * at most five minutes. An average across a change would make the change seem not to work.
 */
export function poolTraffic(
  stats: Stats | null,
  rows: readonly BackendRow[],
  configuredAt: number,
): PoolTraffic {
  if (stats === null) return { since: null, perSecond: null, shares: new Map() };
  const attemptsOf = ({ pool, id }: BackendRow, intervals: readonly Interval[]) =>
    intervals.reduce((sum, { backends }) => sum + (ownValue(ownValue(backends, pool), id)?.attempts ?? 0), 0);
  const totalOf = (intervals: readonly Interval[]) =>
    rows.reduce((sum, row) => sum + attemptsOf(row, intervals), 0);
  const sharesOf = (intervals: readonly Interval[]) => {
    const total = totalOf(intervals);
    return new Map(total === 0 ? [] : rows.map((row) => [row.id, attemptsOf(row, intervals) / total]));
  };
  const changedAt = rows.reduce((latest, { since }) => Math.max(latest, since ?? 0), configuredAt);
  if (changedAt <= stats.at - PLOTTED_S * 1_000)
    return {
      since: null,
      perSecond: perSecond(totalOf([stats]), stats.at, stats.since),
      shares: sharesOf([stats]),
    };
  // Attempts are counted in intervals of ten seconds. Until one has begun after the change, the current one stands in.
  const second = Math.min(
    10 * Math.ceil(changedAt / 10_000),
    stats.tens.at(-1)?.second ?? Number.POSITIVE_INFINITY,
  );
  return {
    since: 1_000 * second,
    perSecond: totalOf([lastTenSeconds(stats) ?? { backends: {} }]) / 10,
    shares: sharesOf(stats.tens.filter((ten) => ten.second >= second)),
  };
}

const SCALES = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5];

/** The share that fills a bar: a round number that no share exceeds. */
export const barScale = (shares: readonly number[]): number =>
  SCALES.find((scale) => shares.every((share) => share <= scale)) ?? 1;
