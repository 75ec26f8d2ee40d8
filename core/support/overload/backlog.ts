// Decides when a workerd process is too far behind with its requests to take further connections. The supervisor
// measures the delay with pings, which wait for the CPU as a request does.
//
// A steady crowd causes the same delay as a surge, and a burst passes by itself. Only a surge keeps adding connections.
// So refusals last only while it does, and leave the process as many connections as it had before.

/** A surge begins with a ping this late, if connections are then added in every interval for this long. */
const LATE_MS = 500;
const GROWTH_MS = 5_000;
const INTERVAL_MS = 1_000;
const ADDED_MIN = { ratio: 0.05, connections: 64 };
/** It ends when too few have been added for this long. */
const SURGE_MS = 2_500;
/** The delay that is tolerated during a surge. A request waits that long for each of its steps. */
const TOLERATED_MS = 100;

export interface Demand {
  readonly nowMs: number;
  /** Accepted or queued. */
  readonly connections: number;
  readonly descriptors: number;
  /** This process's share of all that have been refused so far. */
  readonly refused: number;
}

export class Backlog {
  #ping = { sentAt: Number.NEGATIVE_INFINITY, isPending: false, lastMs: 0, descriptors: 0 };
  #before: Demand | null = null;
  /** The end of the last interval that did not count. */
  #calmAt = 0;
  #connectionsMax = 0;
  #surgeUntil = Number.NEGATIVE_INFINITY;

  /** Returns true if a ping must be sent now. `endPing` must follow. */
  beginPing(nowMs: number, descriptors: number): boolean {
    const { sentAt, isPending, lastMs } = this.#ping;
    // Clients that only wait must cost no CPU time.
    const mayBeBehind = lastMs >= TOLERATED_MS || descriptors !== this.#ping.descriptors;
    if (isPending || !(this.isInSurge(nowMs) || (mayBeBehind && nowMs - sentAt >= LATE_MS))) return false;
    this.#ping = { sentAt: nowMs, isPending: true, lastMs, descriptors };
    return true;
  }

  endPing(nowMs: number): void {
    this.#ping = { ...this.#ping, isPending: false, lastMs: nowMs - this.#ping.sentAt };
  }

  record(demand: Demand): void {
    const { nowMs, connections, descriptors, refused } = demand;
    const before = this.#before !== null && nowMs - this.#before.nowMs < SURGE_MS ? this.#before : demand;
    if (before !== demand && nowMs - before.nowMs < INTERVAL_MS) return;
    this.#before = demand;
    const added = Math.max(0, connections - before.connections) + refused - before.refused;
    const addedMin = Math.max(ADDED_MIN.connections, ADDED_MIN.ratio * connections);
    const lateMs = this.#calmAt === before.nowMs ? LATE_MS : TOLERATED_MS;
    // The accept queue of a paused process grows too, but its descriptors stay as they are.
    const isBehind = this.#delayMs(nowMs) >= lateMs && descriptors !== before.descriptors;
    if (added >= addedMin && (isBehind || this.isInSurge(nowMs))) {
      if (nowMs - this.#calmAt >= GROWTH_MS) this.#surgeUntil = nowMs + SURGE_MS;
    } else if (!this.isInSurge(nowMs)) [this.#calmAt, this.#connectionsMax] = [nowMs, connections + addedMin];
  }

  isInSurge(nowMs: number): boolean {
    return nowMs < this.#surgeUntil;
  }

  isTooLong(nowMs: number, connections: number): boolean {
    return (
      this.isInSurge(nowMs) && connections > this.#connectionsMax && this.#delayMs(nowMs) >= TOLERATED_MS
    );
  }

  #delayMs(nowMs: number): number {
    const { sentAt, isPending, lastMs } = this.#ping;
    return Math.max(lastMs, isPending ? nowMs - sentAt : 0);
  }
}
