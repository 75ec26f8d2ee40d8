// Builds the rows of the dashboard's backend tables, worst first: each backend's state from GET health and GET status,
// and its traffic figures from GET stats.

import type { BackendHealth, Health, PastProblem } from '../../core/control-plane/api/status.ts';
import type { ApiEvent, Stats } from '../../core/control-plane/api/telemetry.ts';
import { perSecond } from '../../core/monitoring/status/figures-window.ts';
import type { Problem } from '../../core/monitoring/status/status-inputs.ts';
import { namedRule } from '../../core/support/text/sentences.ts';
import { lastTenSeconds, ownValue } from '../plots/series.ts';
import { lastEjection, lastSetting } from './state-times.ts';

/** Worst first. */
const STATES = [
  'unhealthy',
  'ejected',
  'failing',
  'slow',
  'draining',
  'disabled',
  'unchecked',
  'healthy',
] as const;
export type BackendState = (typeof STATES)[number];

export interface BackendRow {
  readonly pool: string;
  readonly id: string;
  readonly state: BackendState;
  /** Epoch ms. Null if unknown. */
  readonly since: number | null;
  readonly reason: string;
  readonly isProblem: boolean;
  /** Null if unknown. Over five minutes, but over ten seconds for a draining or disabled backend. */
  readonly perSecond: number | null;
  readonly failedRatio: number | null;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly inFlight: number | null;
}

export const isProblem = (state: BackendState): boolean => STATES.indexOf(state) < STATES.indexOf('draining');

export function stateOf(
  { state, administrative, ejectedUntil, availability }: BackendHealth,
  problem: Problem | undefined,
  nowMs: number,
): BackendState {
  if (administrative !== 'active') return administrative;
  if (state === 'unhealthy') return 'unhealthy';
  if (availability?.state === 'ejected' || (ejectedUntil ?? 0) > nowMs) return 'ejected';
  if (problem) return problem.impact === 'latency' ? 'slow' : 'failing';
  return state === 'unknown' ? 'unchecked' : 'healthy';
}

/** True if the configuration has taken the backend out of rotation. */
export const isAdministrative = (state: BackendState): boolean =>
  state === 'draining' || state === 'disabled';

export interface RowInputs {
  readonly health: Pick<Health, 'pools'>;
  readonly stats: Stats | null;
  readonly problems: readonly Problem[];
  /** Only for `since`. The events are newest first. */
  readonly events?: readonly ApiEvent[];
  readonly history?: readonly PastProblem[];
  readonly nowMs: number;
}

/** Sorts pools by their worst backend and then by name, and the backends of each pool by state and then by id. */
export function backendRows({
  health,
  stats,
  problems,
  events = [],
  history = [],
  nowMs,
}: RowInputs): BackendRow[] {
  const eventsOf = Map.groupBy(events, ({ subject }) => subject);
  const resolvedAt = new Map(
    history.toSorted((a, b) => a.endedAt - b.endedAt).map((one) => [one.subject, one.endedAt]),
  );
  const bySubject = new Map(problems.toReversed().map((problem) => [problem.subject, problem]));
  const failingSince = problems.find(({ subject }) => subject === 'traffic')?.since;
  const pools = Object.entries(health.pools).map(([pool, { backends }]) =>
    Object.entries(backends)
      .map(([id, seen]): BackendRow => {
        const problem = bySubject.get(`${pool}/${id}`);
        const state = stateOf(seen, problem, nowMs);
        const figures = ownValue(ownValue(stats?.backends, pool), id);
        return {
          pool,
          id,
          state,
          since: sinceOf(state, seen, problem, nowMs, {
            ejection: lastEjection(
              [`${pool}/${id}`, 'server'].flatMap((subject) => eventsOf.get(subject) ?? []),
            ),
            setting: lastSetting(eventsOf.get(pool) ?? [], id),
            resolvedAt: resolvedAt.get(`${pool}/${id}`),
          }),
          reason: reasonOf(state, seen, problem),
          isProblem: isProblem(state),
          perSecond: stats && requestRateOf(stats, pool, id, state),
          failedRatio: failedRatioOf(
            stats,
            pool,
            id,
            failingSince ?? (state === 'failing' ? problem?.since : null),
          ),
          p50Ms: problem?.latencyMs ?? figures?.p50Ms ?? null,
          p99Ms: figures?.p99Ms ?? null,
          inFlight:
            stats?.inFlight === undefined ? null : (ownValue(ownValue(stats.inFlight, pool), id) ?? 0),
        };
      })
      .sort(worstFirst),
  );
  return pools
    .filter((rows) => rows.length > 0)
    .sort((a, b) => rankOf(a) - rankOf(b) || byName(a[0]?.pool ?? '', b[0]?.pool ?? ''))
    .flat();
}

