// Reports refused connections as events: the first at once, and further ones as a count at intervals.
import type { HostEvent } from '../../../core/events/event.ts';
import type { Shortage } from '../../../core/support/overload/connection-budget.ts';

const INTERVAL_MS = 10_000;

export interface Events {
  post(type: HostEvent['type'], part: string, detail: HostEvent['detail']): void;
}

interface Cause {
  readonly name: string;
  readonly shortage: Shortage;
}

export class RefusalReports {
  /** The process that is full, or was the last to be. */
  cause: Cause | null = null;
  total = 0;
  readonly #events: Events;
  #unreported = 0;
  #isWaiting = false;
  #nextWarningAt = 0;

  constructor(events: Events) {
    this.#events = events;
  }

  count(): void {
    this.total++;
    this.#unreported++;
    if (!this.#isWaiting) this.#report();
  }

  /** For a full process that no visitor connects to. */
  warn({ name, shortage }: Cause): void {
    if (performance.now() < this.#nextWarningAt) return;
    this.#nextWarningAt = performance.now() + INTERVAL_MS;
    this.#events.post('process-overloaded', name, { kind: shortage });
  }

  #report(): void {
    this.#isWaiting = this.#unreported > 0;
    if (!this.#isWaiting || this.cause === null) return;
    const { name, shortage } = this.cause;
    this.#events.post('process-overloaded', name, { kind: shortage });
    this.#events.post('connections-refused', name, { count: this.#unreported });
    this.#unreported = 0;
    setTimeout(() => this.#report(), INTERVAL_MS).unref();
  }
}
