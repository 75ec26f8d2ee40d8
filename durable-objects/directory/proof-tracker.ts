// Tracks proofs of health: when each backend last served a client successfully, as reported by the edges. Kept in
// memory only: after a restart, some unnecessary probes are made. Edges report ages, because each has its own clock.
import type { Proof } from '../../core/load-balancing/health/proof-log.ts';

export class ProofTracker {
  #version = 0;
  /** By pool and backend: epoch ms by this object's clock. */
  readonly #provedAt = new Map<string, Map<string, number>>();

  /** Ignores proofs from requests that used another version than the current one. O(proofs). */
  record(current: number, version: number, proofs: readonly Proof[], nowMs: number): void {
    this.#resetIfNewVersion(current);
    if (version !== current) return;
    for (const [pool, backend, ageMs] of proofs) {
      const ofPool = this.#provedAt.get(pool) ?? new Map<string, number>();
      this.#provedAt.set(pool, ofPool);
      ofPool.set(backend, Math.max(ofPool.get(backend) ?? 0, nowMs - ageMs));
    }
  }

  /** The pool's backends with the age of their proof in ms. O(backends). */
  of(current: number, pool: string, nowMs: number): (readonly [string, number])[] {
    this.#resetIfNewVersion(current);
    return [...(this.#provedAt.get(pool) ?? [])].map(([backend, at]) => [backend, nowMs - at] as const);
  }

  #resetIfNewVersion(current: number): void {
    if (current !== this.#version) this.#provedAt.clear();
    this.#version = current;
  }
}
