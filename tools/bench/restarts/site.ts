// The site of the soak and restart labs: an origin whose every body follows from its request, and clients that check it.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestOptions, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import { dueTimes } from '../load/arrivals.ts';
import { pause } from '../support/until.ts';

const TIMEOUT_MS = 60_000;
/** Longer than a restart takes. */
const DOWNLOAD_MS = 8_000;

/** From 1 to 32 KB. */
export function pageOf(path: string): string {
  const digest = createHash('sha256').update(path).digest();
  return digest.toString('hex').repeat(16 + 2 * (digest[0] ?? 0));
}

/** Pages below /cached have a TTL and a tag. Below /events, a page comes as an event stream, and below /download slowly. WebSockets echo. */
export async function startSite() {
  const server = createServer(async (request, response) => {
    const { url = '' } = request;
    const uploaded = await text(request).catch(() => '');
    response.writeHead(200, {
      'Cache-Control': url.startsWith('/cached') ? 'max-age=60, stale-while-revalidate=30' : 'no-store',
      'Cache-Tag': `tag-${url.at(-1)}`,
      'Content-Type': url.startsWith('/events') ? 'text/event-stream' : 'text/plain',
    });
    const body = pageOf(url) + uploaded;
    if (!url.startsWith('/download')) return void response.end(body);
    response.write(body.slice(0, 500));
    setTimeout(() => response.end(body.slice(500)), DOWNLOAD_MS);
  });
  server.keepAliveTimeout = TIMEOUT_MS;
  const sockets = new WebSocketServer({ noServer: true });
  server.on('upgrade', (request, socket, head) =>
    sockets.handleUpgrade(request, socket, head, (ws) =>
      ws.on('error', () => {}).on('message', (data: Buffer) => ws.send(data)),
    ),
  );
  // The load generator shares this process. When it falls behind, Node's backlog of 511 overflows, and the edge
  // rightly responds with 502 where it cannot connect.
  await once(server.listen({ port: 0, host: '127.0.0.1', backlog: 65_535 }).unref(), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, stop: () => server.close().closeAllConnections() };
}

export class WrongBody extends Error {}

/**
 * Rejects unless the response is the page of `servedPath`. Like a browser, it repeats a request if the server closes an
 * idle connection at that moment (RFC 9112 §9.3.1), and then resolves with true.
 */
export async function fetchPage(
  url: string,
  options: RequestOptions = {},
  body = '',
  servedPath = new URL(url).pathname,
): Promise<boolean> {
  const sent = request(url, { agent: false, ...options, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const [response] = await once(sent.on('error', () => {}).end(body), 'response').catch((error: unknown) => {
    if (!sent.reusedSocket || body !== '') throw error;
    return [null];
  });
  if (response === null) return fetchPage(url, { ...options, agent: false }).then(() => true);
  const received = await text(response as IncomingMessage);
  if (response.statusCode !== 200)
    throw new Error(`${url}: ${response.statusCode} ${received.slice(0, 200)}`);
  if (received !== pageOf(servedPath) + body) throw new WrongBody(url);
  return false;
}

/** Resolves with an open WebSocket that has echoed a message. */
export async function openWebSocket(url: string): Promise<WebSocket> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const socket = new WebSocket(`${url.replace('http', 'ws')}/socket`).on('error', () => {});
  await once(socket, 'open', { signal });
  socket.send(pageOf(url));
  if (String(await once(socket, 'message', { signal }).then(([data]) => data)) !== pageOf(url))
    throw new WrongBody('WebSocket');
  return socket;
}

/** Runs `visit` at a steady rate until `isOver`. Resolves when the last one has ended. */
export async function visitAtRate(
  perSecond: number,
  isOver: () => boolean,
  visit: (n: number) => Promise<unknown>,
) {
  const errors: unknown[] = [];
  const open = new Set<Promise<unknown>>();
  const startedAt = performance.now();
  let count = 0;
  for (const atMs of dueTimes({ perSecond, seed: 'even' })) {
    const earlyMs = startedAt + atMs - performance.now();
    if (earlyMs > 0) await pause(earlyMs);
    if (isOver()) break;
    const one: Promise<unknown> = visit(count++)
      .catch((error: unknown) => errors.push(error))
      .then(() => open.delete(one));
    open.add(one);
  }
  await Promise.all(open);
  return { count, errors };
}
