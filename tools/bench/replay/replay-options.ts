// The command-line options of the replay, and what they are parsed to.

import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { Config } from '../../../core/config/schema/schema.ts';
import { configFile } from '../../../local/start/config-file.ts';
import { StartError } from '../../../local/support/start-error.ts';
import { type Capacity, capacityList } from '../harness/eviction/capacity.ts';
import { InputError } from '../support/input-error.ts';
import { JSON_NAMES } from './json-log.ts';
import { readLogText } from './log-text.ts';

export interface ReplayFlags {
  readonly config?: string;
  readonly accessLog?: string;
  readonly against?: string;
  readonly host?: string;
  readonly capacity?: readonly Capacity[];
}

const DEFAULT_CAPACITIES = '1%,5%,10%,25%,50%,100%';
const DEFAULT_HOST = 'localhost';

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
      capacityList,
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
    capacities: flags.capacity ?? capacityList(DEFAULT_CAPACITIES),
  };
}

/** @param path absolute @param name as the caller wrote it */
function readConfig(path: string, name: string): Config {
  try {
    return configFile(path, name).config;
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    throw new InputError(error.message);
  }
}
