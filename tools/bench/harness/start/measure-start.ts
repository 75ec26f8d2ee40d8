// Starts plain workerd with one Worker. Measures the processor time until it listens, and for each request after
// that.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Bundle } from '../../../../local/bundle/build-bundle.ts';
import { readWranglerConfig } from '../../../../local/bundle/wrangler-config.ts';
import { runWorkerd } from '../../../../local/workerd/run-workerd.ts';
import { workerdConfig } from '../../../../local/workerd/workerd-config.ts';
import { ApiClient } from '../../../../worker/api/client.ts';
import { cpuMicros, residentBytes } from '../process-usage.ts';
import { removeFolder, temporaryFolder } from '../temporary-folder.ts';

export interface MeasuredStart {
  /** The time until workerd listened. By then it had read and run the Worker's module. */
  readonly startMs: number;
  /** The memory in use at that moment. */
  readonly memoryBytes: number;
  /** The time for each request, in their order. */
  readonly requestMs: readonly number[];
}

export type StartedWorker = Pick<Bundle, 'folder' | 'modules'>;

const TOKEN = 'of-the-startup-lab';

/** Requests `paths` one after the other. Null if the system does not report the processor time of other processes. */
export async function measureStart(
  worker: StartedWorker,
  paths: readonly string[] = [],
): Promise<MeasuredStart | null> {
  const folder = temporaryFolder('startup');
  const objectsFolder = join(folder, 'objects');
  mkdirSync(objectsFolder);
  const configFile = join(folder, 'workerd.capnp');
  const environment = { ROUNDEL_ADMIN_TOKEN: TOKEN };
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
    const startMicros = cpuMicros(workerd.pid);
    const memoryBytes = residentBytes(workerd.pid);
    if (startMicros === null || memoryBytes === null) return null;
    const requestMs: number[] = [];
    const api = new ApiClient({ baseUrl: `http://127.0.0.1:${workerd.ports[0]}`, token: TOKEN, fetch });
    let before = startMicros;
    for (const path of paths) {
      await (await api.send(path)).arrayBuffer();
      const after = cpuMicros(workerd.pid) ?? before;
      requestMs.push((after - before) / 1_000);
      before = after;
    }
    return { startMs: startMicros / 1_000, memoryBytes, requestMs };
  } finally {
    await workerd.kill9();
    removeFolder(folder);
  }
}
