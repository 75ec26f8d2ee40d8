// Tracks passive health checks ("proofs"): when each backend last served a client successfully, as reported by the
// edges. The health monitors read them to skip active probes. They are kept in the Directory's memory only, so a
// restart costs some unnecessary probes. Edges report ages, because each has its own clock.
import type { BackendSuccess } from '../../core/load-balancing/health/success-log.ts';

export class PassiveCheckTracker {
  #version = 0;
  /** By pool and backend: epoch ms by this object's clock. */
  readonly #provedAt = new Map<string, Map<string, number>>();

  /** Ignores reports about requests that used another configuration version than `current`. O(proofs). */
  record(current: number, version: number, proofs: readonly BackendSuccess[], nowMs: number): void {
    this.#resetIfNewVersion(current);
    if (version !== current) return;
    for (const [pool, backend, ageMs] of proofs) {
      const ofPool = this.#provedAt.get(pool) ?? new Map<string, number>();
      this.#provedAt.set(pool, ofPool);
      ofPool.set(backend, Math.max(ofPool.get(backend) ?? 0, nowMs - ageMs));
    }
  }

  /** Returns the pool's backends, each with the ms since its last success. O(backends). */
  agesOf(current: number, pool: string, nowMs: number): (readonly [string, number])[] {
    this.#resetIfNewVersion(current);
    return [...(this.#provedAt.get(pool) ?? [])].map(([backend, at]) => [backend, nowMs - at] as const);
  }

  #resetIfNewVersion(current: number): void {
    if (current !== this.#version) this.#provedAt.clear();
    this.#version = current;
  }
}
