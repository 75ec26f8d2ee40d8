// The command-line options of `bench choose`.

import { type Command, InvalidArgumentError } from 'commander';
import { strategySchema } from '../../../core/config/schema/strategy-schema.ts';
import { addLogOptions, type ReplayFlags } from '../replay/replay-options.ts';
import { within } from '../support/list-options.ts';

/** A value for all backends under the empty id, and exceptions by id. */
export type ByBackend = ReadonlyMap<string, number>;

export interface ChooseFlags extends Pick<ReplayFlags, 'config' | 'accessLog' | 'host' | 'scheme'> {
  readonly pool?: string;
  readonly url?: string;
  readonly token?: string;
  readonly rate?: number;
  readonly serviceMs?: ByBackend;
  readonly serviceP99Ms?: ByBackend;
  readonly concurrency?: ByBackend;
  readonly isolates?: number;
  readonly backends?: number;
  readonly slowdown?: number;
  readonly key?: readonly string[];
  readonly strategy?: readonly string[];
  readonly requests?: number;
  readonly live?: boolean;
  readonly liveSeconds?: number;
}

export const DEFAULTS = {
  serviceMs: 50,
  concurrency: 8,
  isolates: 4,
  backends: 3,
  slowdown: 3,
  /** Of the capacity that is left without the heaviest backend. */
  load: 0.6,
} as const;

const byBackend = (parse: (text: string) => number) => (text: string) =>
  new Map(
    text.split(',').map((part) => {
      const at = part.indexOf('=');
      return [part.slice(0, Math.max(0, at)).trim(), parse(part.slice(at + 1))] as const;
    }),
  );

function keyList(text: string): string[] {
  const parsed = strategySchema.safeParse({ key: text.split(',').map((part) => part.trim()) });
  if (parsed.success) return parsed.data.key;
  throw new InvalidArgumentError(
    'It must list client-ip, path, url, query:NAME, header:NAME or cookie:NAME.',
  );
}

export function addChooseOptions(command: Command): void {
  const milliseconds = byBackend(within(0.1, 600_000, false));
  command
    .option('--config <file>', 'the configuration (default: roundel.json, else an example pool)')
    .option('--pool <name>', 'needed if it has several pools')
    .option(
      '--rate <per second>',
      `requests that reach the pool (default: ${100 * DEFAULTS.load} % of the capacity without its heaviest backend)`,
      within(0.001, 10_000_000, false),
    )
    .option('--service-ms <ms>', `mean service time (default: ${DEFAULTS.serviceMs})`, milliseconds)
    .option('--service-p99-ms <ms>', 'its p99 (default: 4.6 times the mean: exponential)', milliseconds)
    .option(
      '--concurrency <count>',
      `requests that a backend works on at once (default: ${DEFAULTS.concurrency} at the mean weight, in proportion to the weights)`,
      byBackend(within(1, 100_000, true)),
    )
    .option(
      '--isolates <count>',
      `isolates or self-hosted processes, each seeing only its own requests (default: ${DEFAULTS.isolates})`,
      within(1, 1_000, true),
    )
    .option('--key <sources>', 'a hash key, such as path: keys are to stay on their backends', keyList)
    .option(
      '--backends <count>',
      `how many backends the pool's discovery finds (default: ${DEFAULTS.backends} if none is configured)`,
      within(1, 5_000, true),
    )
    .option(
      '--slowdown <factor>',
      `how much slower the slow backend is (default: ${DEFAULTS.slowdown})`,
      within(1, 1_000, false),
    )
    .option('--strategy <list>', 'only these types, and the configured one (default: all)', (text) =>
      text.split(',').map((type) => type.trim()),
    )
    .option(
      '--requests <count>',
      "in each replication (default: by the pool's size)",
      within(500, 1_000_000, true),
    );
  addLogOptions(command)
    .option('--url <url>', 'a running deployment: reads its rate, latencies and discovered backends')
    .option('--token <token>', 'its API token (default: ROUNDEL_TOKEN)')
    .option('--live', 'also measure on a local workerd with mock origins; never calls your backends')
    .option(
      '--live-seconds <seconds>',
      'how long each strategy is measured (default: 1,000 requests, at most 60 s)',
      within(1, 3_600, false),
    )
    .addHelpText(
      'after',
      '\n--service-ms, --service-p99-ms and --concurrency also take values by backend id: 50,big=20,old=120\n' +
        'The rate and the service times of --access-log, or else of --url, replace the defaults.',
    );
}
