// The command-line options of the cache lab, and what they are parsed to.

import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { type Capacity, capacityList } from '../harness/eviction/capacity.ts';
import { readTrace, type Trace } from '../harness/eviction/trace.ts';
import { InputError } from '../support/input-error.ts';
import { CONTENDERS } from './run-cache.ts';

export interface CacheFlags {
  readonly trace?: readonly string[];
  readonly capacity?: readonly Capacity[];
  readonly policy?: readonly string[];
}

const DEFAULT_CAPACITIES = '1%,10%,25%';

function policies(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  const unknown = names.find((name) => !CONTENDERS.has(name));
  if (unknown !== undefined) {
    throw new InvalidArgumentError(
      `There is no policy '${unknown}', only: ${[...CONTENDERS.keys()].join(', ')}.`,
    );
  }
  return names;
}

export function addCacheOptions(command: Command): void {
  command
    .option(
      '--trace <file>',
      'a request trace, "time key size" a line or named by a header, plain or gzip; may be given several times (default: synthetic ones)',
      (file: string, before: readonly string[] = []) => [...before, file],
    )
    .option(
      '--capacity <list>',
      `shares of each trace's distinct bytes (default: ${DEFAULT_CAPACITIES})`,
      capacityList,
    )
    .option('--policy <list>', `which of: ${[...CONTENDERS.keys()].join(', ')} (default: all)`, policies);
}

/** @param folder the folder from which relative file names are resolved */
export function cacheInputs(flags: CacheFlags, folder: string) {
  const files = flags.trace ?? [];
  const twice = files.find((file, i) => files.indexOf(file) < i);
  if (twice !== undefined) throw new InputError(`Cannot use the trace ${twice} twice`);
  return {
    traces: files.map((file): Trace => readTrace(resolve(folder, file), file)),
    capacities: flags.capacity ?? capacityList(DEFAULT_CAPACITIES),
    policies: flags.policy ?? [...CONTENDERS.keys()],
  };
}
