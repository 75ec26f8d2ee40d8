// The guard: one watchdog process for all workerds of a starter (guard.ts), which kills them if the starter dies. Its
// standard input has a line "+PID" for each one that starts and "-PID" for each that has exited, and ends with the
// starter. It also sends back every socket that it is sent, and says when it has closed its own copy.
import module from 'node:module';
import type { Socket } from 'node:net';
import { commandOf } from './process-table.ts';

// systemd signals every process of a service.
for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR2']) process.on(signal, () => {});

const guarded = new Set<number>();
let unfinishedLine = '';

process.stdin.setEncoding('utf8').on('data', (data: string) => {
  const lines = (unfinishedLine + data).split('\n');
  unfinishedLine = lines.pop() ?? '';
  for (const change of lines.map(Number)) {
    if (change > 0) guarded.add(change);
    else guarded.delete(-change);
  }
});

process.stdin.on('close', () => {
  for (const pid of guarded) {
    try {
      // The PID may have been reused by now. A shell that is just becoming workerd has no command for a moment.
      if (commandOf(pid)?.includes('workerd') ?? true) process.kill(pid, 'SIGKILL');
    } catch {
      // It has just exited, and the others must still be killed.
    }
  }
  process.exit();
});

process.on('message', (message, handle) => {
  process.send?.(message, handle as Socket, {}, () => {
    (handle as { close(): void } | undefined)?.close();
    process.send?.('closed', undefined, {}, () => {});
  });
});

// Node would write its compile cache at exit, and a guard is usually killed.
module.flushCompileCache();
