// The health status that all dispatchers receive for the backend that dies: unhealthy some time after its death, and
// healthy some time after its return.
import type { HealthState } from '../../../core/load-balancing/health/health.ts';
import { MARKED_DOWN_AFTER_MS, MARKED_UP_AFTER_MS, type Outage } from './workloads.ts';

export interface SimulatedHealthStatus {
  readonly state: HealthState;
  readonly since: number;
}

export interface HealthStatuses {
  /** Each change makes a new object. */
  readonly current: ReadonlyMap<string, SimulatedHealthStatus>;
  readonly of: (backend: string) => SimulatedHealthStatus | null;
  /** Call this before the choices at `nowMs`. */
  advance(nowMs: number): void;
}

/** @param outage the outage of backend `id`; null if no backend dies */
export function createHealthStatuses(id: string, outage: Outage | null): HealthStatuses {
  const changes: SimulatedHealthStatus[] = outage
    ? [
        { state: 'healthy', since: 0 },
        { state: 'unhealthy', since: outage.diesAtMs + MARKED_DOWN_AFTER_MS },
        { state: 'healthy', since: outage.returnsAtMs + MARKED_UP_AFTER_MS },
      ]
    : [];
  let next = 0;
  let current: ReadonlyMap<string, SimulatedHealthStatus> = new Map();
  return {
    get current() {
      return current;
    },
    of: (backend) => (next === 0 ? null : (current.get(backend) ?? null)),
    advance(nowMs) {
      for (let change = changes[next]; change && change.since <= nowMs; change = changes[next]) {
        current = new Map([[id, change]]);
        next++;
      }
    },
  };
}
