// Measures the CPU time and memory of other processes. It reads Linux's /proc; elsewhere the results are null.
import { readdirSync, readFileSync } from 'node:fs';

/**
 * The CPU time in microseconds of all the process's threads and of its child processes, or null if the system does not
 * report it.
 */
export function cpuMicros(pid: number): number | null {
  try {
    let micros = 0;
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const [onCpu = '0'] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ');
      micros += Number(onCpu) / 1_000;
      for (const child of childrenOf(pid, thread)) micros += cpuMicros(child) ?? 0;
    }
    return micros;
  } catch {
    return null;
  }
}

/** The CPU time in microseconds of this process's children that have ended, in steps of 10 ms. */
export function endedChildrenCpuMicros(): number {
  // proc(5): the name in brackets is field 2; cutime and cstime are fields 16 and 17.
  const [user = 0, system = 0] = readProc('self/stat')
    .replace(/^.*\) /s, '')
    .split(' ')
    .slice(13)
    .map(Number);
  return (user + system) * 10_000;
}

function childrenOf(pid: number, thread: string): number[] {
  const text = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').trim();
  return text === '' ? [] : text.split(' ').map(Number);
}

/** The processes that `pid` started with a command that contains `word`, oldest first; none if unknown. */
export function childrenRunning(pid: number, word: string): number[] {
  const children = readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return children.map(Number).filter((child) => readProc(`${child}/cmdline`).includes(word));
}

/** Returns null if the system does not report it. */
export function residentBytes(pid: number): number | null {
  const kib = /^VmRSS:\s+(\d+) kB$/m.exec(readProc(`${pid}/status`))?.[1];
  return kib === undefined ? null : Number(kib) * 1_024;
}

/** What the process has read from files with system calls, cached or not; null if the system does not report it. */
export function bytesRead(pid: number | null): number | null {
  const bytes = /^rchar: (\d+)$/m.exec(readProc(`${pid}/io`))?.[1];
  return bytes === undefined ? null : Number(bytes);
}

export interface MemoryWatch {
  /** The highest increase since the start; null if the system does not report it. */
  stop(): number | null;
}

const SAMPLE_INTERVAL_MS = 20;

export function watchMemory(pid: number | null): MemoryWatch {
  const sample = () => (pid === null ? null : residentBytes(pid));
  const before = sample();
  let most = before;
  const timer = setInterval(() => {
    most = Math.max(most ?? 0, sample() ?? 0);
  }, SAMPLE_INTERVAL_MS);
  return {
    stop() {
      clearInterval(timer);
      return before === null || most === null ? null : Math.max(most, sample() ?? 0) - before;
    },
  };
}

/** Empty if the thread or process has just ended, or the system has no /proc. */
export function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}
