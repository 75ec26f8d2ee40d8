// When a backend entered its state, from the events about it. The time of its health status does not tell: the probes
// may pass throughout an ejection or a drain. All times are epoch ms, and null means that no known event says it.
import type { ApiEvent } from '../../core/control-plane/api/telemetry.ts';
import { ownValue } from '../plots/series.ts';

interface Span {
  readonly since: number;
  readonly until: number;
}

const ENDS_EJECTION = ['backend-returned', 'backend-enabled', 'backend-healthy'];

/**
 * The latest ejection, which may be over. Each isolate ejects by itself, so those that overlap are one. `events` are
 * those of the backend and of the server, in any order.
 */
export function lastEjection(events: readonly ApiEvent[]): Span | null {
  let span = null as Span | null;
  for (const { type, at, detail } of events.toSorted((a, b) => a.at - b.at)) {
    const open: Span | null = span !== null && at < span.until ? span : null;
    if (type === 'backend-ejected') {
      span = { since: open?.since ?? at, until: Math.max(open?.until ?? 0, Number(detail.until)) };
    } else if (open && (ENDS_EJECTION.includes(type) || (type === 'server-started' && !detail.server))) {
      span = { since: open.since, until: at };
    }
  }
  return span;
}

/** When the configuration last added the backend or set its `state`, and to what. `events`: of its pool, newest first. */
export function lastSetting(events: readonly ApiEvent[], id: string): { state: unknown; at: number } | null {
  for (const { type, at, detail } of events) {
    const state =
      type === 'pool-changed' && ownValue(detail.states as Record<string, string> | undefined, id);
    if (state) return { state, at };
  }
  return null;
}
