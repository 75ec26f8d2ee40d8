// Resuming the release tests, in a real git repository.
// @module-tag slow
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { RECORD_FILE, runSteps, type Step } from '../../../tools/package/run-steps.ts';

let checkout: string;
const COMMIT =
  'git -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign --allow-empty -m next';
const shell = (command: string) =>
  execFileSync('sh', ['-c', command], { cwd: checkout, encoding: 'utf8' }).trim();
const read = (file: string) => readFileSync(join(checkout, file), 'utf8');

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'roundel-steps-'));
  writeFileSync(join(checkout, '.gitignore'), readFileSync(join(repository, '.gitignore')));
  shell(`git init -q && git add . && ${COMMIT}`);
});
afterEach(() => rmSync(checkout, { recursive: true, force: true }));

/** Runs the steps a, b and c, of which b runs the given command. */
async function run(ofB = 'true') {
  writeFileSync(join(checkout, 'ran.log'), '');
  const steps = ['a', 'b', 'c'].map(
    (name): Step => ({
      name,
      command: ['sh', '-c', `printf ${name} >> ran.log; ${name === 'b' ? ofB : 'test "$CI" = true'}`],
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

it.each([COMMIT, 'echo >> .gitignore', 'touch new.ts'])('repeats everything after `%s`', async (change) => {
  await run();
  shell(change);
  expect(await run()).toEqual({ passed: true, ran: 'abc' });
});

it('does not credit a commit with what passed on uncommitted changes', async () => {
  shell('touch new.ts');
  await run();
  shell('rm new.ts');
  expect((await run()).ran).toBe('abc');
});

it('stops if the source changes during a step', async () => {
  expect(await run('touch new.ts')).toEqual({ passed: false, ran: 'ab' });
  shell('rm new.ts');
  expect((await run()).ran).toBe('bc');
});

it('stops if another commit is checked out during a step', async () => {
  expect(await run(COMMIT)).toEqual({ passed: false, ran: 'ab' });
});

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

it('refuses an unknown step, and lists the steps', () => {
  const args = ['tools/package/test-release.ts', 'lab:wor'];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: repository, encoding: 'utf8' });
  expect([status, stderr]).toEqual([1, expect.stringMatching(/"lab:wor".* whole:1 .* lab:world /)]);
});
