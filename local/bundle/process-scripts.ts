// What several processes need beside the Worker: an installed package brings it, a clone makes it of its sources.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isPackage, repository } from '../support/repository.ts';
import type { ProcessScripts } from './build-scripts.ts';

export async function processScripts(): Promise<ProcessScripts> {
  if (!isPackage) return (await import('./build-scripts.ts')).buildScripts();
  const read = (name: keyof ProcessScripts) =>
    readFileSync(join(repository, `dist/processes/${name}.js`), 'utf8');
  return { door: read('door'), elsewhere: read('elsewhere') };
}
