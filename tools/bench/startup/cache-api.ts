// The cache of a data center, in memory, behind the HTTP protocol of workerd's `cacheApiOutbound`.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

interface Entry {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly expiresAt: number;
}

const HEAD_END = '\r\n\r\n';

export async function startCacheApi(): Promise<{ readonly port: number; stop(): void }> {
  const entries = new Map<string | undefined, Entry>();
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const entry = entries.get(request.url);
      if (request.method === 'PUT') {
        entries.set(request.url, entryOf(Buffer.concat(chunks)));
        response.writeHead(204).end();
      } else if (entry && entry.expiresAt > Date.now()) {
        response.writeHead(200, { ...entry.headers, 'cf-cache-status': 'HIT' }).end(entry.body);
      } else {
        response.writeHead(504, { 'cf-cache-status': 'MISS', 'content-length': 0 }).end();
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, stop: () => server.close().closeAllConnections() };
}

/** The body of a PUT is a whole HTTP response. */
function entryOf(message: Buffer): Entry {
  const end = message.indexOf(HEAD_END);
  const head = message.toString('latin1', 0, end);
  const [, ...lines] = head.split('\r\n');
  return {
    headers: Object.fromEntries(lines.map((line) => line.split(/: (.*)/, 2))),
    body: message.subarray(end + HEAD_END.length),
    expiresAt: Date.now() + 1_000 * Number(/max-age=(\d+)/.exec(head)?.[1] ?? 0),
  };
}
