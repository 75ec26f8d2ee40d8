// Runs every conformance case with each mutant, and reports which cases failed. Each mutant has its own copies of the
// modules: a mark in the address of a module keeps them apart, and a module passes it on to its imports.

import { registerHooks } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { editsOf, type Mutant } from '../../../tools/simulate/mutants/mutant.ts';
import { mutate } from '../../../tools/simulate/mutants/plant.ts';

const { mutants } = workerData as { readonly mutants: readonly Mutant[] };
const ROOT = new URL('../../../', import.meta.url).href;
const MARK = /\?mutant=(\d+)$/;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const mark = MARK.exec(context.parentURL ?? '')?.[0];
    const isOurs = resolved.url.startsWith(ROOT) && !resolved.url.includes('/node_modules/');
    return mark !== undefined && isOurs ? { ...resolved, url: resolved.url + mark } : resolved;
  },
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    const mutant = mutants[Number(MARK.exec(url)?.[1])];
    const edits = mutant ? editsOf(mutant) : [];
    const here = edits.filter(({ file }) => url.startsWith(`${new URL(file, ROOT).href}?`));
    if (here.length === 0) return loaded;
    return { ...loaded, source: here.reduce(mutate, new TextDecoder().decode(loaded.source as Uint8Array)) };
  },
});

/** Ids of the cases that fail or throw. */
async function failing(mark: string): Promise<string[]> {
  const { ALL } = (await import(`../cases/all.ts${mark}`)) as typeof import('../cases/all.ts');
  const { runCase } = (await import(`../run-case.ts${mark}`)) as typeof import('../run-case.ts');
  return ALL.filter((conformanceCase) => {
    try {
      return runCase(conformanceCase).length > 0;
    } catch {
      return true;
    }
  }).map(({ id }) => id);
}

const caught: string[][] = [];
for (let i = 0; i < mutants.length; i++) caught.push(await failing(`?mutant=${i}`));
parentPort?.postMessage({ untouched: await failing(''), caught });
