// The command-line options of the queues lab, and what they are parsed to.

import { availableParallelism } from 'node:os';
import type { Command } from 'commander';
import { namedList, numberList, within } from '../support/list-options.ts';
import { ROUND_TRIP_MS } from './after-simulated-refusal.ts';
import { CONTENDERS, type Contender } from './contenders.ts';
import { DISPATCHERS, LOADS, REQUESTS_QUICK } from './run-queues.ts';
import { P99_PRECISION } from './simulate-queues.ts';
import { WORKLOADS, type Workload } from './workloads.ts';

export interface QueuesFlags {
  readonly workload?: readonly Workload[];
  readonly strategy?: readonly Contender[];
  readonly dispatchers?: readonly number[];
  readonly load?: readonly number[];
  readonly backends?: number;
  readonly requests?: number;
  readonly refuseFrom?: number;
  readonly threads?: number;
}

const BACKENDS = 100;

export function addQueuesOptions(command: Command): void {
  command
    .option(
      '--workload <list>',
      'which of the workloads below (default: all)',
      namedList('workload', WORKLOADS),
    )
    .option(
      '--strategy <list>',
      `which of: ${CONTENDERS.map(({ name }) => name).join('; ')} (default: all)`,
      namedList('strategy', CONTENDERS),
    )
    .option(
      '--dispatchers <list>',
      `numbers of isolates, each seeing only its own requests (default: ${DISPATCHERS.join()})`,
      numberList(1, 10_000, true),
    )
    .option(
      '--load <list>',
      `utilization of all backends (default: ${LOADS.join()}; 0.8 where a backend fails; fewer with --quick)`,
      numberList(0.01, 0.99, false),
    )
    .option('--backends <count>', `default: ${BACKENDS}`, within(2, 10_000, true))
    .option(
      '--requests <count>',
      `requests per run (default: until p99 is known to ${Math.round(100 * P99_PRECISION)} %, at most 3 million; --quick ${REQUESTS_QUICK})`,
      within(1_000, 100_000_000, true),
    )
    .option(
      '--refuse-from <count>',
      'load shedding: backends refuse at this many requests, including the one in service (default: never)',
      within(1, 10_000, true),
    )
    .option('--threads <count>', 'does not change the results (default: one per core)', within(1, 256, true))
    .addHelpText(
      'after',
      [
        '\nWorkloads:',
        ...WORKLOADS.map(({ name, summary }) => `  ${name.padEnd(16)} ${summary}`),
        '\nBackends serve in the order of arrival, 50 ms on average, exponentially distributed; requests come at random.',
        'Outlier detection, health checks, slow start and bounded load are the product’s, with its defaults; nothing is retried.',
        `With --refuse-from, isolates go on after a refusal as the product does, and a backend is ${ROUND_TRIP_MS} ms away (round trip).`,
        'first-available is not among the strategies: one backend cannot carry the load. join-shortest is no strategy of',
        'the product: it sees all queues exactly, and is the ideal baseline.',
      ].join('\n'),
    );
}

export function queuesInputs(flags: QueuesFlags) {
  return {
    workloads: flags.workload ?? WORKLOADS,
    contenders: flags.strategy ?? CONTENDERS,
    dispatchers: flags.dispatchers ?? DISPATCHERS,
    loads: flags.load ?? null,
    backends: flags.backends ?? BACKENDS,
    requests: flags.requests ?? null,
    refuseFrom: flags.refuseFrom ?? null,
    threads: flags.threads ?? availableParallelism(),
  };
}
