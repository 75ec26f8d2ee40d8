// A backend's state for operators. The responding isolate has only its own record, so those of the others are rebuilt
// from the event log.
import type { ReportedAvailability } from '../../control-plane/api/availability.ts';
import { detailOf, type EventRecord } from '../../events/event.ts';
import {
  type AvailabilityState,
  availability,
  BACKEND_STATES,
  type Circumstances,
} from '../../load-balancing/backend/availability.ts';
import { type BackendRecord, type Ejection, NEW_RECORD } from '../../load-balancing/backend/record.ts';
import { type BackendEvent, step } from '../../load-balancing/backend/step.ts';

const WAYS_BACK: Readonly<Record<AvailabilityState, string | null>> = {
  disabled: 'enable it',
  draining: 'enable it',
  'zero-weight': 'give it a weight',
  'no-binding': 'add its binding to the Worker',
  'at-capacity': 'traffic returns when one of its requests ends',
  'circuit-open': 'traffic returns once its trial requests succeed',
  unhealthy: 'traffic returns automatically once it is healthy',
  ejected: 'traffic returns when the ejection expires, or when you enable it',
  unreachable: 'traffic returns once it accepts connections',
  silent: 'traffic returns with its next response',
  up: null,
};

/**
 * The events that still bear on the isolates' records, by subject. A start replaces all isolates, except in a cluster,
 * where the event names its server and the other servers keep theirs. O(n).
 */
export function eventsSinceStart(events: readonly EventRecord[]): Map<string, EventRecord[]> {
  const starts = events.filter(({ type, detail }) => type === 'server-started' && !detail.server);
  const startedAt = Math.max(Number.NEGATIVE_INFINITY, ...starts.map(({ at }) => at));
  return Map.groupBy(
    events.filter(({ at }) => at >= startedAt),
    ({ subject }) => subject,
  );
}

/** `events`: those about this backend, in any order. O(n log n). */
export function reportAvailability(
  own: BackendRecord,
  known: Circumstances,
  events: readonly EventRecord[],
  nowMs: number,
): ReportedAvailability {
  const logged = [...events]
    .sort((a, b) => a.at - b.at)
    .reduce((record, event) => {
      const replayed = backendEventOf(event);
      return replayed ? step(record, replayed, event.at) : record;
    }, NEW_RECORD);
  const [here, elsewhere] = [availability(own, known, nowMs), availability(logged, known, nowMs)];
  // Whichever isolate responds, the answer must be the same.
  const isWorseElsewhere =
    elsewhere.state === here.state
      ? (elsewhere.until ?? 0) > (here.until ?? 0)
      : BACKEND_STATES.indexOf(elsewhere.state) < BACKEND_STATES.indexOf(here.state);
  const { state, cause, rule, until } = isWorseElsewhere ? elsewhere : here;
  return {
    state,
    cause,
    ...(rule && { rule }),
    until,
    wayBack: WAYS_BACK[cause === 'unreachable' ? cause : state],
  };
}

function backendEventOf(event: EventRecord): BackendEvent | null {
  const { type, at } = event;
  const { cause, rule, until } = detailOf(event);
  switch (type) {
    case 'backend-ejected':
      // The Directory knows best whether a shared ejection lasts.
      return event.detail.evidence
        ? null
        : { type: 'ejected', ejection: { cause, ...(rule && { rule }), at, until, count: 1 } as Ejection };
    case 'backend-returned':
    case 'backend-healthy':
    case 'backend-enabled':
      return { type: 'renewed', at };
    case 'circuit-opened':
      return { type, until, owed: 1 };
    case 'circuit-closed':
      return { type };
    default:
      return null;
  }
}
