// What admission control assumes of Linux, on real sockets, and how it reports refusals.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Diversion, prepareDiversion } from '../../../local/supervision/admission/diversion.ts';
import { isAdmissionAvailable } from '../../../local/supervision/admission/is-available.ts';
import { RefusalReports } from '../../../local/supervision/admission/refusal-reports.ts';
import { Refusals } from '../../../local/supervision/admission/refusals.ts';
import { queueLengthOf } from '../../../local/workerd/accept-queues.ts';
import { callEdge } from '../../../local/workerd/call-edge.ts';
import { countConnections } from '../../../local/workerd/count-connections.ts';
import type { SocketHandle } from '../../../local/workerd/guard.ts';
import { openExclusiveSockets, SharedSocket } from '../../../local/workerd/shared-port.ts';
import { openConnection } from '../../support/local/service.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HOST = '127.0.0.1';

async function listen(onConnection: (socket: Socket) => void, reusePort = false) {
  const server = createServer(onConnection).listen({ host: HOST, port: 0, reusePort });
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return new SharedSocket(port, (server as unknown as { _handle: SocketHandle })._handle);
}

async function open(port: number, count: number, host = HOST): Promise<void> {
  const sockets = Array.from({ length: count }, () => connect(port, host).on('error', () => {}));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
}

describe('on Linux', onlyIf(await isAdmissionAvailable(), 'needs Linux and perl'), () => {
  it.each([true, false])(
    'diverts all new connections, and then none (SO_REUSEPORT: %s)',
    async (reusePort) => {
      const taken = { own: 0, diverted: 0 };
      const socket = await listen(() => taken.own++, reusePort);
      const afterMore = async () => {
        const total = taken.own + taken.diverted + 50;
        await open(socket.port, 50);
        await waitUntil(() => taken.own + taken.diverted === total);
        return taken;
      };
      prepareDiversion(socket, 1);
      expect(await afterMore()).toEqual({ own: 50, diverted: 0 });
      const diversion = await Diversion.open(socket, 1, () => taken.diverted++);
      expect(await afterMore()).toEqual({ own: 50, diverted: 50 });
      await diversion.close();
      expect(await afterMore()).toEqual({ own: 100, diverted: 50 });
    },
  );

  it('resets none of the connections that are queued when a diversion ends', async () => {
    const socket = await listen(() => {}, true);
    const limit = Number(readFileSync('/proc/sys/net/core/somaxconn', 'utf8'));
    const count = Math.min(700, limit);
    let taken = 0;
    prepareDiversion(socket, 1);
    const diversion = await Diversion.open(socket, 1, (connection) => {
      taken++;
      connection.destroy();
    });
    // This process accepts nothing while it waits for the child.
    const script = `for (1..${count}) { IO::Socket::INET->new("${HOST}:${socket.port}") or exit 1 }`;
    expect(spawnSync('perl', ['-MIO::Socket::INET', '-e', script]).status).toBe(0);
    await diversion.close();
    expect(taken).toBe(count);
  });

  it('counts accepted and queued connections apart', async () => {
    let accepted = 0;
    const accepting = await listen(() => accepted++);
    const [idle] = (await openExclusiveSockets(HOST, 0)) as [SharedSocket];
    onTestFinished(() => idle.close());
    await Promise.all([open(accepting.port, 300), open(idle.port, 7)]);
    await waitUntil(() => accepted === 300);
    expect(await countConnections([accepting.port, idle.port, accepting.port])).toEqual({
      accepted: { [accepting.port]: 300 },
      queued: { [accepting.inode]: 0, [idle.inode]: 7 },
    });
  });

  const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === '::1'),
  );

  it.each(hasIpv6 ? [HOST, '::1'] : [HOST])('reads the accept queue of each socket on %s', async (host) => {
    const lengths = [0, 1, 26, 3, 4, 5];
    const sockets: SharedSocket[] = [];
    for (const length of lengths) {
      const [socket] = (await openExclusiveSockets(host, 0)) as [SharedSocket];
      onTestFinished(() => socket.close());
      await open(socket.port, length, host);
      sockets.push(socket);
    }
    await expect.poll(() => sockets.map(queueLengthOf)).toEqual(lengths);
    await Promise.all(sockets.map((socket) => socket.close()));
    expect(sockets.map(queueLengthOf)).toEqual(lengths.map(() => 0));
  });
});

it('refuses the oldest silent client at once when too many wait', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const onRefusal = vi.fn();
  const admin = { prefix: '/_roundel', adminHost: undefined, adminToken: '', socketPath: () => null };
  const refusals = new Refusals({ ...admin, isReady: () => true, connectionsMax: 2, onRefusal });
  const { port } = await listen((socket) => refusals.take(socket, 'http'));
  const oldest = await openConnection(port, '');
  await open(port, 2);
  await once(oldest.socket, 'close');
  expect(oldest.received()).toMatch(/^HTTP\/1.1 503 /);
  expect(onRefusal).toHaveBeenCalledTimes(1);
});

it('answers the readiness probe without workerd, with 503 once the server is not ready', async () => {
  let isReady = true;
  const workerd = createServer((socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n').resume());
  const folder = mkdtempSync(join(tmpdir(), 'roundel-'));
  await once(workerd.listen(join(folder, 'own')), 'listening');
  onTestFinished(() => {
    workerd.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const admin = {
    prefix: '/admin',
    adminHost: undefined,
    adminToken: '',
    socketPath: () => join(folder, 'own'),
  };
  const refusals = new Refusals({ ...admin, isReady: () => isReady, connectionsMax: 9, onRefusal() {} });
  const { port } = await listen((socket) => refusals.take(socket, 'http'));
  const statusOf = async (path: string) =>
    (await callEdge({ host: HOST, port, path, timeoutMs: 120_000 })).status;
  expect(await statusOf('/admin/ready?from=balancer')).toBe(200);
  isReady = false;
  expect([await statusOf('/admin/ready'), await statusOf('/admin/v1/status')]).toEqual([503, 204]);
});

it('reports the first refusal at once, and every further one in a count', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const posted: unknown[] = [];
  const reports = new RefusalReports({ post: (type, _, detail) => posted.push([type, detail]) });
  reports.cause = { name: 'process-0', shortage: 'backlog' };
  const events = (count: number) => [
    ['process-overloaded', { kind: 'backlog' }],
    ['connections-refused', { count }],
  ];
  for (let i = 0; i < 4; i++) reports.count();
  expect(posted.splice(0)).toEqual(events(1));
  vi.advanceTimersByTime(60_000);
  expect(posted.splice(0)).toEqual(events(3));
  reports.count();
  expect(posted).toEqual(events(1));
});
