// Chooses the number of workerd processes for a self-hosted server: `--processes`, or what suits the machine's cores
// and memory. It falls back to one where processes cannot share a port.
import { availableParallelism } from 'node:os';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { memoryLimit } from '../../workerd/process-table.ts';
import { canSharePorts } from '../../workerd/shared-port.ts';

/** What this process may use of the machine. */
export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  canSharePorts(): Promise<boolean>;
}

/**
 * Beyond this number, the one process with the Durable Objects is the bottleneck of all but proxied requests, and each
 * process takes memory, busy or not.
 */
const DEFAULT_MAX = 8;
/** A process levels off below 300 MB. The system and the origins need some, too. */
const MEMORY_OF_EACH_BYTES = 400e6;

/** @param wanted null = as many as suit the machine */
export async function processesToRun(
  wanted: number | null,
  notify: (line: string) => void,
  machine: Machine = thisMachine(),
): Promise<number> {
  const processes = wanted ?? suitable(machine);
  if (processes === 1 || (await machine.canSharePorts())) return processes;
  const instead = wanted === null ? `, on one of ${machine.cores} cores` : ` instead of ${processes}`;
  notify(`running one process${instead}: several processes need Linux or FreeBSD`);
  return 1;
}

function suitable({ cores, memoryBytes }: Machine): number {
  // Of two processes, the one with the objects would serve too, and its hits would wait for the disk.
  const wanted = cores === 2 ? 3 : cores;
  return Math.max(1, Math.min(wanted, DEFAULT_MAX, Math.floor(memoryBytes / MEMORY_OF_EACH_BYTES)));
}

function thisMachine(): Machine {
  return {
    // Less than the machine has if the process is bound to some cores, or its container has a quota.
    cores: availableParallelism(),
    memoryBytes: memoryLimit(),
    canSharePorts,
  };
}

/** True if a backend has a concurrency limit (`maxInFlight`), which only a single process can count exactly. */
export const setsConcurrencyLimit = ({ pools = {} }: ConfigDocument): boolean =>
  Object.values(pools).some(({ backends = [] }) => backends.some(({ maxInFlight = 0 }) => maxInFlight > 0));
