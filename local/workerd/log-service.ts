// The service to which the workerd processes send the lines of the access log (worker/telemetry/batched-lines.ts). It
// listens on a loopback port, because a full disk may have no space for a Unix socket.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createServer } from '../support/http.ts';

export interface LogService {
  /** HOST:PORT */
  readonly address: string;
  /** The value of `Authorization`, since other users of this machine can reach the port. */
  readonly key: string;
  close(): void;
}

export async function startLogService(onLine: (line: string) => void): Promise<LogService> {
  const key = randomUUID();
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, async (request, response) => {
    if (request.headers.authorization !== key) return void response.writeHead(401).end();
    const dropped = Number(request.headers['roundel-dropped']);
    if (dropped > 0) onLine(`roundel: the access log has fallen behind; ${dropped} lines were dropped`);
    for (const line of (await text(request).catch(() => '')).split('\n')) if (line !== '') onLine(line);
    response.writeHead(204).end();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, key, close: () => server.close() };
}
