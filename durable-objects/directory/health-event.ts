// Creates the event-log entry for a changed health status: the backend is up or down, or only some vantages (probe
// locations) find it down, which changes nothing for requests but is worth knowing.

import type { NewEvent } from '../../core/events/event.ts';
import type { HealthStatusChange } from './health-status-store.ts';

/** Returns null if the change is not worth an event, as when only the reason's wording changed. */
export function eventOfStatusChange(
  pool: string,
  change: HealthStatusChange,
  nowMs: number,
): NewEvent | null {
  const { backend, before, status, downFrom, downFromBefore, of } = change;
  const subject = `${pool}/${backend}`;
  const { state, since, reason } = status;
  if (state !== before && state !== 'unknown') {
    return { at: since, type: `backend-${state}`, subject, detail: { pool, backend, before, reason } };
  }
  if (state !== 'healthy' || downFrom.join() === downFromBefore.join()) return null;
  const type = downFrom.length > 0 ? 'backend-down-from-some' : 'backend-up-from-all';
  return { at: nowMs, type, subject, detail: { pool, backend, vantages: downFrom, of, reason } };
}
