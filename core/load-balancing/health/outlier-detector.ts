// Ejects a backend for a while if this isolate's requests to it fail: passive health checking. The rules are those of
// Envoy's outlier detection. Errors of the connection and of the response are counted separately, so that an occasional
// 503 does not save a backend that refuses connections, or the other way round. Envoy compares backends only at high
// traffic, so attempt-log.ts adds a comparison that needs few requests.
import type { Random } from '../../random.ts';
import type { AttemptOutcome } from '../attempts/attempt-outcome.ts';
import { ExpiringSet } from '../expiring-set.ts';
import { keepOnly } from '../keep-only.ts';
import { AttemptLog } from './attempt-log.ts';
import { FailedPaths, type Requested } from './failed-paths.ts';
import { FailingClients } from './failing-clients.ts';

export interface OutlierParameters {
  /** Failures in a row; 0 = off. */
  readonly consecutiveGatewayErrors: number;
  readonly consecutiveLocalErrors: number;
  /** Share of a backend's requests in an interval, 0–1; 0 = off. */
  readonly failureRatio: number;
  /** Standard deviations below the mean success rate; 0 = backends are not compared at all. */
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
  /** Epoch ms. Null if the backend is not ejected because too many are, no other is left, or only a few URLs or one client fail. */
  readonly ejectedUntil: number | null;
}

interface BackendStats {
  gatewayErrors: number;
  localErrors: number;
  /** Counts of the current interval. */
  requests: number;
  failures: number;
  /** How often it was ejected, minus one for each interval since the last ejection ended. */
  ejections: number;
  ejectedAt: number;
  /** Epoch ms; 0 = never ejected. */
  ejectedUntil: number;
  /** Since its last ejection. */
  hasSucceeded: boolean;
}

const JITTER_RATIO = 0.1;
const NO_COUNTS = { gatewayErrors: 0, localErrors: 0, requests: 0, failures: 0 };
const NO_CLIENT = () => '';

export class OutlierDetector {
  readonly #random: Random;
  #parameters: OutlierParameters;
  /** Backends that may get traffic. */
  #eligible: readonly string[] = [];
  #eligibleIds: ReadonlySet<string> = new Set();
  /** True if another pool takes the requests when none is left here. */
  #hasFallback = false;
  readonly #stats = new Map<string, BackendStats>();
  readonly #ejected = new ExpiringSet();
  readonly #failedPaths = new FailedPaths();
  readonly #failingClients = new FailingClients();
  readonly #log = new AttemptLog();
  #intervalStartedAt = Number.NEGATIVE_INFINITY;

  constructor(parameters: OutlierParameters, random: Random) {
    this.#parameters = parameters;
    this.#random = random;
  }

