// An open-loop load of reads and writes of known entries. No request is retried, so each failure is one that a client
// would see.
import type { Random } from '../../../core/random.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import type { KnownEntries } from '../harness/known-entries.ts';
import { dueTimes } from '../load/arrivals.ts';
import { pause } from '../support/until.ts';

export interface Period {
  /** Latencies in ms, from when each request was due. */
  readonly writes: number[];
  readonly reads: number[];
  readonly errors: string[];
  wrongReads: number;
}

export interface SteadyLoadOptions {
  readonly api: ApiClient;
  readonly entries: KnownEntries;
  readonly random: Random;
  /** Half of them are writes. */
  readonly perSecond: number;
}

const TIMEOUT_MS = 30_000;

/** Runs until `end` settles and the last request has finished. Rejects if `end` does. */
export async function steadyLoad(
  { api, entries, random, perSecond }: SteadyLoadOptions,
  end: Promise<unknown>,
): Promise<Period> {
  const period: Period = { writes: [], reads: [], errors: [], wrongReads: 0 };
  const inFlight = new Map<number, Promise<void>>();
  let isOver = false;
  const stop = () => {
    isOver = true;
  };
  end.then(stop, stop);
  const request = async (n: number, isWrite: boolean, dueAt: number) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    try {
      if (isWrite) await entries.write(api, n, signal);
      else if (!(await entries.read(api, n, signal))) period.wrongReads += 1;
    } catch (error) {
      period.errors.push(`${isWrite ? 'write' : 'read'}: ${String(error)}`);
    }
    (isWrite ? period.writes : period.reads).push(performance.now() - dueAt);
    inFlight.delete(n);
  };
  const startedAt = performance.now();
  let count = 0;
  for (const atMs of dueTimes({ perSecond, seed: 'even' })) {
    const earlyMs = startedAt + atMs - performance.now();
    if (earlyMs > 0) await pause(earlyMs);
    while (inFlight.size >= entries.count) await Promise.race(inFlight.values());
    if (isOver) break;
    let n = Math.floor(random.next() * entries.count);
    while (inFlight.has(n)) n = (n + 1) % entries.count;
    inFlight.set(n, request(n, count++ % 2 === 0, startedAt + atMs));
  }
  await Promise.all([end, ...inFlight.values()]);
  return period;
}
