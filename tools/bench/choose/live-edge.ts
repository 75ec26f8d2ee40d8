// A throwaway edge for a live run: the product on one local workerd, with an isolate behind each of its ports.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { StartError } from '../../../local/support/start-error.ts';
import { clientOf } from '../../../local/workerd/call-edge.ts';
import { serveEdge } from '../../../local/workerd/serve-edge.ts';
import { openStateFolder } from '../../../local/workerd/state-folder.ts';
// It turns signals into an exit, which ends workerd and removes the folder.
import '../harness/child.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { InputError } from '../support/input-error.ts';
import { until } from '../support/until.ts';
import { HOST } from './mock-origins.ts';

export interface LiveEdge {
  readonly ports: readonly number[];
  /** Runs `work`. If workerd ends meanwhile, it aborts the signal and rejects with the reason. */
  whileRunning<T>(work: (ended: AbortSignal) => Promise<T>): Promise<T>;
  /** Resolves when every isolate uses the configuration. */
  configure(config: ConfigDocument): Promise<void>;
  stop(): Promise<void>;
}

/** Connections to workerd may fail this long before its exit is reported. */
const EXIT_NOTICE_MS = 2_000;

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
    throw error instanceof StartError ? new InputError(`Cannot run --live: ${error.message}`) : error;
  });
  const ending = new AbortController();
  const ended = Promise.race(processes.map(({ first }) => first.exited)).then((why) => {
    ending.abort();
    throw new InputError(`Cannot finish --live: workerd has ended (${why})`);
  });
  // The rejection matters only during a round.
  ended.catch(() => {});
  return {
    ports,
    whileRunning: (work) =>
      Promise.race([
        ended,
        work(ending.signal).catch(async (error: unknown) => {
          await sleep(EXIT_NOTICE_MS, undefined, { signal: ending.signal }).catch(() => {});
          throw error;
        }),
      ]),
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
