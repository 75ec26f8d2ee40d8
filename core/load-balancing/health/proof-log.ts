// Records the backends that have recently served clients successfully, as seen by one edge. The edge reports these
// proofs of health to the Directory with its next poll, so that unnecessary probes can be skipped. A failure between
// two reports removes the proof, because then a probe has to decide.

/** `ageMs`: time between the backend's last successful response and the report. */
export type Proof = readonly [pool: string, backend: string, ageMs: number];

interface ProofEntry {
  readonly pool: string;
  readonly backend: string;
  /** Epoch ms; null if a request failed since the last report. */
  provedAt: number | null;
}

export class ProofLog {
  /**
   * Version of the configuration that all these requests used. A proof from before a backend's address changed is
   * worthless.
   */
  #version = 0;
  /** Keyed by "POOL/BACKEND" (neither contains a slash). */
  readonly #entries = new Map<string, ProofEntry>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** `version`: the configuration that the request used. O(1). */
  record(version: number, pool: string, backend: string, isGood: boolean, nowMs: number): void {
    if (version < this.#version) return;
    if (version > this.#version) this.#entries.clear();
    this.#version = version;
    const key = `${pool}/${backend}`;
    const entry = this.#entries.get(key);
    if (!entry) this.#entries.set(key, { pool, backend, provedAt: isGood ? nowMs : null });
    else if (!isGood || entry.provedAt !== null) entry.provedAt = isGood ? nowMs : null;
  }

  /** Returns what was recorded since the last call, and forgets it. Null if there is nothing. O(backends). */
  take(version: number, nowMs: number): readonly Proof[] | null {
    if (this.#entries.size === 0) return null;
    const isCurrent = version === this.#version;
    const proofs = [...this.#entries.values()].flatMap(({ pool, backend, provedAt }): Proof[] =>
      isCurrent && provedAt !== null ? [[pool, backend, Math.max(0, nowMs - provedAt)]] : [],
    );
    this.#entries.clear();
    return proofs.length > 0 ? proofs : null;
  }
}
