// The command-line options of the replay, and what they are parsed to.
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { type Capacity, parseCapacities } from '../harness/eviction/capacity.ts';
import { InputError } from '../support/input-error.ts';
import { JSON_NAMES } from './json-log.ts';
import { readLogText } from './log-text.ts';
import { readConfig } from './read-config.ts';

export interface ReplayFlags {
  readonly config?: string;
  readonly accessLog?: string;
  readonly against?: string;
  readonly host?: string;
  readonly capacity?: readonly Capacity[];
}

const DEFAULT_CAPACITIES = '1%,5%,10%,25%,50%,100%';
const DEFAULT_HOST = 'localhost';

function capacities(text: string): Capacity[] {
  const parsed = parseCapacities(text);
  if (parsed) return parsed;
  throw new InvalidArgumentError('It must be percentages over 0 and up to 100, such as 1%,10%.');
}

export function addReplayOptions(command: Command): void {
  command
    .option('--config <file>', 'replay an access log against this configuration, instead of any lab')
    .option(
      '--access-log <file>',
      'in the common or combined log format, as JSON, or from CloudFront or IIS; plain or gzip',
    )
    .option('--against <file>', 'a second configuration: how much would move')
    .option('--host <name>', `of requests whose line names none (default: ${DEFAULT_HOST})`)
    .option(
      '--capacity <list>',
      `cache sizes, as shares of the log's distinct bytes (default: ${DEFAULT_CAPACITIES})`,
      capacities,
    )
    .addHelpText(
      'after',
      [
        '\nSyslog, Docker and Kubernetes may have wrapped its lines. Of JSON, the first that there is in each of these rows:',
        ...JSON_NAMES.map((names) => `  ${names}`),
        'Lines that cannot be read are left out and counted; with more than a tenth of them nothing is replayed.',
      ].join('\n'),
    );
}

/** Whether any option of a replay is given. */
export function wantsReplay({ config, accessLog, against, host, capacity }: ReplayFlags): boolean {
  return [config, accessLog, against, host, capacity].some((flag) => flag !== undefined);
}

/** @param folder the folder from which relative file names are resolved */
export function replayInputs(flags: ReplayFlags, folder: string) {
  const { config, accessLog, against, host = DEFAULT_HOST } = flags;
  if (config === undefined) throw new InputError('Cannot replay without --config FILE');
  if (accessLog === undefined) throw new InputError('Cannot replay without --access-log FILE');
  const named = (name: string) => ({ name, config: readConfig(resolve(folder, name), name) });
  return {
    config: named(config),
    against: against === undefined ? null : named(against),
    log: { name: accessLog, text: readLogText(resolve(folder, accessLog), accessLog) },
    host,
    capacities: flags.capacity ?? capacities(DEFAULT_CAPACITIES),
  };
}
