// The recorded times of test files, and how they order and shard a real run of vitest.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readFileTimes, recordFileTimes } from '../../support/runner/file-times.ts';
import { plantProject, VITEST_RUN } from '../../support/runner/planted-project.ts';

it('adds up the parts of a file, and keeps the times of a project that has not run', () => {
  const before = { cluster: { x: 90 }, e2e: { a: 7, deleted: 5 } };
  const root = plantProject({ 'test/file-times.json': JSON.stringify(before) });
  const result = (file: string, seconds: number) => ({
    file,
    seconds,
    project: 'e2e',
    isRealTime: true,
    firstFailure: null,
    failed: [],
    passed: [],
  });
  recordFileTimes(root, [result('b', 1.4), result('a', 2), result('b', 1.4), result('quick', 0.2)]);
  expect(readFileTimes(root)).toEqual({ cluster: { x: 90 }, e2e: { a: 2, b: 3 } });
});

it('starts the slowest file first, and gives the shards equal times', { tags: 'slow' }, () => {
  const seconds = { a: 10, b: 20, c: 60, d: 30 };
  const source = (name: string) =>
    `import { appendFileSync } from 'node:fs'; it('runs', () => appendFileSync('runs.log', '${name}'));`;
  const times = Object.entries(seconds).map(([name, time]) => [`${name}.test.mjs`, time]);
  const cwd = plantProject({
    ...Object.fromEntries([...Object.keys(seconds), 'N'].map((name) => [`${name}.test.mjs`, source(name)])),
    'test/file-times.json': JSON.stringify({ node: Object.fromEntries(times) }),
  });
  const runsWith = (...flags: string[]) => {
    writeFileSync(join(cwd, 'runs.log'), '');
    spawnSync(process.execPath, [...VITEST_RUN.slice(1), ...flags], { cwd, env: {} });
    return readFileSync(join(cwd, 'runs.log'), 'utf8');
  };
  // N is new, and has no recorded time.
  expect([runsWith(), runsWith('--shard=1/2'), runsWith('--shard=2/2')]).toEqual(['cdbaN', 'cN', 'dba']);
});
