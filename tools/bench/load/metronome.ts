// Wakes this thread when requests are due. A second thread waits for the due times, because the event loop's timers
// count whole milliseconds. The servers that are measured respond faster than that.
import { Worker } from 'node:worker_threads';
import type { Arrivals } from './arrivals.ts';

/** A clock that is the same for all threads, in milliseconds. */
export function monotonicMs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1_000 + nanoseconds / 1e6;
}

export interface MetronomeData {
  /** See `countsIn` and `startIn`. */
  readonly shared: SharedArrayBuffer;
  readonly arrivals: Arrivals;
}

/** The number of arrivals so far, and 1 when the metronome has ended. */
export const countsIn = (shared: SharedArrayBuffer) => new Int32Array(shared, 0, 2);
/** The start in `monotonicMs`, from which due times count. It is written before the first arrival. */
export const startIn = (shared: SharedArrayBuffer) => new Float64Array(shared, 8, 1);

export interface Metronome {
  /** Reports what is due by now, and nothing more. */
  stop(): void;
}

/**
 * Calls `onDue` soon after each arrival. `count` is the number of arrivals so far. Their times count from `startAt`
 * (in `monotonicMs`).
 */
export function startMetronome(
  arrivals: Arrivals,
  onDue: (count: number, startAt: number) => void,
): Metronome {
  const shared = new SharedArrayBuffer(16);
  const counts = countsIn(shared);
  const start = startIn(shared);
  const workerData: MetronomeData = { shared, arrivals };
  const thread = new Worker(new URL('./metronome-thread.ts', import.meta.url), { workerData });
  // Otherwise a failed thread would look like a load without requests.
  thread.on('error', (error) => {
    throw error;
  });
  let isOver = false;
  let seen = 0;
  /** Reports new arrivals. Returns false if there were none. */
  const poll = (): boolean => {
    const count = Atomics.load(counts, 0);
    if (count === seen) return false;
    seen = count;
    onDue(count, start[0] as number);
    return true;
  };
  const listen = async (): Promise<void> => {
    while (!isOver) {
      // This lets the event loop read responses before the next arrivals.
      if (poll()) await new Promise(setImmediate);
      else await Atomics.waitAsync(counts, 0, seen).value;
    }
  };
  void listen();
  return {
    stop() {
      isOver = true;
      poll();
      Atomics.store(counts, 1, 1);
      Atomics.notify(counts, 1);
      // Also ends the wait in `listen`.
      Atomics.notify(counts, 0);
    },
  };
}
