// A shared ejection affects everybody, so its evidence must hold without any one client, URL, isolate or data center.
import { isSuccess, type LoggedAttempt } from '../health/attempt-log.ts';
import type { ReportedOutcome, SharedEjection, SharedKeys } from './protocol.ts';

export interface SharedAttempt extends LoggedAttempt {
  readonly isolate: number;
  readonly outcome: ReportedOutcome;
  readonly keys: SharedKeys;
}

const SOURCES = {
  clients: ({ keys }) => keys.client,
  urls: ({ keys }) => keys.request,
  isolates: ({ isolate }) => isolate,
  dataCenters: ({ keys }) => keys.dataCenter,
} satisfies Record<string, (attempt: SharedAttempt) => unknown>;

/** Stray errors of others must not turn one source's failures into the backend's. */
const FAILURE_RATIO_MIN = 0.2;

/** True if `failuresMin` of one backend's `attempts` have failed, whichever source is left out. O(attempts). */
export function isWidespread(attempts: readonly SharedAttempt[], failuresMin: number): boolean {
  const failures = attempts.filter((one) => !isSuccess(one));
  const holdsWithoutAny = (sourceOf: (attempt: SharedAttempt) => unknown) => {
    const sent = countsOf(attempts.map(sourceOf));
    return [...countsOf(failures.map(sourceOf))].every(([source, failed]) => {
      const others = attempts.length - (sent.get(source) ?? 0);
      return failures.length - failed >= Math.max(failuresMin, FAILURE_RATIO_MIN * others);
    });
  };
  const failingCenters = new Set(failures.map(SOURCES.dataCenters));
  // The visitors of a local site may all come through one data center.
  const mayBeNetwork = attempts.some((one) =>
    isSuccess(one)
      ? !failingCenters.has(one.keys.dataCenter)
      : one.keys.dataCenter !== null && !one.keys.isOwnError,
  );
  const { clients, urls, isolates, dataCenters } = SOURCES;
  return (
    failures.length > 0 &&
    [clients, urls, isolates].every(holdsWithoutAny) &&
    (!mayBeNetwork || holdsWithoutAny(dataCenters))
  );
}

function countsOf<T>(values: readonly T[]): Map<T, number> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

export function spreadOf(attempts: readonly SharedAttempt[]): SharedEjection['evidence'] {
  const failures = attempts.filter((one) => !isSuccess(one));
  const count = (source: keyof typeof SOURCES) => new Set(failures.map<unknown>(SOURCES[source])).size;
  return {
    failures: failures.length,
    clients: count('clients'),
    urls: count('urls'),
    isolates: count('isolates'),
    dataCenters: count('dataCenters'),
  };
}
