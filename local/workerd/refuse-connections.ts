// Refuses new connections on the ports of a draining workerd. It stops accepting, but each of its connections keeps the
// listener open (`HttpListener` in its server.c++), so new clients would wait in the accept queue for the whole drain
// instead of failing over.
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { SharedSocket } from './shared-port.ts';
import { stopListening } from './socket-calls.ts';

const CANARY_POLL_MS = 20;

/** `canaryPort`: of the socket that workerd closes when it stops accepting. Never rejects. */
export async function refuseConnections(sockets: readonly SharedSocket[], canaryPort: number): Promise<void> {
  for (const socket of sockets) socket.resetConnections();
  if (process.platform !== 'linux') return;
  const anyIsOpen = () => sockets.some(({ isOpen }) => isOpen);
  // workerd exits if `accept` fails, so it must have stopped calling it.
  await untilRefused(canaryPort, anyIsOpen);
  // Without a pause in between, since Node would fail to accept on the socket over and over until it is closed.
  for (const socket of sockets) if (socket.isOpen && stopListening(socket.fd)) void socket.close();
}

export async function untilRefused(canaryPort: number, isNeeded = () => true): Promise<void> {
  while (isNeeded() && !(await isRefused(canaryPort))) await pause(CANARY_POLL_MS);
}

function isRefused(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(false));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  }).finally(() => socket.destroy());
}
