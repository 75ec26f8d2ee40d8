// The watches lab: how long after the start of a write those that watch the pair hear of it, on plain workerd.

import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { PairMirror } from '../harness/pair-mirror.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { quantile } from '../support/statistics.ts';
import { pause } from '../support/until.ts';

export interface WatchesOptions {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface WatchesReport {
  readonly lab: 'watches';
  readonly environment: Environment;
  readonly writes: number;
  readonly numbers: readonly NumberRow[];
}

const WATCHES = [1, 100] as const;
const NAMESPACE = 'watched';
const PAUSE_MS = 20;
/** For the slowest of a hundred writes, and a single watch. */
const GOAL_MS = 250;

export async function runWatches({ quick, seed, progress }: WatchesOptions): Promise<WatchesReport> {
  const writes = quick ? 100 : 500;
  const edge = await startEdgeProcess();
  try {
    const numbers: NumberRow[] = [];
    for (const watches of WATCHES) {
      progress(`watches: ${writes} writes, ${watches === 1 ? 'one watch' : `${watches} watches`}`);
      const { answered, heard } = await measure(edge, watches, writes);
      const who = watches === 1 ? 'a watch' : `the last of ${watches} watches`;
      numbers.push(
        row(`a write is answered, ${watches} watching, p50`, quantile(answered, 0.5), 'ms'),
        row(`${who} hears of it, p50`, quantile(heard, 0.5), 'ms'),
        watches === 1
          ? row(`${who} hears of it, p99`, quantile(heard, 0.99), 'ms', '≤', GOAL_MS)
          : row(`${who} hears of it, p99`, quantile(heard, 0.99), 'ms'),
      );
    }
    return {
      lab: 'watches',
      environment: describeEnvironment({ seed, quick }, ['workerd']),
      writes,
      numbers,
    };
  } finally {
    await edge.stop();
  }
}

/** Both in ms since the start of each write. */
async function measure(
  edge: EdgeProcess,
  watches: number,
  writes: number,
): Promise<{ readonly answered: readonly number[]; readonly heard: readonly number[] }> {
  let open = 0;
  let allHeard = () => {};
  const mirrors = Array.from(
    { length: watches },
    () =>
      new PairMirror({
        namespace: NAMESPACE,
        target: () => edge,
        heard() {
          open -= 1;
          if (open === 0) allHeard();
        },
      }),
  );
  const following: Promise<void>[] = [];
  await Promise.all(
    mirrors.map((mirror) => new Promise<void>((ready) => following.push(mirror.follow(ready)))),
  );
  const [answered, heard]: [number[], number[]] = [[], []];
  for (let i = 0; i < writes; i++) {
    const startedAt = performance.now();
    open = watches;
    const isHeard = new Promise<void>((resolve) => {
      allHeard = resolve;
    });
    const response = await fetch(`${edge.url}/_roundel/v1/kv/${NAMESPACE}/k${watches}-${i}`, {
      method: 'PUT',
      body: 'x',
      headers: { Authorization: `Bearer ${edge.token}` },
    });
    if (response.status !== 201) throw new Error(`${response.status} ${await response.text()}`);
    answered.push(performance.now() - startedAt);
    await isHeard;
    heard.push(performance.now() - startedAt);
    await pause(PAUSE_MS);
  }
  for (const mirror of mirrors) mirror.stop();
  await Promise.all(following);
  return { answered, heard };
}
