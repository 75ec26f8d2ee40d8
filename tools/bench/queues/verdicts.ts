// The verdicts that all dispatchers receive about the backend that dies: one some time after its death, and one after
// its return.
import type { HealthState } from '../../../core/load-balancing/health/health.ts';
import { type Outage, VERDICT_DOWN_MS, VERDICT_UP_MS } from './workloads.ts';

export interface Verdict {
  readonly state: HealthState;
  readonly since: number;
}

export interface Verdicts {
  /** Each change makes a new object. */
  readonly current: ReadonlyMap<string, Verdict>;
  readonly of: (backend: string) => Verdict | null;
  /** Call this before the choices at `nowMs`. */
  advance(nowMs: number): void;
}

/** @param outage the outage of backend `id`; null if no backend dies */
export function createVerdicts(id: string, outage: Outage | null): Verdicts {
  const changes: (Verdict & { readonly atMs: number })[] = outage
    ? [
        { atMs: 0, state: 'healthy', since: 0 },
        ...[outage.diesAtMs + VERDICT_DOWN_MS].map((at) => ({
          atMs: at,
          state: 'unhealthy' as const,
          since: at,
        })),
        ...[outage.returnsAtMs + VERDICT_UP_MS].map((at) => ({
          atMs: at,
          state: 'healthy' as const,
          since: at,
        })),
      ]
    : [];
  let next = 0;
  let current: ReadonlyMap<string, Verdict> = new Map();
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
