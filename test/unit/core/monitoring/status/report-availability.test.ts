// A backend's reported state, which is rebuilt from the events of all isolates.
import { expect, it } from 'vitest';
import type { EventRecord } from '../../../../../core/events/event.ts';
import { NEW_RECORD } from '../../../../../core/load-balancing/backend/record.ts';
import {
  eventsSinceStart,
  reportAvailability,
} from '../../../../../core/monitoring/status/report-availability.ts';

const ejected = {
  at: 1_000,
  type: 'backend-ejected',
  subject: 'web/a',
  detail: { cause: 'failure-ratio', until: 60_000 },
};
const started = (at: number, detail = {}) => ({ at, type: 'server-started', subject: 'server', detail });
const reported = (events: EventRecord[], own = NEW_RECORD) =>
  reportAvailability(own, {}, eventsSinceStart(events).get('web/a') ?? [], 5_000);

it.each([
  ['a start before it', started(500), 'ejected'],
  ['a start after it', started(2_000), 'up'],
  ['the start of one server of a cluster', started(2_000, { server: '10.0.0.1:8788' }), 'ejected'],
])('an ejection with %s', (_, start, state) => {
  expect(reported([ejected, start]).state).toBe(state);
});

it('names the same end in an isolate whose own ejection ends sooner', () => {
  const own = {
    ...NEW_RECORD,
    ejection: { cause: 'failure-ratio', at: 0, until: 30_000, count: 1 },
  } as const;
  expect([reported([], own).until, reported([ejected], own).until]).toEqual([30_000, 60_000]);
});
