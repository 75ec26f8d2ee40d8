// What keeps requests from a backend: verdicts, ejections by this isolate, and limits.
import type { LimitRefusal } from '../../core/load-balancing/selection/refusals.ts';
import type { HealthVerdict } from '../../durable-objects/interfaces/directory.ts';
import { inFlightAt } from './backend-state.ts';
import type { EdgeSnapshot } from './edge-snapshot.ts';
import type { RuntimeBackend, RuntimePool } from './runtime-pool.ts';

/** Epoch ms; null if the backend is not ejected. A newer verdict "healthy" ends an ejection. */
export function ejectedUntil(
  snapshot: EdgeSnapshot,
  { name, state: { outliers } }: RuntimePool,
  backend: string,
  nowMs: number,
): number | null {
  if (outliers.ejectedUntil(backend, nowMs) === null) return null;
  const verdict = verdictOf(snapshot, name, backend);
  if (verdict?.state === 'healthy') outliers.recordHealthy(backend, verdict.since, nowMs);
  return outliers.ejectedUntil(backend, nowMs);
}

/** True if the backend is ejected, or has just failed to connect and nothing newer is known. */
export function isPassedOver(
  snapshot: EdgeSnapshot,
  pool: RuntimePool,
  backend: string,
  nowMs: number,
): boolean {
  const isSuspected = pool.state.reachability.isSuspected(backend, nowMs);
  return isSuspected || ejectedUntil(snapshot, pool, backend, nowMs) !== null;
}

/** Names are free text, so only own properties count. */
export function verdictOf({ health }: EdgeSnapshot, pool: string, backend: string): HealthVerdict | null {
  const verdicts = Object.hasOwn(health, pool) ? health[pool] : undefined;
  return (verdicts && Object.hasOwn(verdicts, backend) ? verdicts[backend] : undefined) ?? null;
}

/** The isolate's own limit that forbids one more request now; null if none does. */
export function limitOf({ config, state }: RuntimeBackend, nowMs: number): LimitRefusal | null {
  if (config.maxInFlight > 0 && inFlightAt(state, nowMs) >= config.maxInFlight) return 'at-capacity';
  return state.circuit === null || state.circuit.mayTake(nowMs) ? null : 'circuit-open';
}