  /**
   * Applies a new configuration. A backend's statistics stay with its id; those of backends that are not in `all` are
   * deleted. O(n).
   */
  reconfigure(
    parameters: OutlierParameters,
    all: readonly string[],
    eligible: readonly string[],
    hasFallback = false,
  ): void {
    this.#parameters = parameters;
    this.#eligible = eligible;
    this.#eligibleIds = new Set(eligible);
    this.#hasFallback = hasFallback;
    keepOnly(all, this.#stats, this.#ejected);
    this.#failedPaths.keepOnly(all);
    this.#failingClients.keepOnly(all);
  }

  /**
   * `isUsable` returns whether a backend is available apart from ejection. Requests to a backend that is already
   * ejected are not counted. With `hasProbes`, a usable backend has passed its health checks, so a few broken URLs do
   * not eject it. `client` names the request's sender. O(1) for a success; O(n) for a failure, and once an interval.
   */
  record(
    backend: string,
    outcome: AttemptOutcome,
    nowMs: number,
    isUsable: (backend: string) => boolean,
    requested: Requested | null = null,
    client: (() => string) | null = null,
    hasProbes = requested !== null,
  ): readonly Detection[] {
    const detections: Detection[] = [];
    const detect = (found: string, cause: OutlierCause): void => {
      // A spared backend keeps its counts, so that it is ejected as soon as there is more evidence.
      const passesProbes = hasProbes && isUsable(found);
      // Without probes, an outage looks like a broken URL, and must still reach the fallback pool.
      const isRate = cause === 'success-rate' || (cause === 'failure-ratio' && !this.#hasFallback);
      const mayBeUrl = hasProbes
        ? passesProbes
        : requested !== null && (isRate || this.#log.isBrokenUrl(this.#hasFallback));
      const others = this.#eligible.filter((other) => other !== found);
      const span = cause === 'failure-ratio' || cause === 'success-rate' ? 'interval' : 'streak';
      const isInUse = (other: string) => this.#isInUse(other, nowMs, isUsable);
      const isSpared =
        (mayBeUrl && !this.#failedPaths.isBackendAtFault(found, span, isInUse)) ||
        this.#failingClients.isOneClient(found, others, nowMs - this.#parameters.intervalMs, passesProbes);
      const ejectedUntil = isSpared ? null : this.#ejectIfAllowed(found, nowMs, isUsable);
      detections.push({ backend: found, cause, ejectedUntil });
    };
    if (nowMs - this.#intervalStartedAt >= this.#parameters.intervalMs) {
      for (const outlier of this.#closeInterval(nowMs)) detect(outlier, 'success-rate');
      this.#failedPaths.beginInterval();
    }
    if (outcome === 'edge-error' || this.ejectedUntil(backend, nowMs) !== null) return detections;
    if (client !== null) this.#failingClients.record(backend, outcome === 'success', client, nowMs);
    if (requested !== null) {
      if (outcome === 'success') this.#failedPaths.recordSuccess(backend, requested);
      else this.#failedPaths.recordFailure(backend, requested);
      this.#log.add(backend, outcome !== 'success', requested, client ?? NO_CLIENT, this.#eligible.length);
    }
    const stats = this.#statsOf(backend);
    const cause = this.#countAndDetect(stats, outcome);
    if (cause !== null) detect(backend, cause);
    const isCompared = requested !== null && this.#isCompared(outcome, stats);
    if (isCompared && this.#isOutlier(backend, nowMs, isUsable)) {
      const ejectedUntil = this.#mayEject(backend, nowMs, isUsable) ? this.eject(backend, nowMs, true) : null;
      detections.push({ backend, cause: 'success-rate', ejectedUntil });
    }
    return detections;
  }

  /** True if requests can go elsewhere. O(n). */
  hasAlternative(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    if (this.#parameters.maxEjectedRatio === 0 || !this.#eligible.includes(backend)) return false;
    // Keeping a failing backend here would keep requests from the fallback pool.
    if (this.#hasFallback) return true;
    return this.#eligible.some((other) => other !== backend && this.#isInUse(other, nowMs, isUsable));
  }

  /**
   * Ejects the backend whatever share of the pool is ejected already, because it certainly cannot respond. Returns
   * until when. O(1).
   */
  eject(backend: string, nowMs: number, isByComparison = false): number {
    const { intervalMs, baseEjectionMs, maxEjectionMs } = this.#parameters;
    const stats = Object.assign(this.#statsOf(backend), NO_COUNTS);
    this.#failedPaths.clearBackend(backend);
    // The failures of an outage, such as a restart, must not have the backend ejected again at its next error.
    if (!isByComparison) this.#log.forget(backend);
    // At low traffic a backend gets its next request late. That wait is no recovery, and must not shorten its ejection.
    const quietSince = isByComparison && !stats.hasSucceeded ? nowMs : stats.ejectedUntil;
    const quietIntervals = Math.floor((nowMs - quietSince) / intervalMs);
    stats.ejections = Math.max(0, stats.ejections - quietIntervals) + 1;
    // A random extra, so that the isolates do not all return to the backend at once.
    const uncappedMs = baseEjectionMs * stats.ejections * (1 + JITTER_RATIO * this.#random.next());
    stats.ejectedAt = nowMs;
    stats.hasSucceeded = false;
    stats.ejectedUntil = nowMs + Math.round(Math.min(uncappedMs, maxEjectionMs));
    this.#ejected.add(backend, stats.ejectedUntil);
    return stats.ejectedUntil;
  }

  /** Epoch ms; null if it is not ejected now. O(1). */
  ejectedUntil(backend: string, nowMs: number): number | null {
    return this.#ejected.endOf(backend, nowMs);
  }

  /** Grows whenever an ejection has begun or ended. */
  revisionAt(nowMs: number): number {
    return this.#ejected.revisionAt(nowMs);
  }

  /** Epoch ms; −Infinity if it never was ejected or still is. O(1). */
  ejectionEndedAt(backend: string, nowMs: number): number {
    const until = this.#stats.get(backend)?.ejectedUntil ?? 0;
    return until > 0 && until <= nowMs ? until : Number.NEGATIVE_INFINITY;
  }

  /** A `healthy` status that is newer than the ejection ends it. O(1). */
  recordHealthy(backend: string, since: number, nowMs: number): void {
    if (this.ejectedUntil(backend, nowMs) === null) return;
    const stats = this.#statsOf(backend);
    if (since <= stats.ejectedAt) return;
    stats.ejectedUntil = Math.min(stats.ejectedUntil, nowMs);
    this.#ejected.delete(backend);
  }

  #countAndDetect(stats: BackendStats, outcome: Exclude<AttemptOutcome, 'edge-error'>): OutlierCause | null {
    const { consecutiveGatewayErrors, consecutiveLocalErrors, failureRatio, minRequests } = this.#parameters;
    stats.requests++;
    if (outcome === 'success') stats.hasSucceeded = true;
    else stats.failures++;
    if (outcome === 'local-error') stats.localErrors++;
    else {
      stats.localErrors = 0;
      stats.gatewayErrors = outcome === 'gateway-error' ? stats.gatewayErrors + 1 : 0;
    }
    if (outcome === 'success') return null;
    if (consecutiveLocalErrors > 0 && stats.localErrors >= consecutiveLocalErrors) {
      return 'consecutive-local-errors';
    }
    if (consecutiveGatewayErrors > 0 && stats.gatewayErrors >= consecutiveGatewayErrors) {
      return 'consecutive-gateway-errors';
    }
    const isMany = stats.requests >= minRequests;
    const isTooMuch = failureRatio > 0 && stats.failures >= failureRatio * stats.requests;
    return isMany && isTooMuch ? 'failure-ratio' : null;
  }

  /** Returns the outliers of the interval that ends and begins the next one. */
  #closeInterval(nowMs: number): readonly string[] {
    const { deviation, minRequests } = this.#parameters;
    const rates = new Map<string, number>();
    for (const [backend, { requests, failures }] of this.#stats) {
      if (requests >= minRequests && this.ejectedUntil(backend, nowMs) === null) {
        rates.set(backend, 1 - failures / requests);
      }
    }
    for (const stats of this.#stats.values()) {
      stats.requests = 0;
      stats.failures = 0;
    }
    this.#intervalStartedAt = nowMs;
    return deviation > 0 ? lowOutliers(rates, deviation) : [];
  }

  #isInUse(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    return this.#eligibleIds.has(backend) && this.ejectedUntil(backend, nowMs) === null && isUsable(backend);
  }

  /** Errors whose own rule is turned off start no comparison, nor do those of a backend that is simply down. */
  #isCompared(outcome: AttemptOutcome, { hasSucceeded }: BackendStats): boolean {
    const { deviation, consecutiveGatewayErrors, consecutiveLocalErrors } = this.#parameters;
    if (outcome === 'success' || deviation === 0) return false;
    if (outcome === 'server-error') return true;
    return outcome === 'local-error'
      ? hasSucceeded && consecutiveLocalErrors > 0
      : consecutiveGatewayErrors > 0;
  }

  /** The comparison must not undercut a higher limit for errors in a row. */
  #isOutlier(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    const { consecutiveGatewayErrors, consecutiveLocalErrors } = this.#parameters;
    if (this.ejectedUntil(backend, nowMs) !== null) return false;
    const failuresMin = Math.max(consecutiveGatewayErrors, consecutiveLocalErrors);
    return this.#log.isOutlier(backend, failuresMin, (other) => this.#isInUse(other, nowMs, isUsable));
  }

  /** Returns until when it is ejected, or null if it must stay. Its counts start again either way. */
  #ejectIfAllowed(backend: string, nowMs: number, isUsable: (backend: string) => boolean): number | null {
    if (this.#mayEject(backend, nowMs, isUsable)) return this.eject(backend, nowMs);
    Object.assign(this.#statsOf(backend), NO_COUNTS);
    return null;
  }

  #mayEject(backend: string, nowMs: number, isUsable: (backend: string) => boolean): boolean {
    if (!this.hasAlternative(backend, nowMs, isUsable)) return false;
    if (this.#hasFallback) return true;
    let ejected = 0;
    for (const other of this.#eligible) if (this.ejectedUntil(other, nowMs) !== null) ejected++;
    return ejected < Math.max(1, Math.floor(this.#parameters.maxEjectedRatio * this.#eligible.length));
  }

  #statsOf(backend: string): BackendStats {
    let stats = this.#stats.get(backend);
    if (!stats) {
      stats = { ...NO_COUNTS, ejections: 0, ejectedAt: 0, ejectedUntil: 0, hasSucceeded: false };
      this.#stats.set(backend, stats);
    }
    return stats;
  }
}

/** With fewer rates, one bad rate moves mean and deviation so much that it is no outlier. */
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
