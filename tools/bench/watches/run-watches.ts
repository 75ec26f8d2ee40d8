// The watches lab: the latency from the start of a write until the key's watchers are notified, on plain workerd.

import { kvPath } from '../../../worker/api/client.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { NamespaceMirror } from '../harness/namespace-mirror.ts';
import { onTestbed } from '../harness/testbed.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { figuresText } from '../report/numbers-table.ts';
import { quantile } from '../support/statistics.ts';
import { pause } from '../support/until.ts';

export interface WatchesReport extends LabReport<'watches'> {
  readonly writes: number;
}

const WATCHES = [1, 100] as const;
const NAMESPACE = 'watched';
const PAUSE_MS = 20;
/** The goal for the p99 with a single watch. */
const GOAL_MS = 250;

export function runWatches(options: LabOptions): Promise<WatchesReport> {
  const writes = options.quick ? 100 : 500;
  return onTestbed('watches', options, async (bed) => {
    const edge = await bed.edge();
    const numbers: NumberRow[] = [];
    for (const watches of WATCHES) {
      bed.progress(`${writes} writes, ${watches === 1 ? 'one watch' : `${watches} watches`}`);
      const { writeMs, notifiedMs } = await measure(edge, watches, writes);
      const who = watches === 1 ? 'a watch' : `the last of ${watches} watches`;
      numbers.push(
        row(`a write is acknowledged, ${watches} watching, p50`, quantile(writeMs, 0.5), 'ms'),
        row(`${who} is notified, p50`, quantile(notifiedMs, 0.5), 'ms'),
        watches === 1
          ? row(`${who} is notified, p99`, quantile(notifiedMs, 0.99), 'ms', '≤', GOAL_MS)
          : row(`${who} is notified, p99`, quantile(notifiedMs, 0.99), 'ms'),
      );
    }
    return { writes, numbers };
  });
}

/** Both in ms since the start of each write. */
async function measure(
  edge: EdgeProcess,
  watches: number,
  writes: number,
): Promise<{ readonly writeMs: readonly number[]; readonly notifiedMs: readonly number[] }> {
  let open = 0;
  let onAllNotified = () => {};
  const mirrors = Array.from(
    { length: watches },
    () =>
      new NamespaceMirror({
        namespace: NAMESPACE,
        target: () => edge.api,
        onPut() {
          open -= 1;
          if (open === 0) onAllNotified();
        },
      }),
  );
  const following: Promise<void>[] = [];
  await Promise.all(
    mirrors.map((mirror) => new Promise<void>((ready) => following.push(mirror.follow(ready)))),
  );
  const [writeMs, notifiedMs]: [number[], number[]] = [[], []];
  for (let i = 0; i < writes; i++) {
    const startedAt = performance.now();
    open = watches;
    const { promise: allNotified, resolve } = Promise.withResolvers<void>();
    onAllNotified = resolve;
    await edge.api.text(kvPath(NAMESPACE, `k${watches}-${i}`), { method: 'PUT', body: 'x' });
    writeMs.push(performance.now() - startedAt);
    await allNotified;
    notifiedMs.push(performance.now() - startedAt);
    await pause(PAUSE_MS);
  }
  for (const mirror of mirrors) mirror.stop();
  await Promise.all(following);
  return { writeMs, notifiedMs };
}

export const watchesTable = (report: WatchesReport): string =>
  figuresText(
    `Watches: ${report.writes} writes, one after another; time since the start of each write; one shard of three replicas.`,
    report,
  );
