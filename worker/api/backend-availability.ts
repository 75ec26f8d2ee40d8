// Gathers what `health`, `status` and `explain` need to report the state of a backend.

import type { Backend, Pool } from '../../core/config/schema/schema.ts';
import type { ReportedAvailability } from '../../core/control-plane/api/availability.ts';
import { probeStatusOf } from '../../core/control-plane/discovery/discovered-backends.ts';
import type { EventRecord } from '../../core/events/event.ts';
import { bindingProblem } from '../../core/http/origins/binding.ts';
import { availability } from '../../core/load-balancing/backend/availability.ts';
import { NEW_RECORD } from '../../core/load-balancing/backend/record.ts';
import { eventsSinceStart, reportAvailability } from '../../core/monitoring/status/report-availability.ts';
import { circumstancesOf, healthStatusOf } from '../isolate/backend-condition.ts';
import type { EdgeSnapshot } from '../isolate/edge-snapshot.ts';
import { callObject } from './call-object.ts';
import type { Call } from './operation.ts';

const EVENTS = 500;
const TIMEOUT_MS = 2_000;

/** The newest events by subject. Empty if Telemetry does not respond. Never rejects. */
export async function eventsBySubject({
  edge,
}: Pick<Call, 'edge'>): Promise<ReadonlyMap<string, EventRecord[]>> {
  const events = await callObject('telemetry-unavailable', 'read the events', TIMEOUT_MS, async () => {
    await edge.telemetry.flush();
    return (await edge.telemetryObject().events(null, EVENTS)).events;
  }).catch(() => []);
  return eventsSinceStart(events);
}

interface BackendView {
  readonly availability: ReportedAvailability;
  /** By the responding isolate, or by the Directory; epoch ms. */
  readonly ejectedUntil: number | null;
}

/** The health may be newer than that of the isolate's snapshot, which an idle isolate does not renew. */
export function viewOfPool(
  { edge }: Pick<Call, 'edge'>,
  { health, enabledAt, ejections }: Pick<EdgeSnapshot, 'health' | 'enabledAt' | 'ejections'>,
  name: string,
  definition: Pool,
  events: ReadonlyMap<string, EventRecord[]>,
): (backend: Backend) => BackendView {
  const nowMs = edge.now();
  const held = edge.snapshots.peek();
  const snapshot = held && { ...held, health, enabledAt, ejections };
  const pool = snapshot && edge.pools.get(snapshot, name);
  return (config) => {
    const subject = `${name}/${config.id}`;
    const backend = pool?.backends[pool.indexes.get(config.id) ?? -1];
    const record = backend?.record() ?? NEW_RECORD;
    const known = {
      shared: ejections?.[subject],
      ...(snapshot && pool && backend && circumstancesOf(snapshot, pool, backend, nowMs)),
      config,
      isUnbound: bindingProblem(edge.env, config.binding) !== null,
      probes: probeStatusOf(definition, config, healthStatusOf({ health }, name, config.id)),
    };
    return {
      availability: reportAvailability(record, known, events.get(subject) ?? [], nowMs),
      ejectedUntil: availability(record, known, nowMs).ejectedUntil,
    };
  };
}
