// A throwaway edge for a live run: the product on one local workerd, with an isolate behind each of its ports.
import { randomUUID } from 'node:crypto';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { clientOf } from '../../../local/workerd/call-edge.ts';
import { serveEdge } from '../../../local/workerd/serve-edge.ts';
import { openStateFolder } from '../../../local/workerd/state-folder.ts';
// It turns signals into an exit, which ends workerd and removes the folder.
import '../harness/child.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { until } from '../support/until.ts';
import { HOST } from './mock-origins.ts';

export interface LiveEdge {
  readonly ports: readonly number[];
  /** Aborted with an error when workerd has ended. */
  readonly ended: AbortSignal;
  /** Resolves when every isolate uses the configuration. */
  configure(config: ConfigDocument): Promise<void>;
  stop(): Promise<void>;
}

export async function startLiveEdge(isolates: number): Promise<LiveEdge> {
  const folder = temporaryFolder('choose');
  const state = await openStateFolder(folder);
  const remove = () => {
    state.release();
    removeFolder(folder);
  };
  const { ports, control, workerd, processes } = await serveEdge({
    state,
    host: HOST,
    ports: new Array(isolates).fill(0),
    variables: { ROUNDEL_ADMIN_TOKEN: randomUUID(), ROUNDEL_AFFINITY_SECRET: randomUUID() },
  }).catch((error: unknown) => {
    remove();
    throw error;
  });
  const ending = new AbortController();
  for (const { first } of processes)
    void first.exited.then((why) => ending.abort(new Error(`workerd has ended (${why})`)));
  return {
    ports,
    ended: ending.signal,
    async configure(config) {
      const { version } = await clientOf(control).putConfig(config);
      for (const port of ports) {
        const api = clientOf((path, call) => control(path, { ...call, port }));
        const serves = async () =>
          (await api.explain({ url: 'http://version.test/' })).configVersion >= version;
        await until(serves, `the edge to serve by version ${version}`);
      }
    },
    async stop() {
      await workerd.kill9();
      remove();
    },
  };
}
