// The processes of one run of a lab: origins, contenders and the load generator. All stop when the run ends.

import type { ClosedResult, ClosedRoundOptions } from '../load/closed-round.ts';
import type { OpenResult, OpenRoundOptions } from '../load/open-round.ts';
import type { SurgeOptions, SurgeResult } from '../load/surge-round.ts';
import { describeEnvironment } from '../report/environment.ts';
import { type IpcProcess, startIpcProcess } from './child.ts';
import { type EdgeProcess, type EdgeProcessOptions, startEdgeProcess } from './edge-process.ts';
import type { LabOptions } from './lab.ts';

export interface Origin {
  /** Without a slash at the end. */
  readonly url: string;
  readonly pid: number;
  /** How many requests it has received. */
  requests(): Promise<number>;
}

export class Testbed {
  /** In the order of their start. */
  readonly origins: Origin[] = [];
  readonly progress: (line: string) => void;
  readonly #running: { stop(): unknown }[] = [];
  #load: IpcProcess | null = null;

  constructor(progress: (line: string) => void) {
    this.progress = progress;
  }

  /** Stops `one` at the end of the run. */
  keep<T extends { stop(): unknown }>(one: T): T {
    this.#running.push(one);
    return one;
  }

  /** The cheapest origin. Cacheable responses stay fresh for longer than any lab runs. */
  plainOrigin(responses: 'cacheable' | 'uncacheable', bodyBytes?: number): Promise<Origin> {
    const cacheControl = responses === 'cacheable' ? 'max-age=86400' : 'no-store';
    return this.origin(
      'tools/bench/harness/plain-origin.ts',
      bodyBytes === undefined ? [cacheControl] : [cacheControl, `${bodyBytes}`],
    );
  }

  /** `file` is a program that sends its port over IPC, and then its request count in reply to each message. */
  async origin(file: string, args: readonly string[] = []): Promise<Origin> {
    const { pid, call } = this.keep(startIpcProcess(file, args));
    const { port } = await call<{ port: number }>();
    const requests = async () => (await call<{ requests: number }>({})).requests;
    const origin = { url: `http://127.0.0.1:${port}`, pid, requests };
    this.origins.push(origin);
    return origin;
  }

  async edge(options: EdgeProcessOptions = {}): Promise<EdgeProcess> {
    return this.keep(await startEdgeProcess(options));
  }

  /** One round of load from a process of its own. One at a time. */
  load(options: ClosedRoundOptions): Promise<ClosedResult>;
  load(options: OpenRoundOptions): Promise<OpenResult>;
  load(options: SurgeOptions): Promise<SurgeResult>;
  load(options: ClosedRoundOptions | OpenRoundOptions | SurgeOptions): Promise<unknown> {
    this.#load ??= this.keep(startIpcProcess('tools/bench/load/load-process.ts'));
    return this.#load.call(options);
  }

  async stop(): Promise<void> {
    for (const one of this.#running.splice(0).reverse()) await one.stop();
  }
}

/** Runs a lab, and makes a report of what it returns. */
export async function onTestbed<Name extends string, Figures>(
  lab: Name,
  { quick, seed, progress }: LabOptions,
  run: (bed: Testbed) => Promise<Figures>,
) {
  const bed = new Testbed((line) => progress(`${lab}: ${line}`));
  try {
    bed.progress('starting');
    const figures = await run(bed);
    return { lab, environment: describeEnvironment({ seed, quick }, ['workerd']), ...figures };
  } finally {
    await bed.stop();
  }
}
