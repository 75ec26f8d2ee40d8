// The simulated backends. Each serves one request after the other, in the order of arrival, so the end of a request is
// known when it arrives. Some are slow, fail or die, as the workload says.
import type { AttemptOutcome } from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import { degradedCount, FAIL_MS, type Workload } from './workloads.ts';

/** What a backend does with a request. */
export interface Service {
  endsAt: number;
  /** The work, without the wait. */
  serviceMs: number;
  outcome: AttemptOutcome;
}

export class SimulatedBackends {
  /** How many requests each backend holds. */
  readonly held: Int32Array;
  readonly #freeAt: Float64Array;
  readonly #workload: Workload;
  readonly #degraded: number;
  readonly #refuseFrom: number;
  #hasReturned = false;

  /** @param refuseFrom a backend that holds so many requests refuses others; null if none ever refuses */
  constructor(workload: Workload, count: number, refuseFrom: number | null) {
    this.held = new Int32Array(count);
    this.#freeAt = new Float64Array(count);
    this.#workload = workload;
    this.#degraded = degradedCount(workload, count);
    this.#refuseFrom = refuseFrom ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Gives a request to a backend and writes the outcome into `service`. Call `leave` at its end. Returns false if the
   * backend refuses it. `workMs` is the service time at a healthy backend.
   */
  take(backend: number, workMs: number, nowMs: number, service: Service): boolean {
    const { outage, failsFast, slowFactor } = this.#workload;
    if (outage && !this.#hasReturned && nowMs >= outage.returnsAtMs) {
      this.#hasReturned = true;
      this.#freeAt[0] = 0;
    }
    const isDegraded = backend < this.#degraded;
    const isDead = isDegraded && outage && nowMs >= outage.diesAtMs && nowMs < outage.returnsAtMs;
    const held = this.held[backend] as number;
    if (isDead || (isDegraded && failsFast)) {
      service.endsAt = nowMs + FAIL_MS;
      service.serviceMs = 0;
      service.outcome = isDead ? 'local-error' : 'gateway-error';
    } else if (held >= this.#refuseFrom) return false;
    else {
      const startsAt = Math.max(nowMs, this.#freeAt[backend] as number);
      service.serviceMs = workMs * (isDegraded ? slowFactor * coldness(this.#workload, startsAt) : 1);
      service.endsAt = startsAt + service.serviceMs;
      service.outcome = 'success';
      this.#freeAt[backend] = service.endsAt;
      if (isDegraded && outage && nowMs < outage.diesAtMs && service.endsAt > outage.diesAtMs) {
        service.endsAt = outage.diesAtMs;
        service.outcome = 'local-error';
      }
    }
    this.held[backend] = held + 1;
    return true;
  }

  leave(backend: number): void {
    this.held[backend] = (this.held[backend] as number) - 1;
  }
}

/** How many times as long as normal a service takes at this time. */
function coldness({ outage }: Workload, atMs: number): number {
  if (!outage || atMs < outage.returnsAtMs) return 1;
  const left = 1 - (atMs - outage.returnsAtMs) / outage.coldMs;
  return 1 + (outage.coldFactor - 1) * Math.max(0, left);
}
