// Counts what an incident cost the visitors of one balancer.
import { sum } from '../support/statistics.ts';
import type { Site } from './site.ts';
import type { Outcome } from './visitors.ts';

export interface Totals {
  readonly requests: number;
  readonly failedGets: number;
  readonly failedPosts: number;
  /** By method and cause, such as "POST 502". */
  readonly failures: Readonly<Record<string, number>>;
  /** Requests that succeeded after more than a second. */
  readonly slow: number;
  /** Without probes and auth requests. */
  readonly originRequests: number;
  readonly repeatedPosts: number;
  /** Each of the remaining figures is present only in the incidents that it applies to. */
  readonly maintenancePages?: number;
  readonly movedSessions?: number;
  readonly brokenStreams?: number;
  /** Health statuses that a change of the configuration has reset. */
  readonly lostStatuses?: number;
  /** If the visitors were not back in the end, `ms` is a lower bound. */
  readonly recovery?: { readonly ms: number; readonly isBack: boolean };
}

export interface Observations {
  /** In the order of sending. */
  readonly outcomes: readonly Outcome[];
  /** The ids that reached an origin, through any balancer. */
  readonly arrivals: readonly string[];
  readonly feature?: Site['feature'];
  /** The start of the incident. A request that was slow before it only met a process that was warming up. */
  readonly beganAt?: number;
  readonly recoveredAt?: number | undefined;
}

const SLOW_MS = 1_000;

export function totalsOf({ outcomes, arrivals, feature, beganAt = 0, recoveredAt }: Observations): Totals {
  const count = (matches: (outcome: Outcome) => unknown) => outcomes.filter(matches).length;
  const arrivalsOf = ({ id }: Outcome) => arrivals.filter((arrived) => arrived === id).length;
  const failures: Record<string, number> = {};
  for (const { method, failure } of outcomes) {
    if (failure) failures[`${method} ${failure}`] = (failures[`${method} ${failure}`] ?? 0) + 1;
  }
  return {
    requests: outcomes.length,
    failedGets: count(({ method, failure }) => failure && method === 'GET'),
    failedPosts: count(({ method, failure }) => failure && method === 'POST'),
    failures,
    slow: count(({ server, sentAt, endedAt }) => server && endedAt > beganAt && endedAt - sentAt > SLOW_MS),
    originRequests: sum(outcomes.map(arrivalsOf)),
    repeatedPosts: count((outcome) => outcome.method === 'POST' && arrivalsOf(outcome) > 1),
    ...(feature === 'fallback' && { maintenancePages: count(({ server }) => server === 'fallback') }),
    ...(feature === 'sticky' && { movedSessions: movedSessions(outcomes) }),
    ...(recoveredAt !== undefined && { recovery: recoveryOf(outcomes, recoveredAt) }),
  };
}

function movedSessions(outcomes: readonly Outcome[]): number {
  const served = outcomes.filter(({ server }) => server);
  const moved = served.filter(
    (one) => served.find(({ visitor }) => visitor === one.visitor)?.server !== one.server,
  );
  return new Set(moved.map(({ visitor }) => visitor)).size;
}

/** Visitors are back with the first response after which the pool serves every request. */
function recoveryOf(outcomes: readonly Outcome[], recoveredAt: number): NonNullable<Totals['recovery']> {
  const since = outcomes.filter(({ sentAt }) => sentAt >= recoveredAt);
  const first = since[since.findLastIndex(({ server }) => !server || server === 'fallback') + 1];
  const at = first?.endedAt ?? since.at(-1)?.sentAt ?? recoveredAt;
  return { ms: Math.round(at - recoveredAt), isBack: first !== undefined };
}
