// Runs jobs on a limited number of threads. Each free thread takes the next job.
import { Worker } from 'node:worker_threads';
import type { Mutant } from '../mutants/mutant.ts';
import type { SeedJob, SeedJobResult } from './job.ts';

/** One thread. It does one job after the other, and ends with `close`. */
export class JobThread {
  private readonly worker: Worker;

  constructor(mutant: Mutant | null) {
    this.worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData: { mutant } });
  }

  run(job: SeedJob): Promise<SeedJobResult> {
    return new Promise((resolve, reject) => {
      const { worker } = this;
      const settle = (end: () => void): void => {
        worker.off('message', onMessage);
        worker.off('error', onError);
        worker.off('exit', onExit);
        end();
      };
      const onMessage = (result: SeedJobResult): void => settle(() => resolve(result));
      const onError = (error: Error): void => settle(() => reject(error));
      const onExit = (): void => settle(() => reject(new Error('a thread of the simulator ended by itself')));
      worker.on('message', onMessage);
      worker.on('error', onError);
      worker.on('exit', onExit);
      worker.postMessage(job);
    });
  }

  async close(): Promise<void> {
    await this.worker.terminate();
  }
}

/** Runs `jobs` on this many threads. `onResult` gets each result, and may cancel the remaining jobs. */
export async function runJobs(
  jobs: readonly SeedJob[],
  threads: number,
  onResult: (result: SeedJobResult) => 'go-on' | 'stop',
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    const thread = new JobThread(null);
    try {
      for (;;) {
        const job = jobs[next++];
        if (job === undefined) return;
        if (onResult(await thread.run(job)) === 'stop') next = jobs.length;
      }
    } finally {
      await thread.close();
    }
  };
  await Promise.all(Array.from({ length: Math.min(threads, jobs.length) }, work));
}
