// The origins of all generated sites, one for each pool. They record every request, and mark each response with the
// number of its record, which holds the resource, user and version.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { readPath } from './path-readers.ts';
import type { HeaderMap, History } from './types.ts';
import { basicAuthOf, USERS } from './users.ts';

/** `passHost` makes the edge use a socket instead of fetch. */
const POOLS = {
  fetch: {},
  socket: { passHost: true },
  canary: {},
  disabled: { fallbackPool: 'fallback' },
  fallback: {},
  mirror: {},
  'socket-mirror': { passHost: true },
};

/** RFC 6455 §1.3. */
const WEBSOCKET_GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const sha1 = (text: string) => createHash('sha1').update(text).digest('base64');

/** Keeps repeated lines, some of which Node's `headers` drops. */
export const headersOf = ({ headersDistinct }: IncomingMessage): HeaderMap =>
  Object.fromEntries(Object.entries(headersDistinct).map(([name, lines = []]) => [name, lines.join(', ')]));

/** `histories`: of the sites being played, by seed. */
export async function startOrigins(histories: ReadonlyMap<number, History>) {
  const servers: Server[] = [];
  const pools = Object.entries(POOLS).map(async ([pool, settings]) => {
    const server = serve((request) => respond(histories, pool, request));
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const backends = [{ id: pool, url, ...(pool === 'disabled' ? { state: 'disabled' as const } : {}) }];
    return [pool, { ...settings, backends }] as const;
  });
  return {
    pools: Object.fromEntries(await Promise.all(pools)),
    stop() {
      for (const server of servers) server.close().closeAllConnections();
    },
  };
}

interface Reply {
  readonly status: number;
  readonly headers: HeaderMap;
}

function serve(replyTo: (request: IncomingMessage) => Reply): Server {
  return createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const { status, headers } = replyTo(request);
    const body = headers['x-mark'] ?? '';
    response.writeHead(status, body ? { ...headers, 'content-length': body.length } : headers).end(body);
  }).on('upgrade', (request, socket) => {
    const head = [
      'HTTP/1.1 101 Switching Protocols',
      'Connection: Upgrade',
      'Upgrade: websocket',
      `Sec-WebSocket-Accept: ${sha1(request.headers['sec-websocket-key'] + WEBSOCKET_GUID)}`,
      `X-Mark: ${replyTo(request).headers['x-mark']}`,
    ];
    // Clients leave right after the handshake.
    for (const event of ['data', 'end', 'error']) socket.on(event, () => socket.destroy());
    socket.write(`${head.join('\r\n')}\r\n\r\n`);
  });
}

function respond(histories: ReadonlyMap<number, History>, pool: string, request: IncomingMessage): Reply {
  const received = headersOf(request);
  const requestId = received['x-trace'] ?? '';
  const history = histories.get(Number.parseInt(requestId, 10));
  // A mirror or a background refresh may outlive its site.
  if (!history) return { status: 410, headers: {} };
  const { site, version, deliveries } = history;
  const target = request.url ?? '';
  const [path = '', query = ''] = target.split('?');
  const resource = readPath(site.server, path);
  const credentials = resource?.personalBy?.map((name) => received[name]).join() ?? '';
  const user = USERS.find(
    ({ name }) => credentials.includes(name) || credentials.includes(basicAuthOf(name)),
  )?.name;
  const mark = `mark ${site.seed} ${deliveries.length}`;
  deliveries.push({ requestId, pool, target, headers: received, resource, user, version });
  if (!resource) return { status: 404, headers: { 'x-mark': mark } };

  const { status = 200 } = resource;
  const inputs = [pool, target, version, received.cookie, received.authorization, received['x-lang']];
  const etag = `"${sha1(inputs.join())}"`;
  const headers: HeaderMap = {
    ...resource.headers,
    etag,
    'roundel-cache-tag': `${site.host}/${resource.name}`,
  };
  if (status === 200 && received['if-none-match']?.includes(etag)) return { status: 304, headers };
  if (status === 301) headers.location = `/pub/page?${query}`;
  if (resource.setsCookie) headers['set-cookie'] = `visit=${requestId}`;
  return { status, headers: { ...headers, 'x-mark': mark } };
}
