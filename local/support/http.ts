// Node's HTTP client and server for the supervisor. An `import` of node:http reads all its exports, and with them loads
// the whole implementation of `fetch` and WebSocket: 10 MB that `require` saves.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';

export const { Agent, createServer, request } = createRequire(import.meta.url)(
  'node:http',
) as typeof import('node:http');

export interface LoopbackService {
  /** HOST:PORT */
  readonly address: string;
  /** The value of `Authorization`, since other users of this machine can reach the port. */
  readonly key: string;
  close(): void;
}

/** A service for the workerd processes. It uses a port, because a full disk may have no space for a Unix socket. */
export async function serveOnLoopback(handle: RequestListener): Promise<LoopbackService> {
  const key = randomUUID();
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (incoming, response) =>
    incoming.headers.authorization === key ? handle(incoming, response) : response.writeHead(400).end(),
  );
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, key, close: () => server.close().closeAllConnections() };
}
