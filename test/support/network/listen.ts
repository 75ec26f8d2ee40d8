// Starts the HTTP servers of the Cloudflare emulator, on a free port of 127.0.0.1 and with long timeouts.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HEAD_BYTES_MAX } from './deliver.ts';
import { platformErrorOf, sendError } from './platform-error.ts';

export interface Listener {
  readonly server: Server;
  readonly port: number;
}

/** Larger than Node's default of 511, because a client that overflows the backlog retries only after a second. */
const LISTEN_BACKLOG = 4_096;

/** An error that `handle` throws becomes a Cloudflare error response. */
export async function listen(
  handle: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
): Promise<Listener> {
  const server = createServer({
    keepAliveTimeout: 600_000,
    requestTimeout: 0,
    maxHeaderSize: HEAD_BYTES_MAX,
  });
  server.on('connection', (socket) => socket.on('error', () => socket.destroy()));
  server.on('request', (request, response) => {
    response.on('error', () => {});
    // The Date header must come from the upstream server.
    response.sendDate = false;
    handle(request, response).catch((error: unknown) => sendError(response, platformErrorOf(error)));
  });
  await new Promise<void>((resolve) =>
    server.listen({ port: 0, host: '127.0.0.1', backlog: LISTEN_BACKLOG }, resolve),
  );
  return { server, port: (server.address() as AddressInfo).port };
}
