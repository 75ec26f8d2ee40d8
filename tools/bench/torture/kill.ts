// Kills the product as a crash of its machine would.
import type { EdgeProcess } from '../harness/edge-process.ts';

export function workerdOf({ workerdPid: workerd }: EdgeProcess): number {
  if (workerd === null) throw new Error('Cannot find workerd: this lab needs /proc, as Linux has it');
  return workerd;
}

export function kill(edge: EdgeProcess): Promise<void> {
  process.kill(workerdOf(edge), 'SIGKILL');
  return edge.stop('SIGKILL');
}
