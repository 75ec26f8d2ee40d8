// What an isolate remembers of the supervisor's reports. It works without any object.
import { FallbackAlerts } from '../../../core/alerts/fallback-alerts.ts';
import { HeldEvents } from '../../../core/status/held-events.ts';
import type { Edge } from '../../isolate/edge.ts';

interface HostState {
  readonly held: HeldEvents;
  readonly alerts: FallbackAlerts;
}

const states = new WeakMap<Edge['identity'], HostState>();

export function hostStateOf(edge: Edge): HostState {
  const state = states.get(edge.identity) ?? { held: new HeldEvents(), alerts: new FallbackAlerts() };
  states.set(edge.identity, state);
  return state;
}
