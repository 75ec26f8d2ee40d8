// This isolate's in-memory state for one backend: requests in flight, latency and running checks. It
// is not shared with other isolates, and survives configuration changes as long as the backend keeps its id.

import type { Diagnosis } from '../../core/http/origins/failure-cause.ts';
import { ExpiringPermits } from '../../core/load-balancing/attempts/expiring-permits.ts';
import { LoadMeter } from '../../core/load-balancing/attempts/load-meter.ts';
import { EventThrottle } from './event-throttle.ts';

/** The result of a connect probe of the backend, and the cause that it found for an error. */
export interface ProbeRecord extends Diagnosis {
  /** Epoch ms. */
  readonly at: number;
  /** The runtime's error that was explained; null if there was none. */
  readonly runtimeError: string | null;
}

export interface BackendState {
  /** Requests of this isolate that wait for this backend or read from it (in-flight.ts). */
  readonly inFlight: ExpiringPermits;
  readonly meter: LoadMeter;
  /** The status of its latest response, and how many in a row have had it. */
  lastStatus: number;
  sameStatuses: number;
  /** When a probe was last requested because it was silent; epoch ms. */
  silenceProbedAt: number;
  /** The attempts that clients have left before it responded to anybody, and when the latest was left; epoch ms. */
  abandoned: { readonly count: number; readonly at: number };
  /** Writes that go on although their clients have left. */
  readonly abandonedWrites: ExpiringPermits;
  /** Until when a retest may be running; epoch ms. */
  retestEndsAt: number;
  /** When the last connect probe started (epoch ms), and the last probe's result. */
  probeStartedAt: number;
  lastProbe: ProbeRecord | null;
  readonly events: EventThrottle;
}

export function newBackendState(): BackendState {
  return {
    inFlight: new ExpiringPermits(),
    meter: new LoadMeter(),
    lastStatus: 0,
    sameStatuses: 0,
    silenceProbedAt: Number.NEGATIVE_INFINITY,
    abandoned: { count: 0, at: 0 },
    abandonedWrites: new ExpiringPermits(),
    retestEndsAt: 0,
    probeStartedAt: 0,
    lastProbe: null,
    events: new EventThrottle(),
  };
}

/** The number of this isolate's requests that are in flight at the backend. */
export const inFlightAt = ({ inFlight }: BackendState, nowMs: number): number => inFlight.count(nowMs);