interface Past {
  readonly ejection: ReturnType<typeof lastEjection>;
  readonly setting: ReturnType<typeof lastSetting>;
  /** When its last problem ended. */
  readonly resolvedAt: number | undefined;
}

/** Rather no time than an earlier one: an operator who counts from it may stop a draining server too soon. */
function sinceOf(
  state: BackendState,
  seen: BackendHealth,
  problem: Problem | undefined,
  nowMs: number,
  { ejection, setting, resolvedAt = 0 }: Past,
): number | null {
  if (isAdministrative(state)) return setting?.state === state ? setting.at : null;
  if (state === 'ejected') {
    // The health may be some seconds old, and the events too.
    const isThisOne =
      ejection !== null && ejection.until >= Math.min(nowMs, seen.availability?.until ?? nowMs);
    return isThisOne ? ejection.since : (seen.sharedEjection?.at ?? null);
  }
  if (state === 'unhealthy') return seen.since;
  const returnedAt = Math.max(
    setting?.at ?? 0,
    ejection !== null && ejection.until <= nowMs ? ejection.until : 0,
  );
  if (isProblem(state)) return problem?.since ? Math.max(problem.since, returnedAt) : null;
  return seen.since === null ? null : Math.max(seen.since, returnedAt, resolvedAt);
}

/** The health check's reason fits only the states that it decides. */
function reasonOf(state: BackendState, seen: BackendHealth, problem: Problem | undefined): string {
  if (isAdministrative(state)) return 'set in the configuration';
  if (!isProblem(state) || state === 'unhealthy') return seen.reason;
  return problem?.what ?? `too many requests failed${namedRule(seen.availability?.rule)}`;
}

/** After a drain, the average of five minutes would show traffic that the backend has stopped getting. */
function requestRateOf(stats: Stats, pool: string, id: string, state: BackendState): number {
  const attemptsIn = (backends: Stats['backends'] | undefined) =>
    ownValue(ownValue(backends, pool), id)?.attempts ?? 0;
  if (isAdministrative(state)) return attemptsIn(lastTenSeconds(stats)?.backends) / 10;
  return perSecond(attemptsIn(stats.backends), stats.at, stats.since);
}

/** Over five minutes, or from the interval in which a problem began. */
function failedRatioOf(
  stats: Stats | null,
  pool: string,
  id: string,
  since: number | null = null,
): number | null {
  const spans =
    since === null ? [stats] : (stats?.tens ?? []).filter(({ second }) => 1_000 * (second + 10) > since);
  const counts = spans.flatMap((span) => ownValue(ownValue(span?.backends, pool), id) ?? []);
  const sumOf = (field: 'attempts' | 'failed') => counts.reduce((sum, one) => sum + one[field], 0);
  return sumOf('attempts') === 0 ? null : sumOf('failed') / sumOf('attempts');
}

const worstFirst = (a: BackendRow, b: BackendRow) =>
  STATES.indexOf(a.state) - STATES.indexOf(b.state) || byName(a.id, b.id);

/** Drained backends do not bring their pool to the top. */
const rankOf = (rows: readonly BackendRow[]) =>
  Math.min(...rows.map(({ state }) => (isProblem(state) ? STATES.indexOf(state) : STATES.length)));

/** "a-2" before "a-10". */
const byName = (a: string, b: string) => a.localeCompare(b, 'en', { numeric: true });

/** Rows in the order in which they are on the page; new rows come last. */
export function inOrderOf(order: readonly string[], rows: readonly BackendRow[]): BackendRow[] {
  const positions = new Map(order.map((name, position) => [name, position]));
  return [...rows].sort((a, b) => positionOf(positions, a) - positionOf(positions, b));
}

const positionOf = (positions: ReadonlyMap<string, number>, row: BackendRow) =>
  positions.get(nameOf(row)) ?? positions.size;

export const nameOf = ({ pool, id }: Pick<BackendRow, 'pool' | 'id'>): string => `${pool}/${id}`;
