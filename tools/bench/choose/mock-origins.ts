// The mock origins of a live run: one local HTTP server for all backends, which responds when the model's backend would.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import type { Origins } from './origins.ts';

export const HOST = '127.0.0.1';
export const REFUSAL_STATUS = 529;
export const HEALTH_PATH = '/health';

export interface MockOrigins {
  /** The URL of a backend of `origins`. A request's path below it must end in its number in the trace. */
  urlOf(origins: Origins, backend: number): string;
  /** Responds at once. */
  readonly instantUrl: string;
  /** Refuses connections. */
  readonly deadUrl: string;
  stop(): void;
}

export async function startMockOrigins(): Promise<MockOrigins> {
  const known: Origins[] = [];
  const server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
    const respond = (status: number) => response.writeHead(status, { 'content-length': 0 }).end();
    const [, pool, backend, request] = /^\/(\d+)\/(\d+)\/.*\/(\d+)$/.exec(url)?.map(Number) ?? [];
    const nowMs = performance.now();
    const end = known[pool ?? -1]?.take(backend ?? -1, request ?? -1, nowMs);
    if (typeof end === 'number') setTimeout(respond, Math.max(0, Math.round(end - nowMs)), 200).unref();
    else respond(end === 'refused' ? REFUSAL_STATUS : 200);
  });
  await once(server.listen({ host: HOST, port: 0, backlog: 4_096 }), 'listening');
  const { port } = server.address() as AddressInfo;
  // The local port of an open connection refuses connections, and unlike a closed port no other program is given it.
  const holder = connect({ host: HOST, port, localAddress: HOST });
  await once(holder, 'connect');
  // Without a request, the server would close the connection after a minute.
  holder.on('error', () => {}).write(`GET ${HEALTH_PATH} HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
  return {
    urlOf(origins, backend) {
      if (!known.includes(origins)) known.push(origins);
      return `http://${HOST}:${port}/${known.indexOf(origins)}/${backend}`;
    },
    instantUrl: `http://${HOST}:${port}`,
    deadUrl: `http://${HOST}:${holder.localPort}`,
    stop() {
      holder.destroy();
      server.close();
      server.closeAllConnections();
    },
  };
}
