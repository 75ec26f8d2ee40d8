// What the long-lived Node processes of a self-hosted server load. Each module stays in their memory.
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';

/** The libraries and Node modules that a program imports before it runs. */
async function importsOf(entry: string): Promise<string[]> {
  const { metafile } = await build({
    absWorkingDir: repository,
    entryPoints: [entry],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    metafile: true,
    write: false,
    logLevel: 'silent',
  });
  const reached = new Set([entry]);
  for (const file of reached) {
    for (const { path, kind } of metafile.inputs[file]?.imports ?? [])
      if (kind === 'import-statement') reached.add(path);
  }
  return [...reached].filter((name) => !(name in metafile.inputs));
}

const isHeavy = (name: string) => /^(zod|esbuild|node:http)($|\/)/.test(name);

it.each([
  'local/start/run-service.ts',
  'local/bundle/build-bundle.ts',
  'local/workerd/guard-workerd.ts',
  'origin-mock/server.ts',
])('%s imports nothing heavy', async (entry) => {
  expect((await importsOf(entry)).filter(isHeavy)).toEqual([]);
});

it('finds the schema library in the short-lived check of a configuration', async () => {
  expect((await importsOf('local/start/check-config.ts')).filter(isHeavy)).toContain('zod');
});
