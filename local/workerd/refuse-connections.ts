// Refuses new connections on the ports of a draining workerd. It stops accepting, but each of its connections keeps the
// listener open (`HttpListener` in its server.c++), so new clients would wait in the accept queue for the whole drain
// instead of failing over.
import { spawnSync } from 'node:child_process';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { SharedSocket } from './shared-port.ts';

const CANARY_POLL_MS = 20;

/** `canaryPort`: of the socket that workerd closes when it stops accepting. Never rejects. */
export async function refuseConnections(sockets: readonly SharedSocket[], canaryPort: number): Promise<void> {
  for (const socket of sockets) socket.resetConnections();
  if (process.platform !== 'linux') return;
  const anyIsOpen = () => sockets.some(({ isOpen }) => isOpen);
  // workerd exits if `accept` fails, so it must have stopped calling it.
  await untilRefused(canaryPort, anyIsOpen);
  for (const socket of sockets) if (socket.isOpen && stopListening(socket.fd)) void socket.close();
}

export async function untilRefused(canaryPort: number, isNeeded = () => true): Promise<void> {
  while (isNeeded() && !(await isRefused(canaryPort))) await pause(CANARY_POLL_MS);
}

/**
 * On Linux, `shutdown(fd, SHUT_RD)` ends listening for all who hold the socket. Node cannot call it. This blocks,
 * since Node would fail to accept on the socket over and over until it is closed.
 */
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
