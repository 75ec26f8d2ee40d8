// Measures how long an aggregate over all entries takes, and how much it slows down concurrent writes.

import { kvPath } from '../../../worker/api/client.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { cpuMicros } from '../harness/process-usage.ts';
import { median, quantile } from '../support/statistics.ts';
import { pause } from '../support/until.ts';

export interface AggregateRound {
  /** Each aggregate's time. */
  readonly aggregateMs: readonly number[];
  /** Times of writes without and with an aggregate at the same time. */
  readonly aloneMs: readonly number[];
  readonly duringMs: readonly number[];
}

/** The pause between writes, so that they measure the aggregate's effect and do not slow each other down. */
const PAUSE_MS = 2;
const CPU_SAMPLES = 5;

/** Both halves of the round take at least `ms`. */
export async function aggregateRound(
  edge: EdgeProcess,
  entries: number,
  ms: number,
): Promise<AggregateRound> {
  const aloneMs = await writeUntil(edge, pause(ms));
  const aggregateMs: number[] = [];
  const aggregates = async (): Promise<void> => {
    for (const endsAt = performance.now() + ms; performance.now() < endsAt; ) {
      aggregateMs.push(await timeOf(() => aggregate(edge, entries)));
    }
  };
  return { aloneMs, duringMs: await writeUntil(edge, aggregates()), aggregateMs };
}

async function aggregate(edge: EdgeProcess, entries: number): Promise<void> {
  const json = { prefix: 'key-', of: ['count', 'bytes', 'sum', 'min', 'max'] };
  const { groups } = await edge.api.json<{ groups: { count: number }[] }>(kvPath('lab', 'aggregate'), {
    method: 'POST',
    json,
  });
  if (groups[0]?.count !== entries)
    throw new Error(`An aggregate counted ${groups[0]?.count} of ${entries} entries`);
}

async function writeUntil({ api }: EdgeProcess, end: Promise<void>): Promise<number[]> {
  const times: number[] = [];
  let isOver = false;
  const ended = end.finally(() => {
    isOver = true;
  });
  for (let n = 0; !isOver; n++) {
    const path = kvPath('other', `key-${n % 100}`);
    times.push(await timeOf(() => api.text(path, { method: 'PUT', body: 'value' })));
    await pause(PAUSE_MS);
  }
  await ended;
  return times;
}

/** The median CPU time of an aggregate without concurrent writes, or null if the system does not report it. */
export async function aggregateCpuMs(edge: EdgeProcess, entries: number): Promise<number | null> {
  const pid = edge.workerdPid;
  const times: number[] = [];
  for (let n = 0; n < CPU_SAMPLES && pid !== null; n++) {
    const before = cpuMicros(pid);
    await aggregate(edge, entries);
    const after = cpuMicros(pid);
    if (before !== null && after !== null) times.push((after - before) / 1_000);
  }
  return times.length === 0 ? null : median(times);
}

/** How much aggregates raise the p99 of writes, as the median of the rounds. */
export function delayOf(rounds: readonly AggregateRound[]): number {
  return median(rounds.map(({ aloneMs, duringMs }) => quantile(duringMs, 0.99) - quantile(aloneMs, 0.99)));
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}
