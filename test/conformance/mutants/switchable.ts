// Bundles all mutants into one Worker, since a Worker for each would take minutes. A mutated module is bundled once per
// mutant, and its exported functions call the copy that `globalThis.mutant` names.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Plugin } from 'esbuild';
import { repository } from '../../../local/support/repository.ts';
import type { Edit } from '../../../tools/simulate/mutants/mutant.ts';
import { mutate } from '../../../tools/simulate/mutants/plant.ts';

export const switchable = (mutants: readonly Edit[]): Plugin => ({
  name: 'switchable mutants',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
      const indexes = mutants.flatMap(({ file }, i) => (join(repository, file) === path ? [i] : []));
      if (indexes.length === 0 || suffix === '?original') return undefined;
      const source = readFileSync(path, 'utf8');
      const contents =
        suffix === ''
          ? switchOf(`./${basename(path)}`, source, indexes)
          : mutate(source, mutants[Number(suffix.slice(1))] as Edit);
      return { contents, loader: 'ts' };
    }),
});

function switchOf(module: string, source: string, indexes: readonly number[]): string {
  const functions = [...source.matchAll(/^export (?:function (\w+)|const (\w+) = \()/gm)].map(
    ([, declared, arrow]) => declared ?? arrow,
  );
  return [
    `export * from '${module}?original';`,
    ...['original', ...indexes].map((copy) => `import * as _${copy} from '${module}?${copy}';`),
    `const copies = { ${indexes.map((i) => `${i}: _${i}`)} };`,
    ...functions.map(
      (name) =>
        `export const ${name} = (...args) => (copies[globalThis.mutant] ?? _original).${name}(...args);`,
    ),
  ].join('\n');
}
