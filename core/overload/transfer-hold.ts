// How long a call counts as in flight after its answer, while the body streams: as long as the shard is what the reader
// waits for. A slow client, or a body that nobody reads, holds up no other call. Like the gate, it counts timer ticks.

export const TRANSFER_TICK_MS = 10;
const IDLE_TICKS_MAX = 4;
/** Well below the silence after which queued calls give up. */
const TICKS_MAX = 100;

export class TransferHold {
  /** Idempotent. */
  readonly end: () => void;
  #ticks = 0;
  /** null while the reader waits for the shard. */
  #idleTicks: number | null = 0;

  constructor(end: () => void) {
    this.end = end;
  }

  readBegins(): void {
    this.#idleTicks = null;
  }

  readEnds(): void {
    this.#idleTicks = 0;
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#idleTicks !== null) this.#idleTicks += 1;
    if (this.#ticks >= TICKS_MAX || (this.#idleTicks ?? 0) >= IDLE_TICKS_MAX) this.end();
  }
}
