// The labs by name: what each measures, its own options, how it runs, and how its report is shown.
import type { Command } from 'commander';
import { addCacheOptions, type CacheFlags, cacheInputs } from './cache/cache-options.ts';
import { cachePlots } from './cache/cache-plots.ts';
import { cacheTable } from './cache/cache-table.ts';
import { runCache } from './cache/run-cache.ts';
import { distributionPlots } from './distribution/distribution-plots.ts';
import { distributionTable } from './distribution/distribution-table.ts';
import { runDistribution } from './distribution/run-distribution.ts';
import { addLiveOptions, type LiveFlags, liveInputs } from './live/live-options.ts';
import { livePlots } from './live/live-plots.ts';
import { liveTable } from './live/live-table.ts';
import { runLive } from './live/run-live.ts';
import { overheadPlots } from './overhead/overhead-plots.ts';
import { overheadTable } from './overhead/overhead-table.ts';
import { runOverhead } from './overhead/run-overhead.ts';
import {
  addOverloadOptions,
  type OverloadFlags,
  overloadTable,
  runOverload,
} from './overload/run-overload.ts';
import { SCENARIOS as OVERLOADS } from './overload/scenarios.ts';
import { processesPlots } from './processes/processes-plots.ts';
import { processesTable } from './processes/processes-table.ts';
import { runProcesses } from './processes/run-processes.ts';
import { addQueuesOptions, type QueuesFlags, queuesInputs } from './queues/queues-options.ts';
import { queuesPlots } from './queues/queues-plots.ts';
import { queuesTable } from './queues/queues-table.ts';
import { runQueues } from './queues/run-queues.ts';
import type { Environment } from './report/environment.ts';
import { goalsPlot } from './report/goals-plot.ts';
import type { NumberRow } from './report/number-row.ts';
import type { Plot } from './report/plot.ts';
import {
  addResilienceOptions,
  type ResilienceFlags,
  resilienceInputs,
} from './resilience/resilience-options.ts';
import { resiliencePlots } from './resilience/resilience-plots.ts';
import { resilienceTable } from './resilience/resilience-table.ts';
import { runResilience, SCENARIOS } from './resilience/run-resilience.ts';
import { runShards } from './shards/run-shards.ts';
import { shardsPlots } from './shards/shards-plots.ts';
import { shardsTable } from './shards/shards-table.ts';
import { runStartup } from './startup/run-startup.ts';
import { startupPlots } from './startup/startup-plots.ts';
import { startupTable } from './startup/startup-table.ts';
import { runStored } from './stored/run-stored.ts';
import { storedTable } from './stored/stored-table.ts';
import { runStreams } from './streams/run-streams.ts';
import { streamsPlots } from './streams/streams-plots.ts';
import { streamsTable } from './streams/streams-table.ts';
import { runTelemetry } from './telemetry/run-telemetry.ts';
import { runTorture } from './torture/run-torture.ts';
import { torturePlots } from './torture/torture-plots.ts';
import { tortureTable } from './torture/torture-table.ts';
import { runWatches } from './watches/run-watches.ts';
import { watchesTable } from './watches/watches-table.ts';

