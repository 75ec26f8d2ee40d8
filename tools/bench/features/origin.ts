// The origin of the features lab: a process of its own, which sends its port over IPC. A path ends in the size of the
// response. `/cached/TAG/…` may be stored, `/events/N` is a stream of N events, and a WebSocket gets its messages back.
// As an auth service, `/verify/…` refuses a request with `X-Intruder`.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { WebSocketServer } from 'ws';
import { pause } from '../support/until.ts';
import { chunks, ETAG, EVENT } from './requests.ts';

/** The pause keeps a proxy from reading several events at once. */
async function* events(count: number) {
  for (let n = 0; n < count; n++) {
    yield EVENT;
    await pause(1);
  }
}

let serial = 0;
const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  const [, kind, ...rest] = (request.url ?? '').split('/');
  const size = Number(rest.at(-1)) || 0;
  let received = 0;
  for await (const data of request as AsyncIterable<Buffer>) received += data.length;
  if (kind === 'verify' && request.headers['x-intruder']) return void response.writeHead(403).end();
  const isUnchanged = request.headers['if-none-match'] === ETAG;
  response.writeHead(isUnchanged ? 304 : 200, {
    ETag: ETAG,
    'X-Serial': ++serial,
    'X-Received': received,
    'Cache-Control': kind === 'cached' ? 'public, max-age=86400' : 'no-store',
    ...(kind === 'cached' && { 'Roundel-Cache-Tag': rest[0] }),
    ...(kind === 'events'
      ? { 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' }
      : rest[0] !== 'chunked' && { 'Content-Length': size }),
  });
  // A client that leaves early reports that itself.
  await pipeline(kind === 'events' ? events(size) : chunks(isUnchanged ? 0 : size), response).catch(() => {});
});
const sockets = new WebSocketServer({ noServer: true });
server.on('upgrade', (request, connection, head) =>
  sockets.handleUpgrade(request, connection, head, (socket) =>
    socket.on('message', (data: Buffer) => socket.send(data)),
  ),
);
server.listen(0, '127.0.0.1', () => process.send?.({ port: (server.address() as AddressInfo).port }));
process.on('disconnect', () => process.exit());
