// Bundles a Worker that is built on the cost meter, with deliberate bugs if wanted, and runs it for one request.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { build, type Plugin } from 'esbuild';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { Bundle } from '../../local/bundle/build-bundle.ts';
import { writeScripts } from '../../local/bundle/build-scripts.ts';
import { repository } from '../../local/support/repository.ts';
import { startMeter } from '../../tools/cost/measure/testbed.ts';
import type { Edit } from '../../tools/simulate/mutants/mutant.ts';
import { mutate } from '../../tools/simulate/mutants/plant.ts';

interface Deployment {
  readonly entry: string;
  readonly config: ConfigDocument;
  readonly edits?: readonly Edit[];
}

/** Posts `body` to `/__meter/<what>`. */
export async function runMetered<T>(
  { entry, config, edits = [] }: Deployment,
  what: string,
  body: unknown,
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-metered-'));
  try {
    const meter = await startMeter(await bundleWorker(entry, folder, edits), config);
    return await meter.post<T>(what, body).finally(meter.stop);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Throws if an edit does not fit its file, or the file is not part of the Worker. */
export async function bundleWorker(entry: string, folder: string, edits: readonly Edit[]): Promise<Bundle> {
  const unused = new Set(edits);
  const filter = new RegExp(edits.map(({ file }) => basename(file)).join('|'));
  const mutant: Plugin = {
    name: 'mutant',
    setup: (bundler) =>
      bundler.onLoad({ filter }, ({ path }) => {
        const ours = edits.filter(({ file }) => join(file) === relative(repository, path));
        for (const edit of ours) unused.delete(edit);
        return { contents: ours.reduce(mutate, readFileSync(path, 'utf8')), loader: 'ts' };
      }),
  };
  await build({
    absWorkingDir: repository,
    entryPoints: [entry],
    outfile: join(folder, 'worker.js'),
    bundle: true,
    format: 'esm',
    conditions: ['workerd', 'worker', 'browser'],
    external: ['cloudflare:*', 'node:*'],
    logLevel: 'silent',
    plugins: edits.length > 0 ? [mutant] : [],
  });
  for (const { file } of unused) throw new Error(`The Worker does not import ${file}`);
  writeScripts(join(folder, 'processes'));
  return { folder, modules: ['worker.js'], built: true };
}
