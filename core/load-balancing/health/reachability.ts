// Tracks the backends that accept no connections, as this isolate sees them. After the first failed connection the
// backend is suspected, and skipped until a connect probe has finished. If that fails, the backend is ejected
// (outlier-detector.ts) and probed every second. Both need another backend or a fallback pool. If the probe succeeds,
// nothing happens, and failures count as usual.
import { ExpiringSet } from '../expiring-set.ts';
import { keepOnly } from '../keep-only.ts';
import type { Detection, OutlierDetector } from './outlier-detector.ts';

/** By then the connect probe has finished, or the request that started it was cancelled. */
const SUSPECT_MS_MAX = 4_000;
const PROBE_INTERVAL_MS = 1_000;

type IsUsable = (backend: string) => boolean;

export class Reachability {
  readonly #outliers: OutlierDetector;
  /** The backends that are skipped. */
  readonly #suspected = new ExpiringSet();
  /** Epoch ms at which each backend is checked next. */
  readonly #unreachable = new Map<string, number>();

  constructor(outliers: OutlierDetector) {
    this.#outliers = outliers;
  }

  /** Records a failed connection. `isUsable` returns whether a backend is otherwise available. O(n). */
  suspect(backend: string, nowMs: number, isUsable: IsUsable): void {
    if (this.#hasAlternative(backend, nowMs, isUsable)) this.#suspected.add(backend, nowMs + SUSPECT_MS_MAX);
  }

  /** True if the backend is skipped until the check has ended. O(1). */
  isSuspected(backend: string, nowMs: number): boolean {
    return this.#suspected.endOf(backend, nowMs) !== null;
  }

  /** Grows whenever a suspicion has begun or ended. */
  revisionAt(nowMs: number): number {
    return this.#suspected.revisionAt(nowMs);
  }

  /** A health check has failed too, so the backend stays suspected until its health status arrives. O(1). */
  extendSuspicion(backend: string, nowMs: number): void {
    if (this.isSuspected(backend, nowMs)) this.#suspected.add(backend, nowMs + SUSPECT_MS_MAX);
  }

  /** Records that the backend accepts connections. O(1). */
  recordReachable(backend: string, nowMs: number): void {
    this.#suspected.delete(backend);
    if (this.#unreachable.delete(backend))
      this.#outliers.recordHealthy(backend, Number.POSITIVE_INFINITY, nowMs);
  }

  /** Records that the backend accepts no connections. Null if it is ejected already, or no other is left. O(n). */
  recordUnreachable(backend: string, nowMs: number, isUsable: IsUsable): Detection | null {
    this.#suspected.delete(backend);
    if (this.#outliers.ejectedUntil(backend, nowMs) !== null) {
      // It was ejected because of failures before the check ended. That ejection ends as usual.
      if (!this.#unreachable.has(backend)) this.#unreachable.set(backend, nowMs + PROBE_INTERVAL_MS);
      return null;
    }
    if (!this.#hasAlternative(backend, nowMs, isUsable)) return null;
    this.#unreachable.set(backend, nowMs + PROBE_INTERVAL_MS);
    return { backend, cause: 'unreachable', ejectedUntil: this.#outliers.eject(backend, nowMs) };
  }

  /** The backends to check now. They count as checked. O(unreachable ones). */
  takeDueProbes(nowMs: number): readonly string[] {
    if (this.#unreachable.size === 0) return NONE;
    const due: string[] = [];
    for (const [backend, at] of this.#unreachable) {
      if (this.#outliers.ejectedUntil(backend, nowMs) === null) this.#unreachable.delete(backend);
      else if (nowMs >= at) {
        this.#unreachable.set(backend, nowMs + PROBE_INTERVAL_MS);
        due.push(backend);
      }
    }
    return due;
  }

  /** Deletes the state of backends that are not in the list. O(n). */
  keepOnly(backends: readonly string[]): void {
    keepOnly(backends, this.#suspected, this.#unreachable);
  }

  #hasAlternative(backend: string, nowMs: number, isUsable: IsUsable): boolean {
    return this.#outliers.hasAlternative(
      backend,
      nowMs,
      (other) => !this.isSuspected(other, nowMs) && isUsable(other),
    );
  }
}

const NONE: readonly string[] = [];
