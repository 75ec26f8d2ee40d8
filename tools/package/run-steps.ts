// Runs steps in turn and records each result with its commit, so that an interrupted or failed run can be resumed.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../bench/harness/child.ts';

export interface Step {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

/** One line for each step that has ended: commit, step, result, seconds and date, separated by tabs. */
export const RECORD_FILE = 'release-tests.log';

/** Null if the checkout differs from its commit, for which a result would prove nothing. */
function cleanCommit(checkout: string): string | null {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: checkout, encoding: 'utf8' }).trim();
  return git('status', '--porcelain') === '' ? git('rev-parse', 'HEAD') : null;
}

function hasPassed(record: string, commit: string, { name }: Step): boolean {
  return existsSync(record) && readFileSync(record, 'utf8').includes(`${commit}\t${name}\tpassed\t`);
}

/** Runs the steps that have not passed on this commit, also after one has failed. True if all have passed. */
export async function runSteps(
  checkout: string,
  steps: readonly Step[],
  print: (line: string) => void,
): Promise<boolean> {
  const record = join(checkout, RECORD_FILE);
  const commit = cleanCommit(checkout);
  if (commit === null) print('The checkout has uncommitted changes, so no step is skipped or recorded.');
  const failed: string[] = [];
  for (const step of steps) {
    if (commit !== null && hasPassed(record, commit, step)) {
      print(`${step.name}: has already passed`);
      continue;
    }
    const [program, ...args] = step.command;
    print(`${step.name}: ${step.command.join(' ')}`);
    const startedAt = performance.now();
    const env = { ...process.env, CI: 'true' };
    const [status] = await once(run(program, args, { cwd: checkout, env, stdio: 'inherit' }), 'exit');
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    const result = status === 0 ? 'passed' : 'failed';
    print(`${step.name}: ${result} after ${seconds} s`);
    if (status !== 0) failed.push(step.name);
    if (commit === null) continue;
    if (cleanCommit(checkout) !== commit) {
      print(`Stopped: the checkout changed during ${step.name}, so its result is not recorded.`);
      return false;
    }
    appendFileSync(record, `${[commit, step.name, result, seconds, new Date().toISOString()].join('\t')}\n`);
  }
  print(
    `${steps.length - failed.length} of ${steps.length} steps passed on ${commit ?? 'uncommitted changes'}.`,
  );
  if (failed.length > 0) print(`Failed: ${failed.join(' ')}`);
  return failed.length === 0;
}
