// What one request or connection holds of the memory budget for large key-value data. Unlike a cache fill, it cannot do
// without its buffer, so it waits for room.
import type { MemoryBudget, Reservation } from '../../../core/memory-budget.ts';
import { Problem } from '../../api/problem.ts';
import { holdMemory } from '../../runtime/hold-memory.ts';
import { API_IDLE_MS } from '../../runtime/read-stream.ts';
import { sleep } from '../../runtime/waiting.ts';

const MIB = 1_048_576;
/** Ordinary values never wait. */
const UNCOUNTED_BYTES_MAX = MIB;
/** Always fits into an empty budget. */
const COUNTED_BYTES_MAX = 33 * MIB;
/** Holders that wait for more room could deadlock. Up to this size they give theirs up meanwhile; larger ones fail. */
const WAITING_BYTES_MAX = 4 * MIB;
/** Outlasts a holder whose client has stalled. */
const WAIT_MS = 1.5 * API_IDLE_MS;
const POLL_MS = 25;

export class ValueMemory {
  readonly #budget: MemoryBudget;
  #reservation: Reservation | null = null;
  #stopRenewing = () => {};

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  get isHeld(): boolean {
    return this.#reservation !== null;
  }

  /** Holds at least `bytes` in all. Throws a 503 problem if there is no room. */
  async growTo(bytes: number): Promise<void> {
    if (bytes <= UNCOUNTED_BYTES_MAX) return;
    for (let waitedMs = 0; !this.#take(Math.min(bytes, COUNTED_BYTES_MAX)); waitedMs += POLL_MS) {
      if (waitedMs >= WAIT_MS || (this.#reservation?.bytes ?? 0) > WAITING_BYTES_MAX) {
        throw new Problem('out-of-memory', `Cannot buffer ${bytes} bytes: the memory budget is in use`, {
          headers: { 'retry-after': '1' },
        });
      }
      this.release();
      await sleep(POLL_MS);
    }
  }

  /** For a buffer of unknown final size: takes all that it may need while it can still wait. */
  growTowards(bytes: number, maxBytes: number): Promise<void> {
    return this.growTo(bytes > WAITING_BYTES_MAX ? maxBytes : bytes);
  }

  shrinkTo(bytes: number): void {
    if (bytes <= UNCOUNTED_BYTES_MAX) this.release();
    else this.#reservation?.resize(Math.min(bytes, this.#reservation.bytes));
  }

  release(): void {
    this.#reservation?.release();
    this.#reservation = null;
    this.#stopRenewing();
  }

  #take(bytes: number): boolean {
    if (this.#reservation !== null) return this.#reservation.resize(Math.max(bytes, this.#reservation.bytes));
    this.#reservation = this.#budget.reserve(bytes);
    if (this.#reservation === null) return false;
    const released = new Promise<void>((resolve) => {
      this.#stopRenewing = resolve;
    });
    void holdMemory(this.#reservation, () => released);
    return true;
  }
}

export async function withValueMemory<T>(
  budget: MemoryBudget,
  work: (memory: ValueMemory) => Promise<T>,
): Promise<T> {
  const memory = new ValueMemory(budget);
  try {
    return await work(memory);
  } finally {
    memory.release();
  }
}
