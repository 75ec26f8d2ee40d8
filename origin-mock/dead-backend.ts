// Stands in for a dead backend: takes over the port of a killed server, resets every connection, and records when it
// came and what it sent. A dead backend cannot record this itself.
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';

export interface Visitor {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The head of the request; '' if none was sent. */
  readonly head: string;
}

export interface DeadBackend {
  readonly visitors: readonly Visitor[];
  stop(): Promise<void>;
}

export async function startDeadBackend(port: number): Promise<DeadBackend> {
  const visitors: Visitor[] = [];
  const open = new Set<Socket>();
  const server: Server = createServer((socket) => {
    const at = Date.now();
    open.add(socket);
    socket.on('close', () => open.delete(socket));
    socket.on('error', () => {});
    socket.once('data', (bytes) => {
      visitors.push({ at, head: bytes.toString('latin1') });
      socket.resetAndDestroy();
    });
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    visitors,
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of open) socket.destroy();
      }),
  };
}
