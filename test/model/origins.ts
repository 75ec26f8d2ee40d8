// The origins of all generated sites, one for each pool. They record every request, and mark each response with the
// number of its record, which holds the resource, user and version.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { PoolDocument } from '../../core/config/schema/schema.ts';
import { FAILURES, isIn, PAGE_STATES, type PageState } from './page-states.ts';
import { readPath } from './path-readers.ts';
import { ABSENT_BINDING, POOLS } from './pools.ts';
import { replyTo, stateOf } from './replies.ts';
import { authReply, isAuthPool } from './sign-in.ts';
import { isSliced, PAGE_BYTES, withRanges } from './slices.ts';
import type { HeaderMap, History, Reply } from './types.ts';

const PROBE_PATH = '/probe';
/** One probe for each configuration, which no slow machine can fail. */
const PROBES = { path: PROBE_PATH, intervalMs: 3_600_000, timeoutMs: 60_000, rise: 1, fall: 1 };

/** RFC 6455 §1.3. */
const WEBSOCKET_GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const sha1 = (text: string) => createHash('sha1').update(text).digest('base64');

/** Keeps repeated lines, some of which Node's `headers` drops. */
export const headersOf = ({ headersDistinct }: IncomingMessage): HeaderMap =>
  Object.fromEntries(Object.entries(headersDistinct).map(([name, lines = []]) => [name, lines.join(', ')]));

/**
 * `histories`: of the sites being played, by seed. `services`: the address that each binding leads to. `members`: the ports
 * of each pool that discovery finds.
 */
export async function startOrigins(histories: ReadonlyMap<number, History>, now: () => Date) {
  const servers: Server[] = [];
  const services: Record<string, string> = {};
  const members: Record<string, number[]> = {};
  const listen = async (name: string, isHealthy = true, member = 0): Promise<number> => {
    const probed = { status: isHealthy ? 200 : 503, headers: {} };
    const server = serve(
      (request) => (request.url === PROBE_PATH ? probed : respond(histories, name, member, request)),
      now,
    );
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  };
  const pools = Object.entries(POOLS).map(async ([pool, { backend, probed, discovery, ...given }]) => {
    const isHealthy = probed === 'healthy';
    const binding = backend?.binding === ABSENT_BINDING ? undefined : backend?.binding;
    // A probe through a binding has no port.
    let port = await listen(pool, binding ? isHealthy : !isHealthy);
    if (binding) {
      services[binding] = `127.0.0.1:${port}`;
      port = await listen(`the URL of ${pool}`);
    }
    if (discovery && discovery !== 'none') members[pool] = [port, await listen(pool, !isHealthy, 1)];
    const health = probed && {
      ...PROBES,
      ...(!binding && { port: await listen(`the health port of ${pool}`, isHealthy) }),
      initial: isHealthy ? ('unhealthy' as const) : ('healthy' as const),
    };
    const backends = discovery ? [] : [{ id: pool, url: `http://127.0.0.1:${port}`, ...backend }];
    // All sites share the pools, so one site's failures must not eject the backend of the others.
    return [
      pool,
      { ...given, outlier: { maxEjectedRatio: 0 }, backends, ...(health && { health }) },
    ] as const;
  });
  return {
    pools: Object.fromEntries<PoolDocument>(await Promise.all(pools)),
    services,
    members,
    stop() {
      for (const server of servers) server.close().closeAllConnections();
    },
  };
}

interface PlannedResponse extends Reply, Omit<PageState, 'headers'> {
  /** The default is the mark. */
  readonly content?: string;
  readonly after?: Promise<unknown> | undefined;
}

function serve(responseFor: (request: IncomingMessage) => PlannedResponse, now: () => Date): Server {
  return createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const { status, headers, padding = 0, isChunked, after, content } = responseFor(request);
    const body = (content ?? headers['x-mark'] ?? '') + ' '.repeat(padding);
    const length = body && !isChunked ? { 'content-length': body.length } : {};
    request.resume().on('end', async () => {
      await after;
      if (status === 0) request.socket.destroy();
      else response.writeHead(status, { ...headers, ...length, date: now().toUTCString() }).end(body);
    });
  }).on('upgrade', (request, socket) => {
    const head = [
      'HTTP/1.1 101 Switching Protocols',
      'Connection: Upgrade',
      'Upgrade: websocket',
      `Sec-WebSocket-Accept: ${sha1(request.headers['sec-websocket-key'] + WEBSOCKET_GUID)}`,
      `X-Mark: ${responseFor(request).headers['x-mark']}`,
    ];
    // Clients leave right after the handshake.
    for (const event of ['data', 'end', 'error']) socket.on(event, () => socket.destroy());
    socket.write(`${head.join('\r\n')}\r\n\r\n`);
  });
}

function respond(
  histories: ReadonlyMap<number, History>,
  pool: string,
  member: number,
  request: IncomingMessage,
): PlannedResponse {
  const headers = headersOf(request);
  const requestId = headers['x-trace'] ?? '';
  const history = histories.get(Number.parseInt(requestId, 10));
  if (isAuthPool(pool)) {
    const { url: path = '' } = request;
    history?.questions.push({ requestId, pool, member, path, headers });
    return authReply(pool, path, headers);
  }
  if (!history) return { status: 410, headers: {} };
  const { site, version, period, deliveries } = history;
  const { method = '', url: target = '' } = request;
  const resource = readPath(site.server, target.split('?')[0] ?? '');
  const body = { bytes: 0, isComplete: false };
  request.on('data', ({ length }: Buffer) => {
    body.bytes += length;
  });
  request.on('end', () => {
    body.isComplete = true;
  });
  const state = stateOf(site, { period, pool, headers, resource });
  const received = {
    requestId,
    period,
    pool,
    member,
    method,
    target,
    headers,
    body,
    resource,
    version,
    state,
  };
  const mark = `mark ${site.seed} ${deliveries.length}`;
  const { user, reply: whole } = replyTo(site, received, mark);
  const isPage =
    method === 'GET' && whole.status === 200 && whole.headers.etag && !state?.startsWith('large');
  const hasRanges = isSliced(site) && isPage;
  const reply = hasRanges ? withRanges(whole, headers) : whole;
  if (requestId) deliveries.push({ ...received, user, reply });
  const after = isIn(FAILURES, state) ? history.burstArrived : undefined;
  return {
    ...(state && reply.status !== 304 ? PAGE_STATES[state] : {}),
    ...reply,
    after,
    ...(resource?.isStable && isPage && !hasRanges && { content: `page ${whole.headers.etag}` }),
    ...(hasRanges && { padding: PAGE_BYTES - mark.length }),
  };
}
