// Starts the programs that a lab needs, each as its own process. They end with the lab, however it ends.
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const repository = fileURLToPath(new URL('../../..', import.meta.url));

const running = new Set<ChildProcess>();
process.on('exit', () => {
  // Not SIGKILL, because the program that starts the product must end a child of its own.
  for (const child of running) child.kill('SIGTERM');
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  // This causes the "exit" event, which ends the children.
  process.on(signal, () => process.exit(1));
}

export function runNode(args: readonly string[], options: SpawnOptions): ChildProcess {
  return run(process.execPath, args, options);
}

export function run(command: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  const child = spawn(command, args, { cwd: repository, ...options });
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}

/** Resolves when the process has ended, or at once if it had already. */
export function ended(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve();
    child.once('exit', () => resolve());
    child.kill(signal);
  });
}
