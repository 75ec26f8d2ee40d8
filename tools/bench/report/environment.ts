// Describes what a run must record so that it can be compared with another: commit, versions, machine, seed.

import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg } from 'node:os';
import { basename } from 'node:path';
import { git } from '../../../local/support/git.ts';
import { isPackage, repository } from '../../../local/support/repository.ts';

export interface Environment {
  /** Null outside a git checkout. Ends in "+" if files differ from the commit. */
  readonly commit: string | null;
  readonly versions: Record<string, string>;
  readonly cores: number;
  readonly cpu: string;
  /** The mean number of running processes in the minute before the lab began; 0 if the system does not report it. */
  readonly loadBefore: number;
  /** In ISO 8601. */
  readonly at: string;
  readonly seed: number;
  readonly quick: boolean;
  /** The command as it was called, without the directory of `--html` and without credentials. */
  readonly command: string;
}

const [loadBefore = 0] = loadavg();

function versionOf(packageFile: string): string {
  const { version } = JSON.parse(readFileSync(packageFile, 'utf8')) as { version: string };
  return version;
}

/** As in `Environment`. */
export function commitOf(checkout: string): string | null {
  const head = git(checkout, 'rev-parse', '--short', 'HEAD');
  return head && head + (git(checkout, 'status', '--porcelain', '--untracked-files=no') ? '+' : '');
}

/** Whether other programs used so much of the machine that measured times mean little. */
export const wasBusy = ({ loadBefore: load, cores }: Environment): boolean => load > cores / 2;

/** @param packages npm packages whose versions matter to the results */
export function describeEnvironment(
  options: { seed: number; quick: boolean },
  packages: readonly string[],
): Environment {
  return {
    // A package may lie in its user's repository.
    commit: isPackage ? null : commitOf(repository),
    versions: {
      roundel: versionOf(`${repository}package.json`),
      node: process.versions.node,
      v8: process.versions.v8,
      ...Object.fromEntries(
        // The file is found by its path because some packages do not let their package.json be imported.
        // An installed package has them built in; dist/licences.txt names their versions.
        (isPackage ? [] : packages).map((name) => [
          name,
          versionOf(`${repository}node_modules/${name}/package.json`),
        ]),
      ),
    },
    cores: availableParallelism(),
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    loadBefore,
    at: new Date().toISOString(),
    ...options,
    command: commandLine(process.argv.slice(2)),
  };
}

function commandLine(args: readonly string[]): string {
  // Reports are published, and the directory that one was written to means nothing to its readers.
  const harmless = args.map((arg, at) =>
    args[at - 1] === '--token'
      ? 'TOKEN'
      : arg.replace(/(?<=^--token=).*/s, 'TOKEN').replace(/(?<=\/\/)[^/]*@/, ''),
  );
  const shown = harmless.map((arg, at) =>
    args[at - 1] === '--html' ? basename(arg) : arg.replace(/(?<=^--html=).*/s, (path) => basename(path)),
  );
  const quoted = shown.map((arg) =>
    /^[\w@%+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`,
  );
  if (isPackage) return ['roundel bench', ...quoted].join(' ');
  return ['npm run bench', ...(quoted.length === 0 ? [] : ['--', ...quoted])].join(' ');
}
