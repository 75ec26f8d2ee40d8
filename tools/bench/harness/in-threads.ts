// A worker thread pool for CPU-bound tasks that need neither a clock nor sockets.
import { once } from 'node:events';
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
  // All threads take from one iterator.
  const pending = tasks.entries();
  let done = 0;
  const drain = async (worker: Worker) => {
    for (const [i, task] of pending) {
      onBegin(task, done);
      worker.postMessage(task);
      [results[i]] = await once(worker, 'message');
      done++;
    }
  };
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
