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
  const changes: (SimulatedHealthStatus & { readonly atMs: number })[] = outage
    ? [
        { atMs: 0, state: 'healthy', since: 0 },
        ...[outage.diesAtMs + MARKED_DOWN_AFTER_MS].map((at) => ({
          atMs: at,
          state: 'unhealthy' as const,
          since: at,
        })),
        ...[outage.returnsAtMs + MARKED_UP_AFTER_MS].map((at) => ({
          atMs: at,
          state: 'healthy' as const,
          since: at,
        })),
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
      for (let change = changes[next]; change && change.atMs <= nowMs; change = changes[next]) {
        current = new Map([[id, change]]);
        next++;
      }
    },
  };
}
