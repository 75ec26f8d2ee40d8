// Inspects other processes by PID (command line, parent, CPU activity, descriptors, memory), to detect hung, orphaned and full
// ones. It reads /proc on Linux, and runs PowerShell on Windows and ps elsewhere.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { totalmem } from 'node:os';

/** Command line of a running process; null when there is none (a zombie counts as none). */
export function commandOf(pid: number): string | null {
  if (process.platform === 'win32') return windowsCommandOf(pid);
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

/** The limit on open descriptors that a child inherits. Node has raised it to the hard limit. Infinity without /proc. */
export function descriptorLimit(): number {
  try {
    return Number(/open files +(\d+)/.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

/** The memory of the machine, or the lower limit of this process's container or service; in bytes. */
export function memoryLimit(cgroupV1 = '/sys/fs/cgroup/memory'): number {
  const constrained = process.constrainedMemory();
  // With cgroup v1, Node also reports a reservation, such as Docker's `--memory-reservation`, which limits nothing.
  const isReservation = constrained === numberIn(`${cgroupV1}/memory.soft_limit_in_bytes`);
  const limit = isReservation ? numberIn(`${cgroupV1}/memory.limit_in_bytes`) : constrained;
  return Math.min(limit || Infinity, totalmem());
}

/** A setting of the kernel. Null if this system lacks it. */
export function numberIn(file: string): number | null {
  try {
    return Number(readFileSync(file, 'utf8'));
  } catch {
    return null;
  }
}

/** The bytes of a process that the kernel cannot drop, unlike those of files. 0 without /proc, or if it has exited. */
export function memoryOf(pid: number): number {
  try {
    return 1_024 * Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

/** 0 without /proc, or if the process has exited. */
export function descriptorCount(pid: number): number {
  try {
    // From Linux 6.2 on, the size of the folder is that number.
    return statSync(`/proc/${pid}/fd`).size || readdirSync(`/proc/${pid}/fd`).length;
  } catch {
    return 0;
  }
}

/** Returns a function that tells whether the process still has a copy of one of our descriptors. Without /proc, it has. */
export function watchDescriptors(pid: number, own: readonly number[]): () => boolean {
  const linkOf = (path: string) => {
    try {
      return readlinkSync(path);
    } catch {
      return null;
    }
  };
  try {
    const files = own.map((fd) => readlinkSync(`/proc/self/fd/${fd}`));
    const isCopy = (path: string) => files.includes(linkOf(path) ?? '');
    const copies = readdirSync(`/proc/${pid}/fd`)
      .map((fd) => `/proc/${pid}/fd/${fd}`)
      .filter(isCopy);
    return () => copies.some(isCopy);
  } catch {
    return () => true;
  }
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

/** tasklist is faster, but without the command line any Node with a reused PID would pass for the server. */
function windowsCommandOf(pid: number): string | null {
  const query = `(Get-CimInstance Win32_Process -Filter 'ProcessId = ${Number(pid)}').CommandLine`;
  const { stdout } = spawnSync('powershell', ['-NoProfile', '-Command', query], {
    encoding: 'utf8',
    windowsHide: true,
  });
  return stdout?.trim() || null;
}
