// Tracks whether the edge responds to the dashboard's requests, so that the page can mark its data as stale. Only
// several seconds without any response count as a lost connection.

/** After this long without any response, the state of the edge counts as unknown. */
export const SILENCE_MS = 5_000;

export class Connection {
  /** When the first request since the last response was sent, by a monotonic clock. */
  #waitingSince: number | null = null;

  recordRequest(nowMs: number): void {
    this.#waitingSince ??= nowMs;
  }

  recordResponse(): void {
    this.#waitingSince = null;
  }

  /** How long the edge has been silent; null while it counts as connected. */
  silentFor(nowMs: number): number | null {
    const waited = this.#waitingSince === null ? 0 : nowMs - this.#waitingSince;
    return waited > SILENCE_MS ? waited : null;
  }
}
