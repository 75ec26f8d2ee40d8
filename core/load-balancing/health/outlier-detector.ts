// Ejects a backend for a while if this isolate's requests to it fail: passive health checking. The rules are those of
// Envoy's outlier detection. Errors of the connection and of the response are counted separately, so that an occasional
// 503 does not save a backend that refuses connections, or the other way round.
import type { Random } from '../../random.ts';
import type { AttemptOutcome } from '../attempts/attempt-outcome.ts';
import { keepOnly } from '../keep-only.ts';
import { FailedPaths, type Requested, type Span } from './failed-paths.ts';

export interface OutlierParameters {
  /** Failures in a row; 0 = off. */
  readonly consecutiveGatewayErrors: number;
  readonly consecutiveLocalErrors: number;
  /** Share of a backend's requests in an interval, 0–1; 0 = off. */
  readonly failureRatio: number;
  /** Standard deviations below the mean success rate; 0 = off. */
  readonly deviation: number;
  /** Fewest requests to a backend in an interval for its ratio or rate to count. */
  readonly minRequests: number;
  readonly intervalMs: number;
  readonly baseEjectionMs: number;
  readonly maxEjectionMs: number;
  /**
   * Share of the pool, 0–1. One backend may always be ejected unless this is 0; all may if there is a fallback pool.
   */
  readonly maxEjectedRatio: number;
}

export type OutlierCause =
  | 'consecutive-gateway-errors'
  | 'consecutive-local-errors'
  | 'failure-ratio'
  | 'success-rate'
  | 'unreachable';

export interface Detection {
  readonly backend: string;
  readonly cause: OutlierCause;
  /** Epoch ms. Null if the backend is not ejected because too many are, no other is left, or only a few URLs fail. */
  readonly ejectedUntil: number | null;
}

interface Watched {
  gatewayErrors: number;
  localErrors: number;
  /** Counts of the current interval. */
  requests: number;
  failures: number;
  /** How often it was ejected, minus one for each interval since the last ejection. */
  ejections: number;
  ejectedAt: number;
  /** Epoch ms; 0 = never ejected. */
  ejectedUntil: number;
}

const JITTER_RATIO = 0.1;

export class OutlierDetector {
  readonly #random: Random;
  #parameters: OutlierParameters;
  /** Backends that may get traffic. */
  #eligible: readonly string[] = [];
  /** True if another pool takes the requests when none is left here. */
  #hasFallback = false;
  readonly #watched = new Map<string, Watched>();
  /** Backends whose ejection may have ended unnoticed. */
  readonly #ejected = new Set<string>();
  readonly #failedPaths = new FailedPaths();
  #intervalStartedAt = Number.NEGATIVE_INFINITY;

  constructor(parameters: OutlierParameters, random: Random) {
    this.#parameters = parameters;
    this.#random = random;
  }

