// The release gate of this repository: what it runs, and what an edit makes it run again.
// @module-tag slow
import { spawnSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { gateSteps } from '../../../tools/package/release-steps.ts';
import { dueParts, type Step } from '../../../tools/package/run-steps.ts';
import { readTree, type Tree } from '../../../tools/package/step-inputs.ts';

const ALWAYS = ['lint', 'types', 'repository'];

let steps: Step[];
let tree: Tree;
let passed: Set<string>;
beforeAll(() => {
  steps = gateSteps();
  tree = readTree(repository);
  passed = new Set(steps.flatMap((step) => [...dueParts(step, tree, new Set()).keys()]));
});

/** Returns the test files that are due, and the names of other steps that are. */
function dueAfterEditing(path: string): string[] {
  const edited = new Map(tree).set(path, Buffer.from(`${tree.get(path)}\n`));
  return steps.flatMap((step) =>
    [...dueParts(step, edited, passed).values()].map(([test]) => test ?? step.name),
  );
}

const testsOf = (step: string) =>
  steps.filter(({ name }) => name.startsWith(step)).flatMap(({ tests = [] }) => tests);

it('runs every test file once, apart from the end-to-end tests, the cluster and the simulator', () => {
  const isTest = (path: string) =>
    /^test\/(?!exports\/|e2e\/|cluster\/|simulation\/profiles).*\.test\.ts$/.test(path);
  const run = steps
    .filter(({ name }) => !name.startsWith('tagged:'))
    .flatMap(({ command, tests }) => tests ?? command)
    .filter(isTest);
  expect(run.sort()).toEqual([...tree.keys()].filter(isTest));
});

it('runs the tests that CI leaves out', () => {
  const clients = [...tree.keys()].filter((path) => /^test\/clients\/.*\.test\.ts$/.test(path));
  expect(testsOf('clients')).toEqual(clients);
  expect(testsOf('registry')).toContain('test/e2e/docs/getting-started.test.ts');
  const mayBeTagged = (path: string) => /^test\/(?!exports\/|clients\/).*\.test\.ts$/.test(path);
  const ofRepository = steps.find(({ name }) => name === 'repository')?.command.filter(mayBeTagged) ?? [];
  expect([...testsOf('tagged'), ...ofRepository].sort()).toEqual([...tree.keys()].filter(mayBeTagged));
  expect(steps.find(({ name }) => name === 'mutants')?.command).toContain('--mutants');
  expect(steps.filter(({ tests }) => tests?.length === 0)).toEqual([]);
});

it.each([
  ['calls the fixture', 1, 'key-value/basics'],
  ['is not about the objects', 0, 'load-balancing/kill-backend'],
  ['calls it through a helper', 1, 'cache/basics'],
  ['starts its own processes', 0, 'config/orders'],
])('runs a test that %s %i times with two processes', (_, times, name) => {
  const file = `test/e2e/${name}.test.ts`;
  expect(tree.has(file)).toBe(true);
  expect(testsOf('processes').filter((test) => test === file)).toHaveLength(times);
});

it('checks each of its labs, and leaves out one that measures only speed', () => {
  const labs = steps.filter(({ name }) => name.startsWith('lab:'));
  expect(labs.filter(({ command }) => !command.includes('--check'))).toEqual([]);
  const has = (lab: string) => labs.some(({ name }) => name === `lab:${lab}`);
  expect(['features', 'incidents', 'torture', 'live'].map(has)).toEqual([true, true, true, false]);
});

it('repeats only an edited test', () => {
  expect(dueAfterEditing('test/e2e/key-value/locks.test.ts')).toEqual([
    ...ALWAYS,
    // With two processes, and for its tests with the tag `release`.
    'test/e2e/key-value/locks.test.ts',
    'test/e2e/key-value/locks.test.ts',
  ]);
});

it('repeats the tests that read an edited page, also through a helper or by listing the pages', () => {
  const readers = ['test/scenarios/harm/harm.test.ts', 'test/unit/docs/config-examples.test.ts'];
  const others = ['test/e2e/key-value/locks.test.ts', 'test/clients/openapi.test.ts', 'lab:torture'];
  const due = dueAfterEditing('docs/caching.md');
  expect([...readers, ...others].filter((name) => due.includes(name))).toEqual(readers);
});

it.each(['worker/serve.ts', 'tools/bench/incidents/judge.ts', 'package-lock.json'])(
  'repeats everything after an edit of %s',
  (path) => {
    expect(dueAfterEditing(path)).toHaveLength(passed.size);
  },
);

it('repeats all tests but no lab after an edit of their support', () => {
  expect(dueAfterEditing('test/support/product/product.ts')).toEqual([
    ...ALWAYS,
    ...steps.flatMap(({ tests }) => tests ?? []),
    'sites:broken',
    'sites:healthy',
  ]);
});

it('refuses an unknown step, and lists the steps', () => {
  const args = ['tools/package/test-release.ts', 'lab:wor'];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: repository, encoding: 'utf8' });
  expect([status, stderr]).toEqual([
    1,
    expect.stringMatching(/"lab:wor".* lab:world .* whole:1 .* lab:live /),
  ]);
});
