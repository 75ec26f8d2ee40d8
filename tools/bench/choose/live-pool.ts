// The configuration of a pool for a live run. It is built from the settings that affect balancing, never by editing the
// user's pool, so that none of its addresses, bindings or discovery sources can reach the local edge.
import type { Pool, PoolDocument, Strategy } from '../../../core/config/schema/schema.ts';
import { HEALTH_PATH, REFUSAL_STATUS } from './mock-origins.ts';

export const KEY_HEADER = 'bench-key';
export const COOKIE = 'bench-affinity';

/** @param urls those of the mock origins, in the order of the pool's backends */
export function livePool(
  pool: Pool,
  strategy: Strategy,
  urls: readonly string[],
  hasDead: boolean,
): PoolDocument {
  const { overprovisioning, timeouts, retry, retryBudget, hedge, queue, circuitBreaker, outlier, panic } =
    pool;
  const { refusals, affinity, health } = pool;
  return {
    backends: pool.backends.map(({ id, weight, state, priority, maxInFlight, refuses }, index) => ({
      id,
      url: urls[index] as string,
      weight,
      state,
      priority,
      maxInFlight,
      refuses,
    })),
    strategy: { ...strategy, key: [`header:${KEY_HEADER}`] },
    overprovisioning,
    timeouts,
    retry,
    retryBudget,
    hedge,
    queue,
    circuitBreaker,
    outlier,
    panic,
    refusals: { ...refusals, field: null, statuses: refusals.statuses.length > 0 ? [REFUSAL_STATUS] : [] },
    affinity: { type: affinity.type, name: COOKIE, onUnavailable: affinity.onUnavailable },
    // Checks of backends that are all up would only take processor time.
    ...(health && hasDead && { health: { path: HEALTH_PATH, fall: health.fall, rise: health.rise } }),
  };
}
