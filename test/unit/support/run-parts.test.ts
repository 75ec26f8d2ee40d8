// What `.ci/run` does about failed test files, through real runs of vitest on planted flakes and faults.
// @module-tag slow
// @module-tag release
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { plantProject, support, VITEST_RUN } from '../../support/runner/planted-project.ts';
import type { Part } from '../../support/runner/run-parts.ts';

/** Notes each of its runs, and makes `isFirstRun` tell them apart. */
const planted = (body: string) => `
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
const line = import.meta.filename.split('/').at(-1).split('.')[0] + '\\n';
const isFirstRun = !existsSync('runs.log') || !readFileSync('runs.log', 'utf8').includes(line);
appendFileSync('runs.log', line);
${body}`;

const SOUND = planted("it('adds', () => {});");
const FLAKE = planted("it('races', () => { if (isFirstRun) throw new Error('lost the race'); });");
const FAULT = planted("it('computes', () => { throw new Error('wrong result'); });");

const PARTS: readonly Part[] = [
  { name: 'first', command: [...VITEST_RUN, '--project=node', '--passWithNoTests'] },
  { name: 'second', command: [...VITEST_RUN, '--project=e2e'], selection: ['e2e/'] },
];

function run(sources: Readonly<Record<string, string>>, parts = PARTS) {
  const files = Object.entries(sources).map(([name, source]) => [`${name}.test.mjs`, source]);
  const main = `import { runParts } from ${support('runner/run-parts.ts')};
    process.exitCode = (await runParts(${JSON.stringify(parts)}, process.cwd())).hasPassed ? 0 : 1;`;
  const cwd = plantProject({ ...Object.fromEntries(files), 'main.mjs': main, 'runs.log': '' });
  const env = { PATH: '', NO_COLOR: '1' };
  const { status, stdout } = spawnSync(process.execPath, ['main.mjs'], { cwd, env, encoding: 'utf8' });
  const lines = stdout.trimEnd().split('\n');
  return {
    status,
    verdicts: lines.filter((line) => /^(FLAKY|FAILED) /.test(line)),
    runs: readFileSync(join(cwd, 'runs.log'), 'utf8').split('\n').filter(Boolean).sort().join(' '),
    totals: lines.at(-1),
  };
}

it('reruns a flaky real-time file and no other, names its first failure, and passes', () => {
  expect(run({ a: SOUND, 'e2e/b': FLAKE, 'e2e/c': SOUND })).toEqual({
    status: 0,
    verdicts: ['FLAKY e2e/b.test.mjs (e2e): races: lost the race'],
    runs: 'a b b c',
    totals: '2 passed, 0 failed, 0 skipped',
  });
});

it('fails for a real-time file that fails twice, and tells it from a flaky one', () => {
  expect(run({ 'e2e/a': FAULT, 'e2e/b': FLAKE })).toEqual({
    status: 1,
    verdicts: [
      'FAILED e2e/a.test.mjs (e2e): computes: wrong result',
      'FLAKY e2e/b.test.mjs (e2e): races: lost the race',
    ],
    runs: 'a a b b',
    totals: '0 passed, 1 failed, 0 skipped',
  });
});

it.each([
  ["it('adds', () => {}); it('races', { skip: !isFirstRun }, () => { throw new Error('lost'); });", 'races'],
  [
    "beforeAll(() => { if (isFirstRun) throw new Error('lost'); }); it('adds', { skip: !isFirstRun }, () => {});",
    'import or hook',
  ],
])('fails for a test that is skipped on its rerun: %s', (source, where) => {
  expect(run({ 'e2e/a': planted(source) })).toMatchObject({
    status: 1,
    verdicts: [`FAILED e2e/a.test.mjs (e2e): ${where}: lost`],
    runs: 'a a',
  });
});

it('fails at once for a deterministic file, although a rerun would pass', () => {
  expect(run({ a: FLAKE, 'e2e/b': SOUND })).toMatchObject({
    status: 1,
    verdicts: ['FAILED a.test.mjs (node): races: lost the race'],
    runs: 'a',
  });
});

it('reruns three files of all parts together, whether a test, a hook or an unhandled error failed them', () => {
  // In two pieces, so that this file does not count as one that listens on a port.
  const listens = planted(`import { createServer } from 'node:net';
    beforeAll(() => { createServer().${'listen'}(0, '127.0.0.1').close(); if (isFirstRun) throw new Error('no port'); });
    it('serves', () => {});`);
  const leaks = planted(
    "it('leaks', () => { if (isFirstRun) Promise.reject(new Error('too late')); return new Promise(setImmediate); });",
  );
  const three = { a: listens, 'e2e/b': leaks, 'e2e/c': FLAKE };
  expect(run(three)).toMatchObject({
    status: 0,
    verdicts: [
      'FLAKY a.test.mjs (node): import or hook: no port',
      'FLAKY e2e/b.test.mjs (e2e): unhandled: too late',
      'FLAKY e2e/c.test.mjs (e2e): races: lost the race',
    ],
  });
  expect(run({ ...three, 'e2e/d': FLAKE })).toMatchObject({ status: 1, runs: 'a b c d' });
});

it.each([
  ['before its tests, as the linter does', 'exit 1'],
  ['after its tests have passed', '"$@"; exit 1'],
])('fails for a command that fails %s', (_, script) => {
  const parts: Part[] = [{ name: 'quick', command: ['/bin/sh', '-c', script, 'sh', ...VITEST_RUN] }];
  expect(run({ 'e2e/a': SOUND }, parts)).toMatchObject({
    status: 1,
    totals: expect.stringContaining(' 1 failed'),
  });
});
