// A worker thread pool for CPU-bound tasks that need neither a clock nor sockets.
import { type MessagePort, Worker } from 'node:worker_threads';

/**
 * Returns the results in the order of the tasks. `module` must reply to every message with one message (see
 * `serveTasks`). `onBegin` is called for each task, with the number of finished ones. Rejects if a thread throws.
 */
export function inThreads<Task, TaskResult>(
  module: URL,
  tasks: readonly Task[],
  threads: number,
  onBegin: (task: Task, done: number) => void,
): Promise<TaskResult[]> {
  const results: TaskResult[] = new Array(tasks.length);
  let next = 0;
  let done = 0;
  const drain = (worker: Worker) =>
    new Promise<void>((resolve, reject) => {
      let current = 0;
      const begin = (): void => {
        if (next >= tasks.length) {
          resolve();
          return;
        }
        current = next++;
        const task = tasks[current] as Task;
        onBegin(task, done);
        worker.postMessage(task);
      };
      worker.on('message', (result: TaskResult) => {
        results[current] = result;
        done++;
        begin();
      });
      worker.on('error', reject);
      begin();
    });
  const workers = Array.from({ length: Math.min(threads, tasks.length) }, () => new Worker(module));
  return Promise.all(workers.map(drain))
    .then(() => results)
    .finally(() => Promise.all(workers.map((worker) => worker.terminate())));
}

/** The worker's side of `inThreads`: replies to each task with its result. */
export function serveTasks<Task, TaskResult>(
  port: MessagePort | null,
  handle: (task: Task) => TaskResult,
): void {
  port?.on('message', (task: Task) => port.postMessage(handle(task)));
}
