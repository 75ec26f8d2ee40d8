// A linked module must behave as its sources do. Node runs both.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { linkWorker } from '../../../local/bundle/link-worker.ts';

/** Returns what the sources print, and what the linked module prints. */
async function outputsOf(main: string, files: Readonly<Record<string, string>>): Promise<string[]> {
  const project = realpathSync(mkdtempSync(join(tmpdir(), 'link worker-')));
  onTestFinished(() => rmSync(project, { recursive: true }));
  for (const [name, code] of Object.entries({ ...files, 'main.mjs': `${main}\nexport default {};` }))
    writeFileSync(join(project, name), code);
  const outfile = join(project, 'linked.mjs');
  writeFileSync(outfile, await linkWorker({ project, entry: 'main.mjs', outfile, alias: {} }));
  return ['main.mjs', outfile].map((file) => {
    const { stdout, stderr } = spawnSync(process.execPath, ['--enable-source-maps', file], {
      cwd: project,
      encoding: 'utf8',
    });
    return (stdout || stderr).trim().replaceAll('\n', ' ');
  });
}

it('runs each module once and in order, with shared state', async () => {
  const outputs = await outputsOf(
    `import './first.mjs';
    import { add } from './counter.mjs';
    console.log('main');
    import('./a.mjs').then(async (a) => {
      add();
      const b = await import('./b.mjs');
      console.log(JSON.stringify([a.read(), b === (await a.loadB()), a === (await import('./a.mjs'))]));
    });`,
    {
      'first.mjs': "console.log('first');",
      'counter.mjs': "console.log('counter'); export let count = 0; export const add = () => count++;",
      'shared.mjs': "import { add } from './counter.mjs'; console.log('shared'); add();",
      'a.mjs': `import {\ncount\n} from './counter.mjs'; import './shared.mjs'; import './first.mjs';
        console.log('a'); export const read = () => count; export const loadB = () => import('./b.mjs');`,
      'b.mjs': "import './shared.mjs'; console.log('b'); export {};",
    },
  );
  expect(outputs).toEqual(Array(2).fill('first counter main shared a b [2,true,true]'));
});

it('rejects the import of a module that throws, with its source line', async () => {
  const outputs = await outputsOf(
    `import './eager.mjs';
    import('./lazy.mjs').catch((error) => console.log(/\\w+\\.mjs:\\d+/.exec(error.stack)[0]));`,
    {
      'eager.mjs': "export const text = 'broken';",
      'lazy.mjs': "import {\ntext\n} from './eager.mjs';\nthrow new Error(text);",
    },
  );
  expect(outputs).toEqual(['lazy.mjs:4', 'lazy.mjs:4']);
});

it('refuses what it cannot link', async () => {
  const main = "import './eager.cjs'; import('./lazy.cjs');";
  const eager = { 'eager.cjs': 'exports.one = 1;' };
  await expect(outputsOf(main, { ...eager, 'lazy.cjs': "require('./eager.cjs');" })).rejects.toThrow(
    /cannot require .*eager\.cjs/,
  );
  await expect(
    outputsOf(main, { ...eager, 'lazy.cjs': 'exports.text = `\nimport "x";\n`;' }),
  ).rejects.toThrow(/template literal/);
});
