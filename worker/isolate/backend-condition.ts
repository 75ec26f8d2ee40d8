// Tells backend selection what keeps requests from a backend: its status from active health checks, an ejection by this
// isolate's outlier detection, the concurrency limit and the circuit breaker.
import type { LimitSkipReason } from '../../core/load-balancing/selection/skip-reasons.ts';
import type { HealthStatus, HealthStatuses } from '../../durable-objects/interfaces/directory.ts';
import { inFlightAt } from './backend-state.ts';
import type { EdgeSnapshot } from './edge-snapshot.ts';
import type { RuntimeBackend, RuntimePool } from './runtime-pool.ts';

/**
 * Returns epoch ms, or null if the backend is not ejected. As a side effect, a newer health status of "healthy" ends
 * the ejection, and so does a later `enable`.
 */
export function ejectedUntil(
  snapshot: EdgeSnapshot,
  { name, state: { outliers } }: RuntimePool,
  backend: string,
  nowMs: number,
): number | null {
  if (outliers.ejectedUntil(backend, nowMs) === null) return null;
  const status = healthStatusOf(snapshot, name, backend);
  if (status?.state === 'healthy') outliers.recordHealthy(backend, status.since, nowMs);
  const enabledAt = snapshot.enabledAt?.[`${name}/${backend}`];
  if (enabledAt !== undefined) outliers.recordHealthy(backend, enabledAt, nowMs);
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

/** By backend id. Names are free text, so only own properties count. */
export function healthStatusesOf({ health }: EdgeSnapshot, pool: string): HealthStatuses[string] | null {
  return (Object.hasOwn(health, pool) ? health[pool] : undefined) ?? null;
}

export function healthStatusOf(snapshot: EdgeSnapshot, pool: string, backend: string): HealthStatus | null {
  const statuses = healthStatusesOf(snapshot, pool);
  return (statuses && Object.hasOwn(statuses, backend) ? statuses[backend] : undefined) ?? null;
}

/** The isolate's own limit that forbids one more request now; null if none does. */
export function limitOf({ config, state }: RuntimeBackend, nowMs: number): LimitSkipReason | null {
  if (config.maxInFlight > 0 && inFlightAt(state, nowMs) >= config.maxInFlight) return 'at-capacity';
  return state.circuit === null || state.circuit.allowsRequest(nowMs) ? null : 'circuit-open';
}
