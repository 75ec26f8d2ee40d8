// Predicts, before a request's first attempt, which retries and hedges may follow and at which backends. The prediction
// only explains a request to an operator: it sends nothing and does not steer the real attempts.
import {
  type PlannedAttempts,
  plannedAttempts,
} from '../../../core/load-balancing/attempts/planned-attempts.ts';
import type { NotRepeatable } from '../../../core/load-balancing/attempts/repeatable.ts';
import { backendsToAvoid } from '../../../core/load-balancing/attempts/retry-decision.ts';
import { explainSelection } from '../../../core/load-balancing/selection/explain-selection.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import { type SelectionContext, selectionInput } from '../pools/choose-backend.ts';
import { hedgeDelayMs } from './hedge.ts';

export function planOf(
  pool: RuntimePool,
  notRepeatable: NotRepeatable | null,
  nowMs: number,
): PlannedAttempts & Pick<RuntimePool['config'], 'timeouts'> {
  const { config, state } = pool;
  const hedgeAfterMs = config.hedge.enabled ? hedgeDelayMs(pool, nowMs) : null;
  const planned = plannedAttempts(
    config.retry,
    notRepeatable,
    hedgeAfterMs,
    state.retryBudget.remaining(nowMs),
  );
  return { ...planned, timeouts: config.timeouts };
}

/**
 * Ids of the backends that would be tried if every attempt failed and no other requests came between. `first`: index
 * of the first. O(attempts × backends).
 */
export function plannedBackends(
  ctx: SelectionContext,
  pool: RuntimePool,
  first: number,
  attemptsMax: number,
  nowMs: number,
): string[] {
  const tried = [first];
  while (tried.length < attemptsMax) {
    const next = predictNextBackend(ctx, pool, tried, nowMs);
    if (next === null) break;
    tried.push(next);
  }
  return tried.map((index) => pool.backends[index]?.id ?? String(index));
}

/** Chooses as `acquireRetryPermit` does. */
function predictNextBackend(
  ctx: SelectionContext,
  pool: RuntimePool,
  tried: readonly number[],
  nowMs: number,
): number | null {
  for (const avoided of backendsToAvoid(tried)) {
    const { selection } = explainSelection(selectionInput(ctx, pool, avoided, nowMs));
    if (selection.type === 'backend') return selection.backend;
    if (selection.reason !== 'all-tried') return null;
  }
  return null;
}
