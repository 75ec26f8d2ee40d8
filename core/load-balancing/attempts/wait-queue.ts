// The bounded FIFO queue of requests that wait because all backends of a pool are at their concurrency limit. Each
// request renews its own ticket; a ticket that is not renewed (the client left, or the request was cancelled) is
// skipped, so that no request waits behind an abandoned one. A permit is not handed over by resolving a promise:
// workerd ties a promise to the request that resolves it, so the waiting requests could fail or hang with that one.

export interface WaitTicket {
  /** Epoch ms, renewed by the waiting request each time it polls. */
  seenAt: number;
}

/** Much longer than the time between two polls (pauseMs), even on a busy machine. */
const ABANDONED_AFTER_MS = 500;

export class WaitQueue {
  readonly #tickets: WaitTicket[] = [];

  /** Null if `max` requests are waiting already. O(n). */
  join(max: number, nowMs: number): WaitTicket | null {
    this.#dropAbandoned(nowMs);
    if (this.#tickets.length >= max) return null;
    const ticket = { seenAt: nowMs };
    this.#tickets.push(ticket);
    return ticket;
  }

  /** Number of requests still waiting before this one; 0 = its turn. Renews the ticket. O(n). */
  positionOf(ticket: WaitTicket, nowMs: number): number {
    ticket.seenAt = nowMs;
    let position = 0;
    for (const other of this.#tickets) {
      if (other === ticket) return position;
      if (!isAbandoned(other, nowMs)) position++;
    }
    // The ticket was wrongly removed as abandoned, so it rejoins at the end.
    this.#tickets.push(ticket);
    return position;
  }

  leave(ticket: WaitTicket): void {
    const at = this.#tickets.indexOf(ticket);
    if (at !== -1) this.#tickets.splice(at, 1);
  }

  /** Number of requests that wait. O(n). */
  length(nowMs: number): number {
    this.#dropAbandoned(nowMs);
    return this.#tickets.length;
  }

  #dropAbandoned(nowMs: number): void {
    for (let at = this.#tickets.length - 1; at >= 0; at--) {
      const ticket = this.#tickets[at];
      if (ticket && isAbandoned(ticket, nowMs)) this.#tickets.splice(at, 1);
    }
  }
}

function isAbandoned({ seenAt }: WaitTicket, nowMs: number): boolean {
  return nowMs - seenAt > ABANDONED_AFTER_MS;
}

/** Returns the delay until the next poll. The head of the queue polls often, the others less so. */
export function pauseMs(position: number): number {
  return Math.min(2 + 4 * position, 50);
}
