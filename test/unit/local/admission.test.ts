// What admission control assumes of Linux, on real sockets, and how it reports refusals.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer as createHttpServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Diversion, whyNoDiversion } from '../../../local/supervision/admission/diversion.ts';
import { RefusalReports } from '../../../local/supervision/admission/refusal-reports.ts';
import { Refusals } from '../../../local/supervision/admission/refusals.ts';
import { callEdge } from '../../../local/workerd/call-edge.ts';
import type { SocketHandle } from '../../../local/workerd/guard.ts';
import { openExclusiveSockets, SharedSocket } from '../../../local/workerd/shared-port.ts';
import { forEachConnection, queueLengthOf, setListenerOptions } from '../../../local/workerd/socket-calls.ts';
import { openConnection } from '../../support/local/service.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HOST = '127.0.0.1';

async function listen(onConnection: (socket: Socket) => void, wanted = 0, host = HOST) {
  const server = createServer(onConnection).listen({
    host,
    port: wanted,
    reusePort: process.platform === 'linux',
  });
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return new SharedSocket(port, (server as unknown as { _handle: SocketHandle })._handle);
}

async function open(port: number, count: number, host = HOST): Promise<Socket[]> {
  const sockets = Array.from({ length: count }, () => connect(port, host).on('error', () => {}));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  return sockets;
}

describe('on Linux', onlyIf(whyNoDiversion() === null, 'needs Linux'), () => {
  const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === '::1'),
  );
  const hosts = hasIpv6 ? [HOST, '::1'] : [HOST];

  it.each(hosts)(
    'sends new connections to the sockets with room on %s, also after one is replaced',
    async (host) => {
      let takers: string[] = [];
      // The diversion's own connections send nothing.
      const taker = (name: string) => (socket: Socket) =>
        socket.on('error', () => {}).once('data', () => takers.push(name));
      const a = await listen(taker('a'), 0, host);
      const [b, c] = [await listen(taker('b'), a.port, host), await listen(taker('c'), a.port, host)];
      const diversion = new Diversion(taker('own'));
      onTestFinished(() => diversion.end());
      const takersWith = async (sockets: SharedSocket[], withRoom: SharedSocket[]) => {
        diversion.update(sockets, withRoom);
        takers = [];
        for (const socket of await open(a.port, 60, host)) socket.write('.');
        await waitUntil(() => takers.length === 60);
        return [...new Set(takers)].sort().join();
      };
      expect(await takersWith([a, b, c], [a, b, c])).toBe('a,b,c');
      expect(await takersWith([a, b, c], [a, c])).toBe('a,c');
      expect(await takersWith([a, b, c], [])).toBe('own');
      // The kernel gives its number to the last socket, which is the diversion's own.
      await a.close();
      const d = await listen(taker('d'), a.port, host);
      expect(await takersWith([b, c, d], [])).toBe('own');
      expect(await takersWith([b, c, d], [d])).toBe('d');
      expect(await takersWith([b, c, d], [b, c, d])).toBe('b,c,d');
      diversion.end();
      expect(await takersWith([b, c, d], [b, c, d])).toBe('b,c,d');
    },
  );

  it('resets none of the connections that are queued when a diversion ends', async () => {
    const socket = await listen((connection) => connection.on('error', () => {}));
    const diversion = new Diversion((connection) =>
      connection.on('error', () => {}).once('data', () => connection.end('own')),
    );
    diversion.update([socket], []);
    const clients = await open(socket.port, 100);
    const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 60_000);
    diversion.update([socket], [socket]);
    later.mockRestore();
    const replies = await Promise.all(clients.map((client) => [client.write('.'), once(client, 'data')][1]));
    expect(new Set(replies.map(String))).toEqual(new Set(['own']));
    diversion.end();
  });

  it('queues more connections for refusal than the 511 that Node does by default', async () => {
    const socket = await listen((connection) => connection.on('error', () => {}));
    const diversion = new Diversion((connection) => connection.on('error', () => {}));
    onTestFinished(() => diversion.end());
    diversion.update([socket], []);
    const opened = open(socket.port, 600);
    // The clients connect before the event loop accepts any of them.
    await new Promise((resolve) => process.nextTick(resolve));
    const port = socket.port.toString(16).toUpperCase().padStart(4, '0');
    const listeners = new RegExp(`:${port} 0+:0+ 0A \\w+:(\\w+)`, 'g');
    const queued = [...readFileSync('/proc/net/tcp', 'latin1').matchAll(listeners)];
    const somaxconn = Number(readFileSync('/proc/sys/net/core/somaxconn', 'latin1'));
    expect(Math.max(...queued.map(([, hex]) => Number(`0x${hex}`)))).toBeGreaterThanOrEqual(
      Math.min(600, somaxconn),
    );
    await opened;
  });

  it.each(hosts)('counts accepted and queued connections on %s apart', async (host) => {
    let accepted = 0;
    const accepting = await listen(() => accepted++, 0, host);
    const [idle] = (await openExclusiveSockets(host, 0)) as [SharedSocket];
    onTestFinished(() => idle.close());
    await Promise.all([open(accepting.port, 400, host), open(idle.port, 7, host)]);
    await waitUntil(() => accepted === 400);
    const countsOf = async ({ port, fd }: SharedSocket) => {
      let count = 0;
      return [await forEachConnection(port, ['open'], () => count++), count, queueLengthOf(fd)];
    };
    expect([await countsOf(accepting), await countsOf(idle)]).toEqual([
      [true, 400, 0],
      [true, 0, 7],
    ]);
  });

  it('keeps silent connections in the kernel, and watches those that have spoken with keepalive probes', async () => {
    const accepted: Socket[] = [];
    const { fd, port } = await listen((socket) => accepted.push(socket.on('error', () => {})));
    setListenerOptions(fd);
    const last = (await open(port, 20)).at(-1);
    last?.write('.');
    await waitUntil(() => accepted.length > 0);
    expect([accepted.map(({ remotePort }) => remotePort), queueLengthOf(fd)]).toEqual([[last?.localPort], 0]);
    const hex = (number = 0) => number.toString(16).toUpperCase().padStart(4, '0');
    // The columns after the ports are the state, the queues, and the kind of the running timer.
    const row = new RegExp(`:${hex(port)} \\w+:${hex(last?.localPort)} 01 \\S+ (\\w+):`);
    await expect
      .poll(() => row.exec(readFileSync('/proc/net/tcp', 'latin1'))?.[1], { timeout: 120_000 })
      .toBe('02');
  });
});