  /**
   * Takes a new configuration. Knowledge about a backend stays with its id; backends that are not in `all` are
   * forgotten. O(n).
   */
  redefine(
    parameters: OutlierParameters,
    all: readonly string[],
    eligible: readonly string[],
    hasFallback = false,
  ): void {
    this.#parameters = parameters;
    this.#eligible = eligible;
    this.#hasFallback = hasFallback;
    keepOnly(all, this.#watched, this.#ejected);
    this.#failedPaths.keepOnly(all);
  }

  /**
   * `isUsable` returns whether a backend is available apart from ejection. Requests to a backend that is already
   * ejected are not counted. `requested` is given in a pool with health checks: there, a usable backend has passed its
   * probes, so a few broken URLs do not eject it. O(1); O(n) at an ejection and once an interval.
   */
  record(
    backend: string,
    outcome: AttemptOutcome,
    nowMs: number,
    isUsable: (backend: string) => boolean,
    requested: Requested | null = null,
  ): readonly Detection[] {
    const detections: Detection[] = [];
    const detect = (found: string, cause: OutlierCause): void => {
      // The counts of a spared backend go on, so that it is ejected as soon as more is known.
      const isSpared =
        requested !== null && isUsable(found) && !this.#isToBlame(found, cause, nowMs, isUsable);
      const ejectedUntil = isSpared ? null : this.#ejectIfAllowed(found, nowMs, isUsable);
      detections.push({ backend: found, cause, ejectedUntil });
    };
    if (nowMs - this.#intervalStartedAt >= this.#parameters.intervalMs) {
      for (const outlier of this.#closeInterval(nowMs)) detect(outlier, 'success-rate');
      this.#failedPaths.beginInterval();
    }
    if (outcome === 'edge-error' || this.ejectedUntil(backend, nowMs) !== null) return detections;
    if (requested !== null) {
      if (outcome === 'success') this.#failedPaths.served(backend, requested);
      else this.#failedPaths.failed(backend, requested);
    }
    const cause = this.#count(this.#watch(backend), outcome);
    if (cause !== null) detect(backend, cause);
    return detections;
  }

  /** True if requests can go elsewhere. O(n). */
  maySpare(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    if (this.#parameters.maxEjectedRatio === 0 || !this.#eligible.includes(backend)) return false;
    // Keeping a failing backend here would keep requests from the fallback pool.
    if (this.#hasFallback) return true;
    return this.#eligible.some(
      (other) => other !== backend && this.ejectedUntil(other, nowMs) === null && isUsable(other),
    );
  }

  /**
   * Ejects the backend whatever share of the pool is ejected already, because it certainly cannot respond. Returns
   * until when. O(1).
   */
  eject(backend: string, nowMs: number): number {
    const { intervalMs, baseEjectionMs, maxEjectionMs } = this.#parameters;
    const watched = this.#watch(backend);
    Object.assign(watched, { gatewayErrors: 0, localErrors: 0, requests: 0, failures: 0 });
    this.#failedPaths.forget(backend);
    const quietIntervals = Math.floor((nowMs - watched.ejectedUntil) / intervalMs);
    watched.ejections = Math.max(0, watched.ejections - quietIntervals) + 1;
    // A random extra, so that the isolates do not all return to the backend at once.
    const wholeMs = baseEjectionMs * watched.ejections * (1 + JITTER_RATIO * this.#random.next());
    watched.ejectedAt = nowMs;
    watched.ejectedUntil = nowMs + Math.round(Math.min(wholeMs, maxEjectionMs));
    this.#ejected.add(backend);
    return watched.ejectedUntil;
  }

  /** Epoch ms; null if it is not ejected now. O(1). */
  ejectedUntil(backend: string, nowMs: number): number | null {
    if (!this.#ejected.has(backend)) return null;
    const until = this.#watched.get(backend)?.ejectedUntil ?? 0;
    if (nowMs < until) return until;
    this.#ejected.delete(backend);
    return null;
  }

  /** Epoch ms; −Infinity if it never was ejected or still is. O(1). */
  ejectionEndedAt(backend: string, nowMs: number): number {
    const until = this.#watched.get(backend)?.ejectedUntil ?? 0;
    return until > 0 && until <= nowMs ? until : Number.NEGATIVE_INFINITY;
  }

  /** A `healthy` status that is newer than the ejection ends it. O(1). */
  recordHealthy(backend: string, since: number, nowMs: number): void {
    if (!this.#ejected.has(backend)) return;
    const watched = this.#watch(backend);
    if (since <= watched.ejectedAt) return;
    watched.ejectedUntil = Math.min(watched.ejectedUntil, nowMs);
    this.#ejected.delete(backend);
  }

  #count(watched: Watched, outcome: Exclude<AttemptOutcome, 'edge-error'>): OutlierCause | null {
    const { consecutiveGatewayErrors, consecutiveLocalErrors, failureRatio, minRequests } = this.#parameters;
    watched.requests++;
    if (outcome !== 'success') watched.failures++;
    if (outcome === 'local-error') watched.localErrors++;
    else {
      watched.localErrors = 0;
      watched.gatewayErrors = outcome === 'gateway-error' ? watched.gatewayErrors + 1 : 0;
    }
    if (outcome === 'success') return null;
    if (consecutiveLocalErrors > 0 && watched.localErrors >= consecutiveLocalErrors) {
      return 'consecutive-local-errors';
    }
    if (consecutiveGatewayErrors > 0 && watched.gatewayErrors >= consecutiveGatewayErrors) {
      return 'consecutive-gateway-errors';
    }
    const isMany = watched.requests >= minRequests;
    const isTooMuch = failureRatio > 0 && watched.failures >= failureRatio * watched.requests;
    return isMany && isTooMuch ? 'failure-ratio' : null;
  }

  /** Returns the outliers of the interval that ends and begins the next one. */
  #closeInterval(nowMs: number): readonly string[] {
    const { deviation, minRequests } = this.#parameters;
    const rates = new Map<string, number>();
    for (const [backend, { requests, failures }] of this.#watched) {
      if (requests >= minRequests && this.ejectedUntil(backend, nowMs) === null) {
        rates.set(backend, 1 - failures / requests);
      }
    }
    for (const watched of this.#watched.values()) {
      watched.requests = 0;
      watched.failures = 0;
    }
    this.#intervalStartedAt = nowMs;
    return deviation > 0 ? lowOutliers(rates, deviation) : [];
  }

  #isToBlame(
    backend: string,
    cause: OutlierCause,
    nowMs: number,
    isUsable: (backend: string) => boolean,
  ): boolean {
    const span: Span = cause === 'failure-ratio' || cause === 'success-rate' ? 'interval' : 'streak';
    const isInUse = (other: string) =>
      this.#eligible.includes(other) && this.ejectedUntil(other, nowMs) === null && isUsable(other);
    return this.#failedPaths.blames(backend, span, isInUse);
  }

  /** Returns until when it is ejected, or null if it must stay. Its counts start again either way. */
  #ejectIfAllowed(backend: string, nowMs: number, isUsable: (backend: string) => boolean): number | null {
    if (this.#mayEject(backend, nowMs, isUsable)) return this.eject(backend, nowMs);
    Object.assign(this.#watch(backend), { gatewayErrors: 0, localErrors: 0, requests: 0, failures: 0 });
    return null;
  }

  #mayEject(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    if (!this.maySpare(backend, nowMs, isUsable)) return false;
    if (this.#hasFallback) return true;
    let ejected = 0;
    for (const other of this.#eligible) if (this.ejectedUntil(other, nowMs) !== null) ejected++;
    return ejected < Math.max(1, Math.floor(this.#parameters.maxEjectedRatio * this.#eligible.length));
  }

  #watch(backend: string): Watched {
    let watched = this.#watched.get(backend);
    if (!watched) {
      watched = {
        gatewayErrors: 0,
        localErrors: 0,
        requests: 0,
        failures: 0,
        ejections: 0,
        ejectedAt: 0,
        ejectedUntil: 0,
      };
      this.#watched.set(backend, watched);
    }
    return watched;
  }
}

/** With fewer rates, one bad rate moves mean and deviation so much that it does not stand out. */
const RATES_MIN = 5;

/**
 * Names whose rate (0–1) is below mean − `deviation` σ, in the order given. σ is that of the whole population: then
 * the lowest of n rates is up to √(n−1) σ below the mean, which is 2 for n = 5, so that the usual 1.9 can be reached.
 * With the σ of a sample it would be 1.79. O(n).
 */
export function lowOutliers(rates: ReadonlyMap<string, number>, deviation: number): string[] {
  if (rates.size < RATES_MIN) return [];
  const values = [...rates.values()];
  const mean = values.reduce((sum, rate) => sum + rate, 0) / values.length;
  const variance = values.reduce((sum, rate) => sum + (rate - mean) ** 2, 0) / values.length;
  const threshold = mean - deviation * Math.sqrt(variance);
  return [...rates].filter(([, rate]) => rate < threshold).map(([name]) => name);
}
