// This isolate's in-memory state for one backend pool: outlier detection, slow start, retry budget, wait queue and
// more. It is not shared with other isolates, and survives configuration changes as long as the pool keeps its name.

import type { Backend, Pool } from '../../core/config/schema/schema.ts';
import { isInRotation } from '../../core/http/origins/in-rotation.ts';
import { ranksOf } from '../../core/http/origins/ranks.ts';
import { ExpiringPermits } from '../../core/load-balancing/attempts/expiring-permits.ts';
import { ExtraWorkBudget } from '../../core/load-balancing/attempts/extra-work-budget.ts';
import { HedgeDelay } from '../../core/load-balancing/attempts/hedge-delay.ts';
import { RefusalShares } from '../../core/load-balancing/attempts/refusal-shares.ts';
import { RetryBudget } from '../../core/load-balancing/attempts/retry-budget.ts';
import type { BackendRecords } from '../../core/load-balancing/backend/backend-records.ts';
import { CircuitBreaker } from '../../core/load-balancing/health/circuit-breaker.ts';
import { OutlierDetector } from '../../core/load-balancing/health/outlier-detector.ts';
import { SuspicionThrottle } from '../../core/load-balancing/health/suspicion-throttle.ts';
import { TestPages } from '../../core/load-balancing/health/test-pages.ts';
import { keepOnly } from '../../core/load-balancing/keep-only.ts';
import { SlowStart } from '../../core/load-balancing/selection/slow-start.ts';
import type { Random } from '../../core/random.ts';
import { EventThrottle } from './event-throttle.ts';

/** Symptoms are common, so their reports are mostly at this pause, which must be short enough for the one that is real. */
const SYMPTOM_PAUSE_MS_MAX = 8_000;

export interface PoolState {
  /** As they were last defined. */
  backends: Pool['backends'];
  readonly outliers: OutlierDetector;
  readonly records: BackendRecords;
  /** The parts of the snapshot that the records have last been given. */
  followed: Readonly<Record<'health' | 'enabledAt', unknown>> | null;
  /** By backend id. Empty if the pool has no circuit breaker. */
  readonly breakers: Map<string, CircuitBreaker>;
  /** When the loop that repeats retests has last run; epoch ms. */
  retestLoopAt: number;
  readonly testPages: TestPages;
  /** When a request was last seen waiting for a backend's response; epoch ms. */
  waitingAt: number;
  readonly suspicions: SuspicionThrottle;
  readonly symptoms: SuspicionThrottle;
  readonly slowStart: SlowStart;
  readonly retryBudget: RetryBudget;
  readonly extraWork: ExtraWorkBudget;
  readonly hedgeDelay: HedgeDelay;
  /** How often each backend sheds load. Only counted in pools with `refusals`. */
  readonly refusalShares: RefusalShares;
  /** The subject for which requests queue when they need a permit (runtime/waits.ts). */
  readonly permits: object;
  /** The requests that wait for a backend to return. */
  readonly awaiting: ExpiringPermits;
  readonly events: EventThrottle;
  /** Mirrored requests in flight to this pool. */
  readonly mirrors: ExpiringPermits;
}

export function newPoolState({ outlier, retryBudget }: Pool, random: Random): PoolState {
  const outliers = new OutlierDetector(outlier, random);
  return {
    backends: [],
    outliers,
    records: outliers.records,
    followed: null,
    breakers: new Map(),
    retestLoopAt: Number.NEGATIVE_INFINITY,
    testPages: new TestPages(),
    waitingAt: Number.NEGATIVE_INFINITY,
    suspicions: new SuspicionThrottle(),
    symptoms: new SuspicionThrottle(SYMPTOM_PAUSE_MS_MAX),
    slowStart: new SlowStart(),
    retryBudget: new RetryBudget(retryBudget),
    extraWork: new ExtraWorkBudget(),
    hedgeDelay: new HedgeDelay(),
    refusalShares: new RefusalShares(),
    permits: {},
    awaiting: new ExpiringPermits(),
    events: new EventThrottle(),
    mirrors: new ExpiringPermits(),
  };
}

/**
 * Applies a new version of the pool's configuration. Backends that keep their id keep their state, but the failures of
 * one that has a new address or has been enabled are forgotten.
 */
export function redefinePoolState(
  state: PoolState,
  {
    outlier,
    backends,
    slowStart: slowStartParameters,
    retryBudget: budget,
    fallbackPool,
    circuitBreaker,
    strategy,
  }: Pool,
  nowMs: number,
): void {
  const { outliers, records, suspicions, symptoms, slowStart, retryBudget, hedgeDelay, refusalShares } =
    state;
  const before = new Map(state.backends.map((backend) => [backend.id, backend]));
  state.backends = backends;
  const all = backends.map(({ id }) => id);
  const eligible = backends.filter(isInRotation).map(({ id }) => id);
  const same = backends
    .filter((backend) => isSameServer(before.get(backend.id), backend))
    .map(({ id }) => id);
  const traits = { hasFallback: fallbackPool !== undefined, ranks: ranksOf(backends, strategy.type) };
  outliers.reconfigure(outlier, same, eligible, traits);
  for (const known of [suspicions, symptoms]) known.keepOnly(same);
  records.keepOnly(all.filter((id) => before.has(id)));
  for (const backend of backends)
    if (before.has(backend.id) && !isSameServer(before.get(backend.id), backend))
      records.apply(backend.id, { type: 'replaced' }, nowMs);
  redefineBreakers(state, circuitBreaker, all, nowMs);
  slowStart.reconfigure(slowStartParameters, all, eligible, nowMs);
  retryBudget.reconfigure(budget);
  hedgeDelay.keepOnly(all);
  refusalShares.keepOnly(all);
}

/** An existing circuit breaker keeps its state and counts. */
function redefineBreakers(
  { breakers, records }: PoolState,
  parameters: Pool['circuitBreaker'],
  ids: readonly string[],
  nowMs: number,
): void {
  keepOnly(ids, breakers);
  for (const id of ids) {
    if (!parameters.enabled) {
      if (breakers.delete(id)) records.apply(id, { type: 'circuit-closed' }, nowMs);
    } else if (breakers.has(id)) breakers.get(id)?.reconfigure(parameters);
    else breakers.set(id, new CircuitBreaker(parameters, records, id));
  }
}

function isSameServer(before: Backend | undefined, { url, binding, state }: Backend): boolean {
  return (
    before?.url === url && before.binding === binding && (state !== 'active' || before.state === 'active')
  );
}
