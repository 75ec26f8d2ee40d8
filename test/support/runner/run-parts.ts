// Runs test commands in turn, and reruns the real-time files that have failed.
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../tools/bench/harness/child.ts';
import { removeFolder, temporaryFolder } from '../../../tools/bench/harness/temporary-folder.ts';
import { type FileResult, type RunResults, type Totals, totalsLine } from './file-results.ts';

export interface Part {
  readonly name: string;
  /** It ends in a call of vitest, which takes further arguments. */
  readonly command: readonly [string, ...string[]];
  /** Folders, or a shard. A rerun names its files instead. */
  readonly selection?: readonly string[];
}

interface PartResult extends RunResults {
  readonly part: Part;
  readonly failures: readonly FileResult[];
}

/** More failed files than these point to a fault rather than to chance. */
const RERUN_FILES_MAX = 3;

const NO_RESULTS: RunResults = {
  files: [],
  totals: { passed: 0, failed: 0, skipped: 0 },
  hasOtherFailure: true,
};

async function runPart(part: Part, cwd: string): Promise<PartResult> {
  const [program, ...args] = [...part.command, ...(part.selection ?? [])];
  console.log(`\n== ${part.name}: ${[program, ...args].join(' ')}`);
  const folder = temporaryFolder('results');
  const resultsFile = join(folder, 'results.json');
  const env = { ...process.env, ROUNDEL_RESULTS_FILE: resultsFile };
  const [status] = await once(run(program, args, { cwd, env, stdio: 'inherit' }), 'exit');
  const results: RunResults = existsSync(resultsFile)
    ? JSON.parse(readFileSync(resultsFile, 'utf8'))
    : NO_RESULTS;
  removeFolder(folder);
  const failures = results.files.filter(({ firstFailure }) => firstFailure !== null);
  const hasOtherFailure = results.hasOtherFailure || (status !== 0 && failures.length === 0);
  return { ...results, part, failures, hasOtherFailure };
}

const failedFiles = (results: readonly PartResult[]): string[] => [
  ...new Set(results.flatMap(({ failures }) => failures.map(({ file }) => file))),
];

/** Returns why no rerun can make the run pass, or null if one can. */
function whyFinal(results: readonly PartResult[]): string | null {
  const broken = results.find(({ hasOtherFailure }) => hasOtherFailure);
  if (broken) return `the part ${broken.part.name} failed outside its test files`;
  const deterministic = results.flatMap(({ failures }) => failures).find(({ isRealTime }) => !isRealTime);
  if (deterministic) return `${deterministic.file} is deterministic`;
  return failedFiles(results).length > RERUN_FILES_MAX ? `more than ${RERUN_FILES_MAX} files failed` : null;
}

/** A rerun clears a failure only if it has run what failed. After a failed hook, any test that passes shows that. */
function isSkippedIn(rerun: PartResult, { file, project, failed }: FileResult): boolean {
  const { passed = [] } = rerun.files.find((again) => again.file === file && again.project === project) ?? {};
  return passed.length === 0 || failed.some((name) => !passed.includes(name));
}

const describeFailure = ({ file, project, firstFailure }: FileResult) =>
  `${file} (${project}): ${firstFailure}`;

const sumOf = (results: readonly PartResult[], count: keyof Totals): number =>
  results.reduce((sum, { totals }) => sum + totals[count], 0);

export interface Outcome {
  readonly hasPassed: boolean;
  /** The results of the first attempts. */
  readonly files: readonly FileResult[];
}

/**
 * Stops after a part whose failure is final. Reruns come last, when the number of failed files is known.
 * @param notes printed in the closing summary, where they are not lost among the parts' output
 */
export async function runParts(
  parts: readonly Part[],
  cwd: string,
  notes: readonly string[] = [],
): Promise<Outcome> {
  const startedAt = performance.now();
  const results: PartResult[] = [];
  for (const part of parts) if (whyFinal(results) === null) results.push(await runPart(part, cwd));

  const finalReason = whyFinal(results);
  const reruns = new Map<PartResult, PartResult>();
  for (const result of results) {
    if (finalReason !== null || result.failures.length === 0) continue;
    const { name, command } = result.part;
    const rerun = await runPart({ name: `rerun of ${name}`, command, selection: failedFiles([result]) }, cwd);
    const skipped = result.failures.filter((failure) => isSkippedIn(rerun, failure));
    reruns.set(result, { ...rerun, failures: [...rerun.failures, ...skipped] });
  }

  console.log('');
  for (const result of results) {
    const rerun = reruns.get(result);
    for (const failure of result.failures) {
      const isFlaky = rerun?.hasOtherFailure === false && !failedFiles([rerun]).includes(failure.file);
      console.log(`${isFlaky ? 'FLAKY' : 'FAILED'} ${describeFailure(failure)}`);
    }
  }
  if (finalReason !== null) console.log(`Nothing was rerun, because ${finalReason}.`);
  for (const { name } of parts.slice(results.length)) console.log(`Not run: ${name}`);
  for (const note of notes) console.log(note);

  const lastAttempts = results.map((result) => reruns.get(result) ?? result);
  const hasPassed = lastAttempts.every(
    ({ failures, hasOtherFailure }) => failures.length === 0 && !hasOtherFailure,
  );
  const failed = Math.max(sumOf(lastAttempts, 'failed'), hasPassed ? 0 : 1);
  console.log(`All parts finished in ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  console.log(totalsLine({ passed: sumOf(results, 'passed'), failed, skipped: sumOf(results, 'skipped') }));
  return { hasPassed, files: results.flatMap(({ files }) => files) };
}
