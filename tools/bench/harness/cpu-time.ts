// Measures how long a process has used a processor: the cost of a request there, whatever else the machine does. It
// reads Linux's /proc. Other systems have nothing as exact, so there it returns null.
import { readdirSync, readFileSync } from 'node:fs';

/**
 * The processor time in microseconds of all threads and of the ended processes that it started; null if the system
 * does not tell.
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

function childrenOf(pid: number, thread: string): number[] {
  const text = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').trim();
  return text === '' ? [] : text.split(' ').map(Number);
}

/** The id of the process that `pid` started with a command that contains `word`; null if the system does not tell. */
export function childRunning(pid: number, word: string): number | null {
  return childrenRunning(pid, word)[0] ?? null;
}

/** All such processes, oldest first. */
export function childrenRunning(pid: number, word: string): number[] {
  try {
    const isIt = (child: number) => readFileSync(`/proc/${child}/cmdline`, 'utf8').includes(word);
    return childrenOf(pid, String(pid)).filter(isIt);
  } catch {
    return [];
  }
}
