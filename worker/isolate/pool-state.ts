// This isolate's in-memory state for one backend pool: outlier detection, slow start, retry budget, wait queue and
// more. It is not shared with other isolates, and survives configuration changes as long as the pool keeps its name.

import type { Pool } from '../../core/config/schema/schema.ts';
import { isInRotation } from '../../core/in-rotation.ts';
import { HedgeDelay } from '../../core/load-balancing/attempts/hedge-delay.ts';
import { RefusalShares } from '../../core/load-balancing/attempts/refusal-shares.ts';
import { RetryBudget } from '../../core/load-balancing/attempts/retry-budget.ts';
import { WaitQueue } from '../../core/load-balancing/attempts/wait-queue.ts';
import { OutlierDetector } from '../../core/load-balancing/health/outlier-detector.ts';
import { Reachability } from '../../core/load-balancing/health/reachability.ts';
import { SuspicionThrottle } from '../../core/load-balancing/health/suspicion-throttle.ts';
import { SlowStart } from '../../core/load-balancing/selection/slow-start.ts';
import type { Random } from '../../core/random.ts';
import { EventThrottle } from './event-throttle.ts';

/** One mirrored request in flight. */
export interface MirrorCopy {
  /** Epoch ms. After that, the request that sent it is taken to be gone. */
  readonly endsAt: number;
}

export interface PoolState {
  readonly outliers: OutlierDetector;
  readonly reachability: Reachability;
  readonly suspicions: SuspicionThrottle;
  readonly slowStart: SlowStart;
  readonly retryBudget: RetryBudget;
  readonly hedgeDelay: HedgeDelay;
  /** How often each backend sheds load. Only counted in pools with `refusals`. */
  readonly refusalShares: RefusalShares;
  /** The queue of requests that wait for a permit. */
  readonly waiting: WaitQueue;
  readonly events: EventThrottle;
  /** Mirrored requests in flight to this pool. */
  readonly mirrors: Set<MirrorCopy>;
}

export function newPoolState({ outlier, retryBudget }: Pool, random: Random): PoolState {
  const outliers = new OutlierDetector(outlier, random);
  return {
    outliers,
    reachability: new Reachability(outliers),
    suspicions: new SuspicionThrottle(),
    slowStart: new SlowStart(),
    retryBudget: new RetryBudget(retryBudget),
    hedgeDelay: new HedgeDelay(),
    refusalShares: new RefusalShares(),
    waiting: new WaitQueue(),
    events: new EventThrottle(),
    mirrors: new Set(),
  };
}

/** Applies a new version of the pool's configuration. Backends that keep their id keep their state. */
export function redefinePoolState(
  { outliers, reachability, suspicions, slowStart, retryBudget, hedgeDelay, refusalShares }: PoolState,
  { outlier, backends, slowStart: slowStartParameters, retryBudget: budget, fallbackPool }: Pool,
  nowMs: number,
): void {
  const all = backends.map(({ id }) => id);
  const eligible = backends.filter(isInRotation).map(({ id }) => id);
  outliers.reconfigure(outlier, all, eligible, fallbackPool !== undefined);
  reachability.keepOnly(all);
  slowStart.reconfigure(slowStartParameters, all, eligible, nowMs);
  suspicions.keepOnly(all);
  retryBudget.reconfigure(budget);
  hedgeDelay.keepOnly(all);
  refusalShares.keepOnly(all);
}
