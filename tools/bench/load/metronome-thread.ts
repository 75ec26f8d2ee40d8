// The thread of a metronome: it waits for one due time after the other and reports each.
import { workerData } from 'node:worker_threads';
import { dueTimes } from './arrivals.ts';
import { countsIn, type MetronomeData, monotonicMs, startIn } from './metronome.ts';

/** Waiting is not more exact than this, in milliseconds. */
const SOON_MS = 0.02;

const { shared, arrivals } = workerData as MetronomeData;
const counts = countsIn(shared);
const startAt = monotonicMs();
startIn(shared)[0] = startAt;
const isOver = () => Atomics.load(counts, 1) === 1;

for (const due of dueTimes(arrivals)) {
  let leftMs = startAt + due - monotonicMs();
  while (leftMs > SOON_MS && !isOver()) {
    Atomics.wait(counts, 1, 0, leftMs);
    leftMs = startAt + due - monotonicMs();
  }
  if (isOver()) break;
  Atomics.add(counts, 0, 1);
  Atomics.notify(counts, 0);
}