export interface RunFlags {
  readonly quick: boolean;
  readonly seed: number;
  /** The caller's folder, from which relative file names are resolved. */
  readonly folder: string;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface Result {
  /** The result of `--json`. */
  readonly report: { readonly environment: Environment };
  /** The result as text. */
  readonly table: string;
  readonly plots: readonly Plot[];
  readonly numbers: readonly NumberRow[];
}

export interface Lab {
  readonly summary: string;
  /** Why `--quick` without a lab's name leaves this lab out. All labs together must end within two minutes. */
  readonly notInQuick?: string;
  /** Declares the lab's own options. `run` gets them next to the flags. */
  addOptions?(command: Command): void;
  /** Shown by `--help`. */
  readonly workloads: readonly string[];
  /** @param own the lab's own options as given; empty if all labs run */
  run(flags: RunFlags, own: object): Promise<Result>;
}

export const LABS: Readonly<Record<string, Lab>> = {
  distribution: {
    summary: 'how evenly and how fast strategies spread keys, beside other libraries and balancers',
    workloads: [
      'every strategy with 10, 50, 200 and 1,000 backends',
      'weights equal, and 1:2:4 in turn',
      'keys that are all asked for alike, and by Zipf 1.1',
      'one backend more, one less',
    ],
    async run(flags) {
      const report = runDistribution(flags);
      return {
        report,
        table: distributionTable(report),
        plots: distributionPlots(report),
        numbers: report.numbers,
      };
    },
  },
  queues: {
    summary: 'how long users wait under each strategy when many edges see only their own requests, simulated',
    addOptions: addQueuesOptions,
    workloads: [],
    async run(flags, own: QueuesFlags) {
      const report = await runQueues({ ...flags, ...queuesInputs(own) });
      return { report, table: queuesTable(report), plots: queuesPlots(report), numbers: report.numbers };
    },
  },
  cache: {
    summary: 'what share of requests and bytes each eviction policy misses, on your traces or made-up ones',
    addOptions: addCacheOptions,
    workloads: [
      'zipf    popularity alone',
      'scan    the same, with scans through what nobody else wants',
      'loop    every other request goes round in a loop',
      'shift   what is popular changes',
      'bursts  keys that come in bursts and never again',
      'each with sizes, and (-even) with one byte for each object; or --trace',
    ],
    async run(flags, own: CacheFlags) {
      const report = runCache({ ...flags, ...cacheInputs(own, flags.folder) });
      return { report, table: cacheTable(report), plots: cachePlots(report), numbers: report.numbers };
    },
  },
  live: {
    summary:
      'requests/s and waits beside plain Workers and objects, nginx, haproxy and varnish, on plain workerd',
    addOptions: addLiveOptions,
    workloads: [],
    async run(flags, own: LiveFlags) {
      const report = await runLive({ ...flags, ...liveInputs(own, flags.quick) });
      return { report, table: liveTable(report), plots: livePlots(report), numbers: report.numbers };
    },
  },
  overhead: {
    summary: 'what proxying costs beside a Worker that only passes requests on, on plain workerd',
    notInQuick: 'live measures proxying too',
    workloads: ['GET of 1 KiB over 32 connections in a closed loop, contenders in turn'],
    async run(flags) {
      const report = await runOverhead(flags);
      return { report, table: overheadTable(report), plots: overheadPlots(report), numbers: report.numbers };
    },
  },
  telemetry: {
    summary: 'what counting and logging cost a proxied request, on plain workerd',
    notInQuick: 'live measures proxying with both',
    workloads: ['GET of 1 KiB over 32 connections in a closed loop, contenders in turn'],
    async run(flags) {
      const report = await runTelemetry(flags);
      return { report, table: overheadTable(report), plots: [], numbers: report.numbers };
    },
  },
  shards: {
    summary:
      'replicated key-value data and both tiers of the cache beside one plain object, on plain workerd',
    notInQuick: 'live measures objects and key-value calls too',
    workloads: [
      'key-value writes, linearizable and bounded reads, hits from the shard and from memory: 1 KiB, 200 keys',
      '32 and 128 connections in a closed loop, contenders in turn',
      'locks taken and released beside two writes, by 8 clients in turn',
    ],
    async run(flags) {
      const report = await runShards(flags);
      return { report, table: shardsTable(report), plots: shardsPlots(report), numbers: report.numbers };
    },
  },
  processes: {
    summary: 'what several workerd processes on one port give and cost, beside one',
    notInQuick: 'it measures one product three times',
    workloads: [
      'proxied, hits in memory, key-value writes and reads: 1 KiB over 32 connections in a closed loop',
    ],
    async run(flags) {
      const report = await runProcesses(flags);
      return {
        report,
        table: processesTable(report),
        plots: processesPlots(report),
        numbers: report.numbers,
      };
    },
  },
  stored: {
    summary:
      'requests/s with 100,000 stored keys beside 1,000, and totals over all of them, on plain workerd',
    notInQuick: 'it fills its stores first',
    workloads: [
      'cached responses, key-value reads and writes: all keys in turn, 32 connections in a closed loop',
      'aggregates over all pairs beside single writes',
    ],
    async run(flags) {
      const report = await runStored(flags);
      const plot = goalsPlot('Stored keys', report.numbers);
      return {
        report,
        table: storedTable(report),
        plots: plot === null ? [] : [plot],
        numbers: report.numbers,
      };
    },
  },
  startup: {
    summary: 'processor time and size of the bundle before its first request, on plain workerd',
    notInQuick: 'it starts workerd again and again',
    workloads: ['an empty Worker, a fixed piece of work and the product, started in turn'],
    async run(flags) {
      const report = await runStartup(flags);
      return { report, table: startupTable(report), plots: startupPlots(report), numbers: report.numbers };
    },
  },
  streams: {
    summary: 'memory of the edge while one body of 1 GiB passes, in each direction, on plain workerd',
    notInQuick: 'its bodies are long',
    workloads: ['a download and an upload of 1 GiB (--quick: 256 MiB)'],
    async run(flags) {
      const report = await runStreams(flags);
      return { report, table: streamsTable(report), plots: streamsPlots(report), numbers: report.numbers };
    },
  },
  overload: {
    summary: 'origin fetches, failures and memory under spikes and faults, beside nginx, on plain workerd',
    notInQuick: 'it fills its caches first',
    addOptions: addOverloadOptions,
    workloads: OVERLOADS.map(({ name, summary }) => `${name.padEnd(13)} ${summary}`),
    async run(flags, own: OverloadFlags) {
      const report = await runOverload({ ...own, ...flags });
      const plot = goalsPlot('Overload', report.numbers);
      return {
        report,
        table: overloadTable(report),
        plots: plot === null ? [] : [plot],
        numbers: report.numbers,
      };
    },
  },
  torture: {
    summary:
      'whether anything acknowledged is lost, or a lock held twice, when workerd is killed again and again',
    notInQuick: 'it waits for workerd to start again and again',
    workloads: [
      'ten clients of the key-value store, four of them with locks, and a watch of all pairs',
      '100 kills (--quick: 10) at random moments',
    ],
    async run(flags) {
      const report = await runTorture(flags);
      return { report, table: tortureTable(report), plots: torturePlots(report), numbers: report.numbers };
    },
  },
  watches: {
    summary: 'how soon those that watch key-value pairs hear of a write, on plain workerd',
    notInQuick: 'it says nothing about requests',
    workloads: ['500 writes (--quick: 100), one after another, with one watch and with a hundred'],
    async run(flags) {
      const report = await runWatches(flags);
      return { report, table: watchesTable(report), plots: [], numbers: report.numbers };
    },
  },
  resilience: {
    summary: 'what users notice when backends die, fail or slow down under load, on plain workerd',
    notInQuick: 'its faults take their time',
    addOptions: addResilienceOptions,
    workloads: SCENARIOS.map(({ name, summary }) => `${name.padEnd(28)} ${summary}`),
    async run(flags, own: ResilienceFlags) {
      const report = await runResilience({ ...flags, ...resilienceInputs(own) });
      return {
        report,
        table: resilienceTable(report),
        plots: resiliencePlots(report),
        numbers: report.runs.flatMap(({ scenario, strategy, numbers }) =>
          numbers.map((row) => ({ ...row, figure: `${scenario}, ${strategy}: ${row.figure}` })),
        ),
      };
    },
  },
};