it('refuses the oldest silent client at once when too many wait', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const onRefusal = vi.fn();
  const admin = { prefix: '/_roundel', adminHost: undefined, tokens: [], socketPath: () => null };
  const refusals = new Refusals({ ...admin, isReady: () => true, connectionsMax: 2, onRefusal });
  const { port } = await listen((socket) => refusals.take(socket, 'http'));
  const oldest = await openConnection(port, '');
  await open(port, 2);
  await once(oldest.socket, 'close');
  expect(oldest.received()).toMatch(/^HTTP\/1.1 503 /);
  expect(onRefusal).toHaveBeenCalledTimes(1);
});

/** The refusals of a full server, whose workerd holds every call to a path with "held" in it. */
async function startRefusing(isReady = () => true) {
  const held: ServerResponse[] = [];
  const workerd = createHttpServer(({ url }, response) =>
    url?.includes('held') ? held.push(response) : response.writeHead(204).end(),
  );
  const folder = mkdtempSync(join(tmpdir(), 'roundel-'));
  await once(workerd.listen(join(folder, 'own')), 'listening');
  onTestFinished(() => {
    workerd.close().closeAllConnections();
    rmSync(folder, { recursive: true, force: true });
  });
  const onRefusal = vi.fn();
  const admin = {
    prefix: '/admin',
    adminHost: undefined,
    tokens: ['purge', 'read'],
    socketPath: () => join(folder, 'own'),
  };
  const refusals = new Refusals({ ...admin, isReady, connectionsMax: 200, onRefusal });
  let taken = 0;
  const { port } = await listen((socket) =>
    refusals.take(
      socket.once('data', () => taken++),
      'http',
    ),
  );
  const statusOf = async (path: string, token = 'none') => {
    const headers = { Authorization: `Bearer ${token}` };
    return (await callEdge({ host: HOST, port, path: `/admin${path}`, headers, timeoutMs: 120_000 })).status;
  };
  return { held, onRefusal, statusOf, taken: () => taken };
}

it('answers the readiness probe without workerd, and does not count it as a visitor', async () => {
  let isReady = true;
  const { statusOf, onRefusal } = await startRefusing(() => isReady);
  expect(await statusOf('/ready?from=balancer')).toBe(200);
  isReady = false;
  expect([await statusOf('/ready'), await statusOf('/v1/status')]).toEqual([503, 204]);
  expect(onRefusal).not.toHaveBeenCalled();
});

it('lets a burst of purges wait, beside watches and calls without a token, and keeps room for metrics', async () => {
  const { held, statusOf, taken } = await startRefusing();
  expect(await statusOf('/v1/kv/held?prefix=a&watch=1', 'read')).toBe(503);
  const others = Array.from({ length: 16 }, () => statusOf('/v1/held'));
  await waitUntil(() => held.length === 16);
  expect([await statusOf('/v1/status'), await statusOf('/v1/kv/a/b', 'read')]).toEqual([503, 503]);
  const before = taken();
  const purges = Array.from({ length: 40 }, () => statusOf('/v1/purge?held', 'purge'));
  await waitUntil(() => held.length >= 32 && taken() === before + 40);
  expect([await statusOf('/metrics', 'read'), held.length]).toEqual([204, 32]);
  await waitUntil(() => held.map((response) => response.end()).length === 56);
  expect(new Set(await Promise.all([...others, ...purges]))).toEqual(new Set([200]));
});

it('reports the first refusal at once, and every further one in a count', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const posted: unknown[] = [];
  const reports = new RefusalReports({ post: (type, _, detail) => posted.push([type, detail]) });
  reports.cause = { name: 'process-0', shortage: 'memory' };
  const events = (count: number) => [
    ['process-overloaded', { kind: 'memory' }],
    ['connections-refused', { count }],
  ];
  for (let i = 0; i < 4; i++) reports.count();
  expect(posted.splice(0)).toEqual(events(1));
  vi.advanceTimersByTime(60_000);
  expect(posted.splice(0)).toEqual(events(3));
  reports.count();
  expect(posted).toEqual(events(1));
});
