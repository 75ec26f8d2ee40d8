// The simulated backends' behaviour, by name. Each backend serves one request after the other, in the order of
// arrival. Unless the workload says otherwise, a service takes 50 ms on average, exponentially distributed. All
// backends have weight 1, so strategies do not know which are slow.
import type { SlowStartParameters } from '../../../core/load-balancing/selection/slow-start.ts';

export const SERVICE_MS = 50;
/** How long a refused connection takes, or a 503 that costs no work. */
export const FAIL_MS = 1;
/**
 * How long the health status takes to change after the death and after the return: the design's goal for detecting a
 * failure, and two successful probes.
 */
export const MARKED_DOWN_AFTER_MS = 1_000;
export const MARKED_UP_AFTER_MS = 2_000;

/** One backend dies and returns, and is slow at first because its caches are empty. */
export interface Outage {
  readonly diesAtMs: number;
  readonly returnsAtMs: number;
  /** When it returns, its services take this many times as long. The factor then falls evenly to 1. */
  readonly coldFactor: number;
  readonly coldMs: number;
}

export interface Workload {
  readonly name: string;
  readonly summary: string;
  /**
   * The fraction of the backends that are degraded, from 0 to 1, but at least one backend. 0 means that all backends
   * are equal.
   */
  readonly troubledRatio: number;
  /** How many times as long the services of degraded backends take. */
  readonly slowFactor: number;
  /** Degraded backends respond with 503 after FAIL_MS, which the health check does not notice. */
  readonly failsFast: boolean;
  readonly outage: Outage | null;
  readonly slowStart: SlowStartParameters;
  /** The end of a workload that is an episode of fixed length; null if it runs as long as requested. */
  readonly untilMs: number | null;
}

const OFF: SlowStartParameters = { windowMs: 0, fromRatio: 1 };
const CALM = {
  troubledRatio: 0,
  slowFactor: 1,
  failsFast: false,
  outage: null,
  slowStart: OFF,
  untilMs: null,
};
const OUTAGE: Outage = { diesAtMs: 5_000, returnsAtMs: 10_000, coldFactor: 4, coldMs: 10_000 };
const DIES = { ...CALM, troubledRatio: 1e-9, outage: OUTAGE, untilMs: 25_000 };
/** The slow start ends three seconds after the backend has reached its normal speed. */
const SLOW_START: SlowStartParameters = { windowMs: 11_000, fromRatio: 0.1 };

export const WORKLOADS: readonly Workload[] = [
  { ...CALM, name: 'homogeneous', summary: 'all backends alike' },
  {
    ...CALM,
    name: 'slow-tenth',
    summary: '10 % of the backends are 3 × slower; load is relative to the total capacity',
    troubledRatio: 0.1,
    slowFactor: 3,
  },
  {
    ...CALM,
    name: 'fails-fast',
    summary: 'one backend returns 503 in 1 ms and passes its health check',
    troubledRatio: 1e-9,
    failsFast: true,
  },
  {
    ...DIES,
    name: 'dies',
    summary: 'one backend dies, returns 5 s later and is 4 × slower at first, normal after 10 s',
  },
  {
    ...DIES,
    name: 'dies-slow-start',
    summary: 'the same with slow start: from 10 % to 100 % of its share within 11 s',
    slowStart: SLOW_START,
  },
];

export function degradedCount({ troubledRatio }: Workload, backends: number): number {
  return troubledRatio === 0 ? 0 : Math.max(1, Math.round(troubledRatio * backends));
}

/** How many services all backends together complete in the time of one, not counting the outage. */
export function capacityOf(workload: Workload, backends: number): number {
  const degraded = degradedCount(workload, backends);
  return backends - degraded + degraded / workload.slowFactor;
}
