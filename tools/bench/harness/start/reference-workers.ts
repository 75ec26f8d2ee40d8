// The Workers to which the product's start is compared, with Durable Objects of the same names. One does nothing, and
// shows what workerd itself takes. The other does a fixed piece of work, and shows how slow or busy the machine is.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readWranglerConfig } from '../../../../local/bundle/wrangler-config.ts';
import { temporaryFolder } from '../temporary-folder.ts';
import type { StartedWorker } from './measure-start.ts';

const FIXED_WORK = `
let x = 0;
for (let i = 0; i < 2e7; i++) x = (x * 31 + i) | 0;
export const result = () => x;`;

export interface ReferenceWorkers {
  readonly empty: StartedWorker;
  readonly fixedWork: StartedWorker;
}

/** Its folder is removed when the lab ends. */
export function referenceWorkers(): ReferenceWorkers {
  const folder = temporaryFolder('reference-workers');
  const objects = readWranglerConfig().durableObjects.map(
    ({ className }) => `export class ${className} extends DurableObject {}`,
  );
  const empty = [
    "import { DurableObject } from 'cloudflare:workers';",
    ...objects,
    'export default { fetch: () => new Response() };',
  ].join('\n');
  const written = (name: string, source: string): StartedWorker => {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, 'index.js'), source);
    return { folder: join(folder, name), modules: ['index.js'] };
  };
  return { empty: written('empty', empty), fixedWork: written('fixed-work', empty + FIXED_WORK) };
}
