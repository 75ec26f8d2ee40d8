// Inspects other processes by PID (command line, parent, CPU activity), to detect hung and orphaned ones. It reads
// /proc on Linux, and runs ps elsewhere.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Command line of a running process; null when there is none (a zombie counts as none). */
export function commandOf(pid: number): string | null {
  if (process.platform !== 'linux') return ps('command=', pid);
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim() || null;
  } catch {
    return null;
  }
}

export const isRunning = (pid: number): boolean => commandOf(pid) !== null;

/** Process id of the parent; null when there is no such process. */
export function parentOf(pid: number): number | null {
  if (process.platform !== 'linux') return Number(ps('ppid=', pid)) || null;
  const stat = statOf(pid);
  return stat && Number(stat[1]);
}

export interface Activity {
  /** Running, or waiting for a CPU or the disk. */
  readonly isActive: boolean;
  /** Only for comparing with an earlier value. */
  readonly cpuTime: string;
}

/** null if it cannot be found out. */
export function activityOf(pid: number): Activity | null {
  if (process.platform !== 'linux') {
    const state = ps('state=', pid);
    return state === null ? null : { isActive: /^[RDU]/.test(state), cpuTime: ps('time=', pid) ?? '' };
  }
  const stat = statOf(pid);
  return stat && { isActive: stat[0] === 'R' || stat[0] === 'D', cpuTime: `${stat[11]} ${stat[12]}` };
}

/** The fields after the name in "PID (name, which may hold anything) STATE PPID …". */
function statOf(pid: number): string[] | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return null;
  }
}

function ps(column: string, pid: number): string | null {
  return spawnSync('ps', ['-o', column, '-p', String(pid)], { encoding: 'utf8' }).stdout?.trim() || null;
}
