// Resuming the release tests, in a real git repository.
// @module-tag slow
// @module-tag release
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { RECORD_FILE, runSteps, type Step } from '../../../tools/package/run-steps.ts';
import { PRODUCT_AND_SUPPORT } from '../../../tools/package/step-inputs.ts';

let checkout: string;
const COMMIT =
  'git -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign --allow-empty -m next';
const shell = (command: string) =>
  execFileSync('sh', ['-c', command], { cwd: checkout, encoding: 'utf8' }).trim();
const read = (file: string) => readFileSync(join(checkout, file), 'utf8');

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'roundel-steps-'));
  writeFileSync(join(checkout, '.gitignore'), readFileSync(join(repository, '.gitignore')));
  shell(`git init -q && touch old.ts && git add . && ${COMMIT}`);
});
afterEach(() => rmSync(checkout, { recursive: true, force: true }));

/** Runs the steps a, b and c, of which b runs the given command. That is in an ignored file, so it is no input. */
async function run(ofB = 'true') {
  writeFileSync(join(checkout, 'ran.log'), '');
  writeFileSync(join(checkout, 'b.log'), ofB);
  const steps = ['a', 'b', 'c'].map(
    (name): Step => ({
      name,
      command: ['sh', '-c', `printf ${name} >> ran.log; ${name === 'b' ? '. ./b.log' : 'test "$CI" = true'}`],
    }),
  );
  return { passed: await runSteps(checkout, steps, () => {}), ran: read('ran.log') };
}

it.each(['false', 'kill -9 $$'])('continues after `%s`, and repeats only that step', async (failure) => {
  expect(await run(failure)).toEqual({ passed: false, ran: 'abc' });
  expect(await run()).toEqual({ passed: true, ran: 'b' });
  expect(await run()).toEqual({ passed: true, ran: '' });
  const commit = shell('git rev-parse HEAD');
  const lines = read(RECORD_FILE).trim().split('\n');
  expect(lines.map((line) => line.split('\t', 3).join(' '))).toEqual(
    ['a passed', 'b failed', 'c passed', 'b passed'].map((result) => `${commit} ${result}`),
  );
});

it.each(['echo >> old.ts', 'touch new.ts', 'rm old.ts', 'git mv old.ts other.ts'])(
  'repeats everything after `%s`',
  async (change) => {
    await run();
    shell(change);
    expect(await run()).toEqual({ passed: true, ran: 'abc' });
  },
);

it('does not credit a commit with what passed on uncommitted changes', async () => {
  shell('touch new.ts');
  await run();
  shell('rm new.ts');
  expect((await run()).ran).toBe('abc');
});

it('keeps its results when the same content is committed', async () => {
  shell('touch new.ts');
  await run();
  shell(`git add . && ${COMMIT}`);
  expect(await run()).toEqual({ passed: true, ran: '' });
});

it.each([
  ['rm new.ts', 'bc'],
  ['true', 'ab'],
])('credits a step with neither version of an input that changes during it: %s', async (next, ran) => {
  expect(await run('touch new.ts')).toEqual({ passed: false, ran: 'abc' });
  shell(next);
  expect(await run()).toEqual({ passed: true, ran });
});

it('repeats a step with another command, or with other settings of the tests', async () => {
  await run();
  expect(await runSteps(checkout, [{ name: 'a', command: ['false'] }], () => {})).toBe(false);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('ROUNDEL_TEST_SEED', 'other');
  expect((await run()).ran).toBe('abc');
});

it('passes only the test files that are due to the command', async () => {
  const tests = ['test/a.test.ts', 'test/b.test.ts'];
  const command = ['sh', '-c', 'echo "$@" >> ran.log', 'sh'] as const;
  for (const edit of [`mkdir test && touch ${tests.join(' ')}`, 'true', `echo >> ${tests[1]}`]) {
    shell(edit);
    await runSteps(checkout, [{ name: 'unit', command, inputs: PRODUCT_AND_SUPPORT, tests }], () => {});
  }
  expect(read('ran.log')).toBe(`${tests.join(' ')}\n${tests[1]}\n`);
});

it.each([
  ['a', 'test/b.test.ts'],
  ['a b', 'test/a.test.ts test/b.test.ts'],
])('after a failure in which %s passed, repeats %s', async (passing, repeated) => {
  const tests = ['test/a.test.ts', 'test/b.test.ts'];
  shell(`mkdir test && touch ${tests.join(' ')}`);
  const files = tests.map((file) => ({
    file,
    firstFailure: passing.includes(file.slice(5, 6)) ? null : 'wrong',
  }));
  const results = JSON.stringify({ files, hasOtherFailure: false });
  const script = `echo "$@" > ran.log; echo '${results}' > "$ROUNDEL_RESULTS_FILE"; false`;
  const step: Step = { name: 'unit', command: ['sh', '-c', script, 'sh'], tests };
  for (let i = 0; i < 2; i++) expect(await runSteps(checkout, [step], () => {})).toBe(false);
  expect(read('ran.log').trim()).toBe(repeated);
});

it.each([
  ['POST', false],
  ['GET', true],
])(
  'judges the incidents lab behind a proxy that sends each %s twice: passed is %s',
  async (method, passed) => {
    const lab = join(repository, 'test/support/tools/repeating-lab.ts');
    const result = await run(
      `REPEATED=${method} "${process.execPath}" "${lab}" incidents --check --json > lab.log`,
    );
    const { numbers } = JSON.parse(read('lab.log'));
    expect(numbers).toContainEqual(expect.objectContaining({ kind: 'invariant', met: passed }));
    expect(result.passed).toBe(passed);
  },
);

it.each(['INT', 'TERM'])('stops at SIG%s, and ends the step that is running', (signal) => {
  const steps = [
    `trap 'echo ended; exit' TERM; kill -${signal} $PPID; for i in $(seq 300); do sleep 1; done`,
    'echo next',
  ];
  const script = `import { runSteps } from './tools/package/run-steps.ts';
    const [, checkout, ...steps] = process.argv;
    await runSteps(checkout, steps.map((name) => ({ name, command: ['sh', '-c', name] })), () => {});`;
  const { status, stdout } = spawnSync(process.execPath, ['-e', script, checkout, ...steps], {
    cwd: repository,
    encoding: 'utf8',
  });
  expect([status, stdout]).toEqual([1, 'ended\n']);
});
