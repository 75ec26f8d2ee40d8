// Slow start: after a backend is added, enabled or available again, the fraction of its normal traffic that it gets
// (its "warmth") grows linearly to 1. Each isolate tracks this by backend id, and a new configuration does not reset
// it.
import type { HealthState } from '../health/health.ts';
import { keepOnly } from '../keep-only.ts';

export interface SlowStartParameters {
  /** 0 = off. */
  readonly windowMs: number;
  /** Above 0, up to 1. */
  readonly fromRatio: number;
}

interface ObservedHealth {
  readonly state: HealthState;
  /** When the state began, epoch ms, by the clock of the monitor. */
  readonly since: number;
}

interface WarmUpState {
  isEligible: boolean;
  /** When its slow start began, in epoch ms by this isolate's clock; −Infinity if it has always been warm. */
  startedAt: number;
  /** Whether the backend was healthy when last observed; null if it has not been observed yet. */
  wasHealthy: boolean | null;
  /** `since` of that health status; null if there was none. */
  since: number | null;
}

/** The first health statuses of the backends of a new pool arrive within this time. */
const COHORT_MS = 5_000;

export class SlowStart {
  #parameters: SlowStartParameters = { windowMs: 0, fromRatio: 1 };
  readonly #known = new Map<string, WarmUpState>();
  #isDefined = false;
  #healthStatuses: object | null | undefined;
  /** When the health statuses were last observed, in epoch ms. */
  #observedAt = Number.NEGATIVE_INFINITY;

  /**
   * Takes a new configuration. `eligible` are those of `all` that may get traffic. Backends of the first
   * configuration are warm; backends that a later one adds or enables start now. O(all).
   */
  reconfigure(
    parameters: SlowStartParameters,
    all: readonly string[],
    eligible: readonly string[],
    nowMs: number,
  ): void {
    this.#parameters = parameters;
    keepOnly(all, this.#known);
    const isFirst = !this.#isDefined;
    const takes = new Set(eligible);
    for (const id of all) {
      const isEligible = takes.has(id);
      const known = this.#known.get(id);
      const starts = isEligible && known?.isEligible !== true && !isFirst;
      const startedAt = starts ? nowMs : (known?.startedAt ?? Number.NEGATIVE_INFINITY);
      if (known) Object.assign(known, { isEligible, startedAt });
      else this.#known.set(id, { isEligible, startedAt, wasHealthy: null, since: null });
    }
    this.#isDefined = true;
    this.#healthStatuses = undefined;
  }

  /**
   * Call before each selection. `healthStatuses` is the pool's current set of health statuses, and stays the same
   * object while none changes; `initial` is the state of backends without one. A status's `since` comes from another
   * machine's clock, so it is clamped between the last call and `nowMs`. At the first call, the backends that have been
   * healthy the longest count as fully warm, and the others are compared with them. O(1), O(backends) for a new set.
   */
  observeHealth(
    healthStatuses: object | null,
    healthStatusOf: (backend: string) => ObservedHealth | null,
    initial: 'healthy' | 'unhealthy',
    nowMs: number,
  ): void {
    if (healthStatuses !== this.#healthStatuses) {
      let oldest = Number.POSITIVE_INFINITY;
      for (const id of this.#known.keys()) {
        const healthStatus = healthStatusOf(id);
        // A backend whose first health status is still on its way is no older than those that have theirs.
        if (healthStatus === null || healthStatus.state === 'unhealthy') continue;
        oldest = Math.min(oldest, healthStatus.since);
      }
      for (const [id, known] of this.#known)
        this.#applyHealth(known, healthStatusOf(id), initial, oldest, nowMs);
      this.#healthStatuses = healthStatuses;
    }
    this.#observedAt = nowMs;
  }

  /**
   * Above 0, up to 1. `ejectionEndedAt`: epoch ms by this isolate's clock; −Infinity if there was no ejection. O(1).
   */
  warmth(backend: string, ejectionEndedAt: number, nowMs: number): number {
    const { windowMs, fromRatio } = this.#parameters;
    const startedAt = this.#known.get(backend)?.startedAt ?? Number.NEGATIVE_INFINITY;
    const elapsedMs = nowMs - Math.max(startedAt, ejectionEndedAt);
    if (elapsedMs >= windowMs) return 1;
    return fromRatio + (1 - fromRatio) * (Math.max(0, elapsedMs) / windowMs);
  }

  #applyHealth(
    known: WarmUpState,
    healthStatus: ObservedHealth | null,
    initial: 'healthy' | 'unhealthy',
    oldest: number,
    nowMs: number,
  ): void {
    const isHealthy = (healthStatus?.state ?? initial) !== 'unhealthy';
    const since = healthStatus?.since ?? null;
    if (isHealthy && since !== null) {
      const isUnseen = known.wasHealthy === null;
      // A first health status does not restart a backend that already took traffic.
      const isBack = known.wasHealthy === false || (known.since !== null && since !== known.since);
      if (isUnseen ? since - oldest > COHORT_MS : isBack) {
        const earliestAt = isUnseen ? Number.NEGATIVE_INFINITY : this.#observedAt;
        known.startedAt = Math.max(known.startedAt, Math.min(Math.max(since, earliestAt), nowMs));
      }
    }
    known.wasHealthy = isHealthy;
    known.since = since;
  }
}
