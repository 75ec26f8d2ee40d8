// A watchdog process beside each workerd. It kills workerd if the supervisor dies, and during a drain it refuses new
// connections, which workerd would leave waiting. Its arguments are workerd's PID and the descriptors of its listening
// sockets. The supervisor announces a drain by writing the port of workerd's canary socket to standard input, whose end
// means that the supervisor is gone.
import { spawnSync } from 'node:child_process';
import { connect, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { commandOf } from './process-table.ts';

const CANARY_POLL_MS = 20;

const pid = Number(process.argv[2]);
const listeners = process.argv.slice(3).map(Number);

// systemd signals every process of a service.
for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR2']) process.on(signal, () => {});

// A draining workerd stops accepting, but each of its connections keeps the listener open (`HttpListener` in its
// server.c++). New clients would wait in the accept queue for the whole drain instead of failing over.
process.stdin.once('data', async (canaryPort) => {
  const resetting = listeners.map((fd) => ({
    fd,
    server: createServer((socket) => socket.on('error', () => {}).resetAndDestroy()).listen({ fd }),
  }));
  if (process.platform !== 'linux') return;
  // workerd exits if `accept` fails, so it must have stopped calling it.
  while (!(await isRefused(Number(String(canaryPort))))) await pause(CANARY_POLL_MS);
  for (const { fd, server } of resetting) if (stopListening(fd)) server.close();
});

/** On Linux, `shutdown(fd, SHUT_RD)` ends listening for all who hold the socket. Node cannot call it. */
function stopListening(fd: number): boolean {
  const script = 'open(S, "<&=3") && shutdown(S, 0) or exit 1';
  return spawnSync('perl', ['-e', script], { stdio: ['ignore', 'ignore', 'ignore', fd] }).status === 0;
}

function isRefused(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(false));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  }).finally(() => socket.destroy());
}

process.stdin.on('close', () => {
  // The PID may have been reused by now.
  if (commandOf(pid)?.includes('workerd')) process.kill(pid, 'SIGKILL');
  process.exit();
});
