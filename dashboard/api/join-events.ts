// Merges a newly polled page of events into those that the dashboard already has.
import type { ApiEvent } from '../../core/control-plane/api/telemetry.ts';

/** The most that one call returns. */
export const EVENTS_KEPT = 1_000;

/**
 * Keeps the newest `max` events, several pages, so that one page of failures does not push out what was read before
 * it.
 */
export function joinEvents(
  known: readonly ApiEvent[] | null,
  fresh: readonly ApiEvent[],
  max = EVENTS_KEPT,
): readonly ApiEvent[] {
  if (known === null) return fresh;
  const ids = new Set(fresh.map(({ id }) => id));
  // An event with a negative id comes again under its final one.
  return [...fresh, ...known.filter(({ id }) => id >= 0 && !ids.has(id))].slice(0, max);
}
