// Finds the cause of an outage. It is that of most failures, since the newest may be a stray one in another pool.
import { detailOf, type StoredEvent } from '../../events/event.ts';
import { type FailedRequest, isForUrlOf } from '../problems/failure-context.ts';
import type { FailureRun } from '../problems/failure-runs.ts';
import { newestEvent, type StatusInputs } from './status-inputs.ts';

export interface Cause {
  readonly detail: string;
  readonly event: StoredEvent | null;
  /** Set if Roundel has served the responses by itself. */
  readonly source?: 'route' | 'cache';
}

/** Only the failures of an outage's last minute count, so that a repair shows the next cause. */
const WINDOW_MS = 60_000;

/** The items that share the commonest key. Of groups of equal weight, the one that comes first. */
export function largestGroup<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  weightOf: (item: T) => number = () => 1,
): T[] {
  const weights = new Map<string, number>();
  for (const item of items) weights.set(keyOf(item), (weights.get(keyOf(item)) ?? 0) + weightOf(item));
  const [largest] = [...weights].sort(([, a], [, b]) => b - a);
  return items.filter((item) => keyOf(item) === largest?.[0]);
}

/** Null if most of the failures are the backends' 5xx responses, or if none is known. `url`: the run of the URL that is named beside the cause. */
export function mainCauseOf(
  outage: FailureRun,
  url: FailureRun | null,
  { events, recorded }: StatusInputs,
): Cause | null {
  const fromMs = Math.max(outage.since, (url ?? outage).lastAt - WINDOW_MS);
  const failures = (recorded?.context?.failures ?? []).filter(
    (one) => one.at >= fromMs && (url === null || isForUrlOf(url, one)),
  );
  const eventOf = (matches: (event: StoredEvent) => boolean) =>
    newestEvent(events, ['request-failed'], matches);
  const main = commonest(failures);
  if (main === undefined) {
    // Failed requests are kept for an hour, and events for longer.
    const event = eventOf(({ at, subject }) => at >= fromMs && subject === (url?.subject ?? subject));
    return event && { detail: detailOf(event).detail, event };
  }
  if (main.code === 'origin-error') return null;
  if (main.code === 'fixed-response')
    return {
      detail: `route ${main.route} returned 5xx responses without contacting a backend`,
      event: null,
      source: 'route',
    };
  if (main.code === 'cached-error')
    return {
      detail: `route ${main.route} served 5xx responses from the cache`,
      event: null,
      source: 'cache',
    };
  const event = eventOf(({ subject, detail }) => subject === main.route && detail.code === main.code);
  return { detail: main.detail, event };
}

/** The cause of most of a pool's latest failures, unless they happened at its backends. */
export function ownCauseIn(
  { subject, since, lastAt }: FailureRun,
  { recorded }: StatusInputs,
): string | null {
  const fromMs = Math.max(since, lastAt - WINDOW_MS);
  const failures = recorded?.context?.failures ?? [];
  const main = commonest(failures.filter(({ at, pool }) => at >= fromMs && pool === subject));
  // No backend is available because they have failed.
  return main === undefined || /^(origin-|no-backend)/.test(main.code) ? null : main.detail;
}

/** Two backends that refuse connections are one cause, although their details differ. */
function commonest(failures: readonly FailedRequest[]): FailedRequest | undefined {
  const alike = largestGroup(failures, ({ pool, code }) => `${pool} ${code}`);
  return largestGroup(alike, ({ detail }) => detail)[0];
}
