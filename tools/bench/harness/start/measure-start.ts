// Starts plain workerd with one Worker, and measures the processor time until it listens.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Bundle } from '../../../../local/bundle/build-bundle.ts';
import { readWranglerConfig } from '../../../../local/bundle/wrangler-config.ts';
import { runWorkerd } from '../../../../local/workerd/run-workerd.ts';
import { workerdConfig } from '../../../../local/workerd/workerd-config.ts';
import { cpuMicros } from '../process-usage.ts';
import { removeFolder, temporaryFolder } from '../temporary-folder.ts';

export type StartedWorker = Pick<Bundle, 'folder' | 'modules'>;

/** In ms. By then workerd has read and run the Worker's module. Null if the system does not report processor time. */
export async function measureStart(worker: StartedWorker): Promise<number | null> {
  const folder = temporaryFolder('startup');
  const objectsFolder = join(folder, 'objects');
  mkdirSync(objectsFolder);
  const configFile = join(folder, 'workerd.capnp');
  const environment = { ROUNDEL_ADMIN_TOKEN: 'of-the-lab' };
  const config = workerdConfig({
    bundle: worker,
    wrangler: readWranglerConfig(),
    addresses: ['127.0.0.1:0'],
    objectsFolder,
    configFolder: folder,
    variables: Object.keys(environment),
  });
  writeFileSync(configFile, config);
  const workerd = await runWorkerd({ configFile, edges: 1, environment, onLine: () => {} });
  try {
    const micros = cpuMicros(workerd.pid);
    return micros === null ? null : micros / 1_000;
  } finally {
    await workerd.kill9();
    removeFolder(folder);
  }
}
