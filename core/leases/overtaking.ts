// Decides when one more request may fetch a response that others are fetching already. Deadlines count from the start
// of a fetch, so a late arrival does not wait anew for one that is stuck.

/** A page that renders within a second is fetched once, even if its shard is on the other side of the world. */
export const PATIENCE_MS = 1_500;
/** Each further fetch waits this many times longer, so that a slow origin gets few. */
const BACKOFF = 3;
/** In units of the patience. A body that is arriving gets this long too. */
export const PATIENCE_MAX = 10;
const SLOW_PAGE_MARGIN = 1.25;
/**
 * Behind hundreds of others, a fetch is late because of the load, and overtaking it would add to that load. So it gets
 * at least `delayMs` for each fetch of its shard beyond `usual` (`npm run bench -- overload --scenario purge-all`).
 */
const BACKLOG = { usual: 100, delayMs: 30 };

export interface RunningFetch {
  readonly beganAt: number;
  /** The kind of its client (core/cache/coalescing/verdicts.ts). */
  readonly kind: number;
  readonly isResponding: boolean;
  /** How many other URLs of its shard were being fetched when it began. */
  readonly backlog?: number;
}

export interface Patience {
  readonly patienceMs: number;
  /** How long the origin took for this response the last time. */
  readonly expectedMs?: number | undefined;
  readonly kind?: number | undefined;
  /** The request needs a fetch that begins after it has arrived, so it waits only to share that one with others. */
  readonly isReload?: boolean | undefined;
}

/** Relative times, since the caller has another clock. */
export interface FetchTiming {
  /** The age of the first fetch, and when that is overdue. */
  readonly ageMs: number;
  readonly overdueInMs: number;
  /** When one more request may fetch. */
  readonly overtakeInMs: number;
}

/** `fetches`: oldest first. */
export function timingOf(
  fetches: readonly RunningFetch[],
  { patienceMs, expectedMs = 0, kind = 0, isReload = false }: Patience,
  nowMs: number,
): FetchTiming {
  const ageOf = (fetch?: RunningFetch): number => Math.abs(nowMs - (fetch?.beganAt ?? nowMs));
  const ageMs = ageOf(fetches[0]);
  if (isReload)
    return { ageMs, overdueInMs: patienceMs - ageMs, overtakeInMs: patienceMs - ageOf(fetches.at(-1)) };
  const longestMs = PATIENCE_MAX * patienceMs;
  const responding = fetches.find(({ isResponding }) => isResponding);
  const firstMs = Math.min(longestMs, Math.max(patienceMs, SLOW_PAGE_MARGIN * expectedMs));
  const overdueInMs = responding ? longestMs - ageOf(responding) : firstMs - ageMs;
  // That a more personal page is slow says nothing about this client's.
  const alike = fetches.filter((fetch) => fetch.kind <= kind);
  if (responding || alike.length === 0) return { ageMs, overdueInMs, overtakeInMs: overdueInMs };
  const backlogMs = BACKLOG.delayMs * ((alike.at(-1)?.backlog ?? 0) - BACKLOG.usual);
  const nextMs = Math.min(longestMs, Math.max(backlogMs, firstMs * BACKOFF ** (alike.length - 1)));
  return { ageMs, overdueInMs, overtakeInMs: nextMs - ageOf(alike.at(-1)) };
}
