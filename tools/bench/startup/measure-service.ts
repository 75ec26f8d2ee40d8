// Starts a self-hosted server with the command that a user types, and measures all its processes: their CPU time until
// the first response, and their memory when idle.
import { ended, run } from '../harness/child.ts';
import { type TreeMemory, treeCpuMs, treeMemory } from '../harness/process-tree.ts';
import { pause, until } from '../support/until.ts';

export interface MeasuredService {
  readonly cpuMs: number;
  readonly memory: TreeMemory;
}

/** Long enough for a clone to bundle the Worker. */
const START_TIMEOUT_MS = 120_000;

/** `idleMs`: the time between the first response and the look at the memory. Needs Linux's /proc. */
export async function measureService(
  [program = '', ...args]: readonly string[],
  idleMs: number,
): Promise<MeasuredService> {
  // Otherwise the product would believe that the lab's npm had started it.
  const { npm_lifecycle_event: _, ...env } = process.env;
  const child = run(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data) => {
      output += data;
    });
  }
  try {
    await until(() => output.includes('Ctrl-C') || child.exitCode !== null, 'the start', START_TIMEOUT_MS);
    if (child.exitCode !== null) throw new Error(`Cannot start the product: ${output.trim()}`);
    const response = await fetch(/^ +edge +(\S+)/m.exec(output)?.[1] ?? '');
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`The first response has the status ${response.status}`);
    const cpuMs = treeCpuMs(child.pid ?? 0);
    await pause(idleMs);
    return { cpuMs, memory: treeMemory(child.pid ?? 0) };
  } finally {
    await ended(child, 'SIGTERM');
  }
}
