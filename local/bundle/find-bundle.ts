// The Worker as modules for workerd: an installed package brings them, a clone makes them of its sources.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isPackage, repository } from '../support/repository.ts';
import type { BuildOptions, Bundle } from './build-bundle.ts';

const MAIN = 'library.js';

export async function findBundle(options: BuildOptions): Promise<Bundle> {
  if (isPackage) {
    const folder = join(repository, 'dist/worker');
    const others = readdirSync(folder).filter((name) => name !== MAIN);
    return { folder, modules: [MAIN, ...others], built: false };
  }
  // Only here, since a package has neither wrangler nor a Node that knows all that this imports.
  const { buildBundle } = await import('./build-bundle.ts');
  return buildBundle(options);
}
