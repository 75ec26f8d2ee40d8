// The test commands divide the test files between them, as vitest lists them for each script.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { shellQuoted } from '../../../local/support/shell-quoted.ts';
import { CI_PARTS, checkParts } from '../../support/runner/parts.ts';
import { SMOKE_FILES } from '../../support/runner/tiers.ts';

const { scripts } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));

/** Lines such as "[e2e] test/e2e/load-balancing/health.test.ts". */
function filesOf(script: string): string[] {
  const flags = script.split('vitest run')[1];
  const command = `"${process.execPath}" node_modules/vitest/vitest.mjs list --filesOnly ${flags}`;
  const env = { ...process.env, NO_COLOR: '1' };
  const listed = execFileSync('sh', ['-c', command], { cwd: repository, env, encoding: 'utf8' });
  return listed.split('\n').filter((line) => line.startsWith('['));
}

it('runs only the smoke files of the end-to-end tests in `npm test`', { tags: 'slow' }, () => {
  const smoke = filesOf(scripts.test);
  expect(smoke.filter((line) => !line.startsWith('[node]')).sort()).toEqual(
    SMOKE_FILES.map((name) => `[e2e] test/e2e/${name}.test.ts`).sort(),
  );
});

it('gives each file to one part of CI for its slow tests, and to one for its others', {
  tags: 'slow',
}, () => {
  const filesOfParts = (...names: string[]) =>
    CI_PARTS.filter(({ name }) => names.includes(name)).flatMap(({ command }) => {
      const end = command.indexOf('--');
      const flags = command.slice(end + 1).map(shellQuoted);
      return filesOf([scripts[command[end - 1] ?? ''], ...flags].join(' '));
    });
  const all = filesOf('vitest run').sort();
  expect(filesOfParts('quick', 'integration').sort()).toEqual(all);
  expect(filesOfParts('virtual-time', 'slow').sort()).toEqual(all);
  expect(filesOfParts('cluster')).toContain('[cluster] test/cluster/servers.test.ts');
});

it('runs a file of two worlds in one of them in CI, and leaves the other to the release gate', {
  tags: 'slow',
}, () => {
  const worldsOf = (filter: string) => {
    const args = ['list', '--json', '--no-staticParse', '--project=e2e*', `--tags-filter=${filter}`];
    const files = ['cache/cookies', 'site-rules/basics'].map((name) => `test/e2e/${name}.test.ts`);
    const listed: { file: string; projectName: string }[] = JSON.parse(
      execFileSync(process.execPath, ['node_modules/vitest/vitest.mjs', ...args, ...files], {
        cwd: repository,
        encoding: 'utf8',
      }),
    );
    return new Set(listed.map(({ file, projectName }) => `${basename(file, '.test.ts')} ${projectName}`));
  };
  expect(worldsOf('!release')).toEqual(new Set(['cookies e2e-cloudflare', 'basics e2e']));
  expect(worldsOf('slow && release')).toEqual(new Set(['cookies e2e', 'basics e2e-cloudflare']));
});

it.each([
  [['local'], ['test/e2e/local/']],
  [['tools'], ['test/unit/', 'test/e2e/tools/']],
  [['cluster'], ['test:cluster']],
])('`npm run check -- %s` also runs what CI leaves out of the tables, and of %j', (names, expected) => {
  const whole = checkParts(names)
    .filter(({ command }) => !command.join(' ').includes('!release'))
    .flatMap(({ command, selection = command }) => selection)
    .filter((word) => /^test[/:]/.test(word));
  expect(whole).toEqual(['test/scenarios/', 'test/simulation/', ...expected]);
});

it('gives a property without a seed of its own the same inputs each time', () => {
  expect(fc.sample(fc.integer(), { numRuns: 20 })).toEqual(fc.sample(fc.integer(), { numRuns: 20 }));
});
