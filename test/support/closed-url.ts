// The URL of a backend that refuses every connection as long as this process lives.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** The port belongs to the client end of an open connection, so no other process can listen on it. */
export async function closedUrl(): Promise<string> {
  const server = createServer((socket) => socket.unref().on('error', () => {})).unref();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1').unref();
  holder.on('error', () => {});
  await once(holder, 'connect');
  return `http://127.0.0.1:${holder.localPort}`;
}
