// The test report and the handling of missing programs, through real runs of vitest on small test files.
// @module-tag slow
// @module-tag release
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { RunResults } from '../../support/runner/file-results.ts';
import { plantProject, support, VITEST_RUN } from '../../support/runner/planted-project.ts';

const NEEDS_NGINX = `
import { needs, programPath } from ${support('programs/program-path.ts')};
it('adds', () => {});
describe('nginx', needs('nginx'), () => it('starts', () => programPath('nginx')));`;

/** Runs with an empty PATH. */
function run(sources: readonly string[], env: NodeJS.ProcessEnv = {}, flags: readonly string[] = []) {
  const folder = plantProject(Object.fromEntries(sources.map((source, i) => [`${i}.test.mjs`, source])));
  const args = [...VITEST_RUN.slice(1), ...flags];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder,
    encoding: 'utf8',
    env: { PATH: '', NO_COLOR: '1', ...env },
  });
  return { folder, status, stdout, stderr, totals: stdout.trimEnd().split('\n').at(-1) };
}

it('names a test that is skipped for a missing program, and the remedy', () => {
  expect(run([NEEDS_NGINX])).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(
      /Skipped: nginx is not on PATH.*ROUNDEL_TEST_NGINX.*\n {2}0.test.mjs: starts\n/,
    ),
    totals: '1 passed, 0 failed, 1 skipped',
  });
});

it('fails that test under CI', () => {
  expect(run([NEEDS_NGINX], { CI: 'true' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Error: nginx is not on PATH'),
    totals: '1 passed, 1 failed, 0 skipped',
  });
});

it.each([
  ['!slow && !registry', '2 passed, 0 failed, 1 skipped'],
  ['slow && !registry', '3 passed, 0 failed, 2 skipped'],
])('counts no test of another tier as skipped, with the filter %s', (filter, totals) => {
  const tagged = `${NEEDS_NGINX}
it('subtracts', () => {});
it('installs', { tags: 'registry' }, () => {});
describe('campaign', { tags: 'slow' }, () => {
  it.each([1, 2, 3])('plays seed %i', () => {});
  describe('with nginx', needs('nginx'), () => it.each([1, 2])('plays seed %i', () => {}));
});`;
  expect(run([tagged], {}, [`--tags-filter=${filter}`]).totals).toBe(totals);
});

it('shows and counts failures of assertions, imports and hooks, and unhandled errors', () => {
  const { status, stdout, stderr, totals } = run([
    "it('differs', () => expect({ a: 1 }).toEqual({ a: 2 }));",
    "throw new Error('in import');",
    "describe('suite', () => { beforeAll(() => { throw new Error('in hook'); }); it('waits', () => {}); });",
    "it('leaks', () => { Promise.reject(new Error('unhandled')); return new Promise(setImmediate); });",
  ]);
  expect([status, totals]).toEqual([1, '1 passed, 4 failed, 1 skipped']);
  expect(stdout).toContain('Skipped: setup failed\n  2.test.mjs: waits');
  for (const text of ['-   "a": 2', 'Error: in import', 'Error: in hook', 'Error: unhandled']) {
    expect(stderr).toContain(text);
  }
});

it.each([
  ["it('differs', () => expect(1).toBe(2));", 'differs: expected 1 to be 2 // Object.is equality'],
  [
    "describe('suite', () => { afterAll(() => { throw new Error('late'); }); it('adds', () => {}); });",
    'import or hook: late',
  ],
  [
    "it('leaks', () => { Promise.reject(new Error('lost')); return new Promise(setImmediate); });",
    'unhandled: lost',
  ],
])('writes the first failure of each file, beside %s', (failing, failure) => {
  const { folder } = run(["it('adds', () => {});", failing], { ROUNDEL_RESULTS_FILE: 'results' });
  const { files }: RunResults = JSON.parse(readFileSync(join(folder, 'results'), 'utf8'));
  expect(Object.fromEntries(files.map(({ file, firstFailure }) => [file, firstFailure]))).toEqual({
    '0.test.mjs': null,
    '1.test.mjs': failure,
  });
});
