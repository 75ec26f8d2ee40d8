// A Worker that does nothing, with Durable Objects of the product's names. Its start shows what workerd itself takes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readWranglerConfig } from '../../../../local/bundle/wrangler-config.ts';
import { temporaryFolder } from '../temporary-folder.ts';
import type { StartedWorker } from './measure-start.ts';

/** Its folder is removed when the lab ends. */
export function emptyWorker(): StartedWorker {
  const folder = temporaryFolder('empty-worker');
  const objects = readWranglerConfig().durableObjects.map(
    ({ className }) => `export class ${className} extends DurableObject {}`,
  );
  const lines = [
    "import { DurableObject } from 'cloudflare:workers';",
    ...objects,
    'export default { fetch: () => new Response() };',
  ];
  writeFileSync(join(folder, 'index.js'), lines.join('\n'));
  return { folder, modules: ['index.js'] };
}
