// The queues lab: how long users wait under each strategy when edges see only their own requests and backends are
// slow, fail or die. It simulates this with the product's own code.

import { pathToFileURL } from 'node:url';
import { programFile } from '../../../local/support/repository.ts';
import { inThreads } from '../harness/in-threads.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { describeEnvironment } from '../report/environment.ts';
import { REFUSALS, ROUND_TRIP_MS } from './after-simulated-refusal.ts';
import type { Contender } from './contenders.ts';
import type { Measures } from './measuring.ts';
import { type QueuesRow, queuesNumbers } from './queues-numbers.ts';
import { runLength } from './run-length.ts';
import type { QueueRun } from './simulate-queues.ts';
import { SERVICE_MS, type Workload } from './workloads.ts';

export interface QueuesOptions extends LabOptions {
  readonly workloads: readonly Workload[];
  readonly contenders: readonly Contender[];
  readonly dispatchers: readonly number[];
  /** Fractions of the capacity, from 0 to 1; null for the lab's own choice. */
  readonly loads: readonly number[] | null;
  readonly backends: number;
  /** The requests in a run; null to let `quick` decide. */
  readonly requests: number | null;
  /** A backend that holds this many requests refuses more; null if none ever refuses. */
  readonly refuseFrom: number | null;
  /** Only changes how long the lab takes. */
  readonly threads: number;
}

/** The rules by which backends refused and edges retried. */
export interface RefusalsReport {
  /** Backends that held so many requests refused others. */
  readonly from: number;
  /** The round trip to a backend. */
  readonly wayMs: number;
  readonly othersMax: number;
  readonly pausesMax: number;
}

export interface QueuesReport extends LabReport<'queues'> {
  readonly serviceMs: number;
  readonly backends: number;
  /** Absent if backends never refuse. */
  readonly refusals?: RefusalsReport;
  readonly workloads: readonly { readonly name: string; readonly summary: string }[];
  readonly rows: readonly QueuesRow[];
}

export const LOADS: readonly number[] = [0.5, 0.6, 0.7, 0.8, 0.9, 0.95];
export const DISPATCHERS: readonly number[] = [1, 10, 100, 1000];
export const REQUESTS_QUICK = 20_000;
const LOADS_QUICK: readonly number[] = [0.5, 0.8, 0.9];
/** A fault episode is about the backend and not about the load, so one load is enough. */
const EPISODE_LOADS: readonly number[] = [0.8];
const THREAD = pathToFileURL(programFile('tools/bench/queues/queue-thread.ts'));
const PROGRESS_EVERY_MS = 10_000;

function loadsFor({ outage, failsFast }: Workload, { loads, quick }: QueuesOptions): readonly number[] {
  if (loads !== null) return loads;
  if (outage || failsFast) return EPISODE_LOADS;
  return quick ? LOADS_QUICK : LOADS;
}

/** Some contenders have the same figures for any number of dispatchers, so one run is enough for them. */
function countsFor(
  { outage, failsFast }: Workload,
  contender: Contender,
  { dispatchers: counts, refuseFrom }: QueuesOptions,
) {
  if (contender.seesAll) return [[1]];
  // The backoff after a refusal depends on the latencies that each dispatcher has seen.
  const isAlike = contender.isBlind && !outage && !failsFast && refuseFrom === null;
  return isAlike ? [counts] : counts.map((count) => [count]);
}

interface Planned {
  readonly run: QueueRun;
  /** The numbers of dispatchers for which the row is valid. */
  readonly dispatchers: readonly number[];
}

function planned(options: QueuesOptions): Planned[] {
  const { quick, seed, workloads, contenders, backends } = options;
  const requests = options.requests ?? (quick ? REQUESTS_QUICK : null);
  return workloads.flatMap((workload) =>
    loadsFor(workload, options).flatMap((load) =>
      contenders.flatMap((contender) =>
        countsFor(workload, contender, options).map((dispatchers) => {
          const length = runLength(load, backends, requests);
          const [first = 1] = dispatchers;
          // A chooser that sees all queues needs no refusals.
          const refuseFrom = contender.seesAll ? null : options.refuseFrom;
          return {
            run: { workload, contender, backends, dispatchers: first, load, length, seed, refuseFrom },
            dispatchers,
          };
        }),
      ),
    ),
  );
}

export async function runQueues(options: QueuesOptions): Promise<QueuesReport> {
  const { quick, seed, workloads, backends, refuseFrom, threads, progress } = options;
  const { othersMax, pausesMax } = REFUSALS;
  const plan = planned(options);
  let part = '';
  let reportedAt = performance.now();
  const measures = await inThreads<QueueRun, Measures>(
    THREAD,
    plan.map(({ run }) => run),
    threads,
    ({ workload, load }, done) => {
      const name = `${workload.name}, load ${load}`;
      if (name === part && performance.now() < reportedAt + PROGRESS_EVERY_MS) return;
      part = name;
      reportedAt = performance.now();
      progress(`queues: ${name}; ${done} of ${plan.length} runs`);
    },
  );
  const rows = plan.flatMap(({ run, dispatchers }, i) =>
    dispatchers.map((count) => ({
      workload: run.workload.name,
      strategy: run.contender.name,
      dispatchers: count,
      load: run.load,
      ...(measures[i] as Measures),
    })),
  );
  return {
    lab: 'queues',
    environment: describeEnvironment({ seed, quick }, []),
    serviceMs: SERVICE_MS,
    backends,
    ...(refuseFrom === null
      ? {}
      : { refusals: { from: refuseFrom, wayMs: ROUND_TRIP_MS, othersMax, pausesMax } }),
    workloads: workloads.map(({ name, summary }) => ({ name, summary })),
    rows,
    numbers: queuesNumbers(rows, backends),
  };
}
