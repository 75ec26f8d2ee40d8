// Records which backends have recently served this isolate's clients successfully (a passive health check). The isolate
// reports them with its next poll of the Directory, the object that stores the configuration, so that active health
// probes can be skipped. A failure between two reports cancels the success, because then a probe has to decide.

/** `ageMs`: time between the backend's last successful response and the report. */
export type BackendSuccess = readonly [pool: string, backend: string, ageMs: number];

interface SuccessEntry {
  readonly pool: string;
  readonly backend: string;
  /** Epoch ms; null if a request failed since the last report. */
  succeededAt: number | null;
}

export class SuccessLog {
  /**
   * The version of the configuration that all these requests used. A success from before a backend's address changed is
   * worthless.
   */
  #version = 0;
  /** Keyed by "POOL/BACKEND" (neither contains a slash). */
  readonly #entries = new Map<string, SuccessEntry>();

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
    if (!entry) this.#entries.set(key, { pool, backend, succeededAt: isGood ? nowMs : null });
    else if (!isGood || entry.succeededAt !== null) entry.succeededAt = isGood ? nowMs : null;
  }

  /** Returns and clears the successes recorded since the last call, or null if there are none. O(backends). */
  take(version: number, nowMs: number): readonly BackendSuccess[] | null {
    if (this.#entries.size === 0) return null;
    const isCurrent = version === this.#version;
    const successes = [...this.#entries.values()].flatMap(
      ({ pool, backend, succeededAt }): BackendSuccess[] =>
        isCurrent && succeededAt !== null ? [[pool, backend, Math.max(0, nowMs - succeededAt)]] : [],
    );
    this.#entries.clear();
    return successes.length > 0 ? successes : null;
  }
}
