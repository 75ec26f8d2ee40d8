// How long a call counts as in flight after its answer, while the body streams: as long as the shard is what the reader
// waits for. A slow client, or a body that nobody reads, holds up no other call. Like the gate, it counts timer ticks.

export const TRANSFER_TICK_MS = 10;
const IDLE_TICKS_MAX = 4;
/** Well below the silence after which queued calls give up. */
const TICKS_MAX = 100;
/**
 * A saturated event loop fires timers long before it polls every socket, so fast clients look slow. Admitting more calls
 * for them would saturate it further. Ticks that are this far apart are therefore not held against the client.
 */
const LATE_TICK_MS = 2 * TRANSFER_TICK_MS;
/** After this long they are, so that slow clients of a busy isolate cannot keep queued calls waiting. */
const LATE_EXCUSED_MS = 2_000;

export class TransferHold {
  /** Idempotent. */
  readonly end: () => void;
  readonly #beganAt: number;
  #tickedAt: number;
  #ticks = 0;
  /** null while the reader waits for the shard. */
  #idleTicks: number | null = 0;

  constructor(end: () => void, nowMs: number) {
    this.end = end;
    this.#beganAt = nowMs;
    this.#tickedAt = nowMs;
  }

  readBegins(): void {
    this.#idleTicks = null;
  }

  readEnds(): void {
    this.#idleTicks = 0;
  }

  tick(nowMs: number): void {
    const isExcused = nowMs - this.#tickedAt > LATE_TICK_MS && nowMs - this.#beganAt < LATE_EXCUSED_MS;
    this.#tickedAt = nowMs;
    this.#ticks += 1;
    if (this.#idleTicks !== null && !isExcused) this.#idleTicks += 1;
    if (this.#ticks >= TICKS_MAX || (this.#idleTicks ?? 0) >= IDLE_TICKS_MAX) this.end();
  }
}
