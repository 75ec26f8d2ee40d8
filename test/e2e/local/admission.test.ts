// A self-hosted server that is full: what new connections get, and what goes on working. A low limit on descriptors
// lets a small crowd stand for a large one.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it, type TestContext } from 'vitest';
import { seededRandom } from '../../../core/random.ts';
import { connectionsMaxOf, REOPENING_ROOM } from '../../../core/support/overload/connection-budget.ts';
import { whyNoDiversion } from '../../../local/supervision/admission/diversion.ts';
import { repository } from '../../../local/support/repository.ts';
import { callEdge } from '../../../local/workerd/call-edge.ts';
import { descriptorCount, memoryOf } from '../../../local/workerd/process-table.ts';
import { startNeighbour } from '../../../tools/bench/harness/neighbours/neighbour.ts';
import { FRONT_PROXIES } from '../../../tools/bench/overload/front-proxies.ts';
import { isRefused, openConnection, startService, webSocketRequest } from '../../support/local/service.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const WITH_ADMISSION = onlyIf(whyNoDiversion() === null, 'needs Linux');
const LIMIT = 2_048;
const MAX = connectionsMaxOf(LIMIT);
const HELD_COUNT = MAX - 64;
const START = [process.execPath, join(repository, 'local/start.ts')];

type Service = Awaited<ReturnType<typeof startService>>;
type Connection = Awaited<ReturnType<typeof openConnection>>;

const startLimited = (test: TestContext, args: readonly string[] = [], env = {}, limit = LIMIT) =>
  startService(test, { command: ['sh', '-c', `ulimit -n ${limit} && exec "$@"`, 'sh', ...START], args, env });

/** The origin holds a POST without making other requests wait for it. */
const HELD = 'POST /held HTTP/1.1\r\nHost: edge\r\nContent-Length: 0\r\n\r\n';

const isOpen = ({ socket, received }: Connection) => !socket.destroyed && received() === '';

/** Opens connections whose requests the origin holds, a few at a time, until `count` have reached it. */
async function hold({ port, held }: Service, count: number) {
  const opened: Connection[] = [];
  const before = held.length;
  // A connection is refused if new sockets to the backend are still taken for clients.
  await waitUntil(async () => {
    const waiting = opened.filter(isOpen).length - (held.length - before);
    const batch = waiting > 0 ? 0 : Math.min(32, count - held.length);
    for (let i = 0; i < batch; i++) opened.push(await openConnection(port, HELD));
    return held.length >= count;
  });
  return opened.filter(isOpen);
}

const untilStatus = ({ call }: Pick<Service, 'call'>, status: number) =>
  waitUntil(async () => (await call('/version')).status === status);

/**
 * Some of the connections are Redis clients. Requests alone would use up the descriptors at a number that varies.
 * A process that has been full does not reopen for its last few connections, so those are only offered.
 */
async function fill(service: Service) {
  let clients = 0;
  while (clients < MAX - HELD_COUNT) {
    const { socket, received } = await openConnection(service.redisPort, `AUTH ${service.token}\r\n`);
    await waitUntil(() => received() !== '' || socket.destroyed);
    if (received().startsWith('+OK')) clients++;
    else expect(received()).toMatch(/^(-ERR max|$)/);
  }
  const opened = await hold(service, HELD_COUNT - 2 * REOPENING_ROOM);
  await waitUntil(async () => {
    const connection = await openConnection(service.port, HELD);
    await waitUntil(() => service.held.length > opened.length || !isOpen(connection));
    if (isOpen(connection)) opened.push(connection);
    return opened.length >= (isOpen(connection) ? HELD_COUNT : HELD_COUNT - REOPENING_ROOM);
  });
  await waitUntil(async () => {
    await service.call('/version');
    return (await service.events('connections-refused')).length > 0;
  });
  await untilStatus(service, 503);
  return opened;
}

async function responseTo(port: number, text: string): Promise<string> {
  const { socket, received } = await openConnection(port, text);
  await waitUntil(() => socket.closed);
  return received();
}

describe('a full server', WITH_ADMISSION, () => {
  it('refuses every new connection, serves the open ones, lets the operator in, and recovers', async (test) => {
    const service = await startLimited(test, [], { ROUNDEL_ADMIN_HOST: '127.0.0.1' });
    const { port, redisPort, held, call, cli, token } = service;
    const opened = await fill(service);

    // Without the kernel's program, a quarter of these would reach workerd.
    const refusals = await Promise.all(Array.from({ length: 100 }, () => responseTo(port, HELD)));
    expect(new Set(refusals).size).toBe(1);
    expect(refusals[0]).toMatch(/^HTTP\/1.1 503 .*\r\nRetry-After: 1\r\n.*\r\n\r\n.+/s);
    expect(held).toHaveLength(opened.length);
    expect(await responseTo(port, 'HEAD / HTTP/1.1\r\nHost: edge\r\n\r\n')).toMatch(/ 503 .*\r\n\r\n$/s);
    expect((await call('/', 'PUT', 'x'.repeat(2_000_000))).status).toBe(503);
    expect(await responseTo(port, '')).toBe(refusals[0]);
    expect(await responseTo(redisPort, 'PING\r\n')).toBe('-ERR max number of clients reached\r\n');

    // These belong to the routes, which must not be reached through the admin API's way in.
    for (const [path, host] of [
      ['/_roundel/ready', 'site.test'],
      ['/_roundel/../version', '127.0.0.1'],
      ['/_roundel-not/ready', '127.0.0.1'],
      ['/_roundel/../version', '127.0.0.1/_roundel/x'],
    ]) {
      expect(await responseTo(port, `GET ${path} HTTP/1.1\r\nHost: ${host}\r\n\r\n`)).toBe(refusals[0]);
    }
    const pipelined = await responseTo(
      port,
      `GET /_roundel/v1/status HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n${HELD}`,
    );
    expect(pipelined.match(/^HTTP\/1.1 \d+/gm)).toEqual(['HTTP/1.1 401']);

    expect(await call('/_roundel/ready')).toEqual({ status: 200, body: '{"ready":true}' });
    expect((await cli(['kv', 'put', 'shop', 'greeting', 'hello'])).status).toBe(0);
    expect((await cli(['kv', 'get', 'shop', 'greeting'])).stdout).toContain('hello');

    // Unfinished uploads take all places of the applications, but none of the operator's.
    const headers = `Host: 127.0.0.1\r\nAuthorization: Bearer ${token}\r\nContent-Length: 9`;
    const upload = () => openConnection(port, `PUT /_roundel/v1/kv/shop/a HTTP/1.1\r\n${headers}\r\n\r\n`);
    const uploads = await Promise.all(Array.from({ length: 16 }, upload));
    await waitUntil(async () => {
      uploads.push(await upload());
      return uploads.some(({ received }) => received().includes(' 503 '));
    });
    expect((await call('/_roundel/ready')).status).toBe(200);
    const { stdout } = await cli(['status']);
    expect(stdout).toMatch(/requests? got 503 on a new connection, because process-0 was full/);
    expect(stdout).toMatch(/[1-9][\d.]* % failed/);
    expect(stdout).toMatch(/was overloaded: it had no file descriptors left.*LimitNOFILE/s);
    const metrics = await call('/_roundel/metrics', 'GET', '', { Authorization: `Bearer ${token}` });
    expect(metrics.body).toMatch(/^roundel_connections_refused_total [1-9]/m);

    for (const response of held) response.end('late');
    await waitUntil(() => opened.every(({ received }) => received().includes('late')));
    for (const { socket } of [...opened, ...uploads]) socket.destroy();
    await untilStatus(service, 200);
    expect(held).toHaveLength(opened.length);
    expect(await service.events('process-crashed')).toEqual([]);
  });

  it('stays protected after a restart, with two processes', FOR_RELEASE, async (test) => {
    const service = await startLimited(test, ['--processes', '2', '--drain-seconds', '1']);
    const fillBoth = async () => {
      await hold(service, service.held.length + MAX);
      await waitUntil(async () => {
        for (let i = 0; i < 16; i++) await openConnection(service.port, HELD);
        return (await service.call('/version')).status === 503;
      });
    };
    await fillBoth();
    expect((await service.restart()).status).toBe(0);
    await untilStatus(service, 200);
    await fillBoth();
    expect(await service.events('process-crashed')).toEqual([]);
  });

  it(
    'reports that watches have filled the process of the objects, and serves visitors',
    FOR_RELEASE,
    async (test) => {
      const { port, token, call, cli, workerd } = await startLimited(test, ['--processes', '5']);
      const watch = `GET /_roundel/v1/kv/shop?watch=1 HTTP/1.1\r\nHost: edge\r\nAuthorization: Bearer ${token}\r\n\r\n`;
      const objects = workerd(0);
      // The four other processes share the watches, so each of them has room.
      await waitUntil(async () => {
        const watches = await Promise.all(Array.from({ length: 4 }, () => openConnection(port, watch)));
        await waitUntil(() => watches.every(({ socket, received }) => received() !== '' || socket.destroyed));
        return descriptorCount(objects) > 0.6 * LIMIT;
      });
      await waitUntil(async () =>
        /Process-0 was overloaded: it had no file descriptors/.test((await cli(['status'])).stdout),
      );
      expect((await call('/version')).status).toBe(200);
    },
  );

  it('closes its port for a drain', { tags: 'slow' }, async (test) => {
    const service = await startLimited(test);
    const opened = await fill(service);
    process.kill(service.starter, 'SIGTERM');
    await waitUntil(() => isRefused(service.port));
    for (const response of service.held) response.end('late');
    await waitUntil(() => opened.every(({ received }) => received().includes('late')));
    expect(await service.command.ended).toBe(0);
  });

  for (const recipe of FRONT_PROXIES) {
    it(`is not taken for dead by ${recipe.name}`, {
      ...needs(recipe.command),
      ...FOR_RELEASE,
    }, async (test) => {
      const service = await startLimited(test);
      const edge = `http://127.0.0.1:${service.port}`;
      const proxy = await startNeighbour(recipe, edge, dirname(programPath(recipe.command)));
      if ('reason' in proxy) throw new Error(proxy.reason);
      test.onTestFinished(proxy.stop);
      const port = Number(new URL(proxy.urls.get('proxy') ?? '').port);
      const visit = () =>
        callEdge({
          host: '127.0.0.1',
          port,
          path: '/version',
          method: 'POST',
          withHeaders: true,
          timeoutMs: 120_000,
        });
      const opened = await fill(service);
      // HAProxy takes a server out after six failed checks, 2 s apart.
      if (recipe.command === 'haproxy') await outlast(14_000);
      // A proxy that had marked the server down would respond by itself, without this header.
      for (let i = 0; i < 20; i++)
        expect(await visit()).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
      for (const response of service.held) response.end();
      for (const { socket } of opened) socket.destroy();
      await waitUntil(async () => (await visit()).status === 200);
    });
  }
});

describe('a server that has been full', WITH_ADMISSION, () => {
  let nextUrl = 0;
  const stream = () => `GET /held/events/${nextUrl++} HTTP/1.1\r\nHost: edge\r\n\r\n`;
  const WAYS = {
    streams: ({ port }: Service) => openConnection(port, stream()),
    polls: ({ port }: Service) => openConnection(port, HELD),
    webSockets: ({ port }: Service) => openConnection(port, webSocketRequest()),
    uploads: ({ port }: Service) => openConnection(port, HELD.replace(': 0', ': 9')),
    halfRequests: ({ port }: Service) => openConnection(port, 'GET /'),
    redis: ({ redisPort, token }: Service) => openConnection(redisPort, `AUTH ${token}\r\n`),
  };
  type Way = keyof typeof WAYS;

  const visit = async ({ call }: Service) => {
    const visits = await Promise.all(Array.from({ length: 20 }, () => call('/version')));
    return visits.filter(({ status }) => status === 200).length;
  };

  /** Opens connections in these ways, at random, until every visitor is refused. */
  async function fillWith(service: Service, ways: readonly Way[], seed: number) {
    const random = seededRandom(seed);
    const opened: Connection[] = [];
    await waitUntil(async () => {
      for (let i = 0; i < 16; i++)
        opened.push(await WAYS[ways[Math.floor(random.next() * ways.length)] as Way](service));
      for (const response of service.held.filter(
        ({ req, headersSent }) => req.method === 'GET' && !headersSent,
      ))
        response
          .writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' })
          .write(':\n\n');
      return (
        opened.length >= connectionsMaxOf(1_024) &&
        (await service.call('/version')).status === 503 &&
        (await visit(service)) === 0
      );
    });
    return opened;
  }

  const ALL = Object.keys(WAYS) as Way[];

  /** Each serving process lets eight writes go on, because their responses may purge the cached page. */
  function respondToLastWrites({ held }: Service, serving: number): void {
    const open = held.filter(({ closed }) => !closed);
    if (open.length > 8 * serving) return;
    for (const response of open) if (response.req.method === 'POST') response.end();
  }

  async function recover(test: TestContext, processes: number, rounds: readonly (readonly Way[])[]) {
    const service = await startLimited(test, ['--processes', `${processes}`], {}, 1_024);
    const { held, upgraded, workerd } = service;
    const descriptors = () => descriptorCount(workerd(processes - 1));
    const idle = descriptors();
    for (const [seed, ways] of rounds.entries()) {
      const opened = await fillWith(service, ways, seed);
      // A client that has read everything closes without a reset.
      for (const { socket } of opened) socket.end();
      await waitUntil(
        () => {
          // Until its headers arrive, a response may be for the cache.
          for (const response of held)
            if (response.req.method === 'GET' && !response.headersSent) response.end();
          for (const socket of upgraded) if (socket.resume().readableEnded) socket.end();
          respondToLastWrites(service, Math.max(1, processes - 1));
          return (
            held.every(({ closed }) => closed) &&
            opened.every(({ socket }) => socket.closed) &&
            descriptors() < idle + 64
          );
        },
        { what: `the clients of ${ways} to be gone` },
      );
      await untilStatus(service, 200);
      expect(await visit(service), `${ways}`).toBe(20);
    }
    expect(await service.events('process-crashed')).toEqual([]);
  }

  it('serves every visitor again once a mixed crowd has left', (test) => recover(test, 1, [ALL]));

  it('does so for each kind of crowd', FOR_RELEASE, (test) =>
    recover(
      test,
      1,
      ALL.map((way) => [way]),
    ),
  );

  it('does so for random combinations, with two serving processes', FOR_RELEASE, (test) => {
    const random = seededRandom(132);
    const mix = (): Way[] => ['streams', ...ALL.filter(() => random.next() < 0.5)];
    return recover(test, 3, [mix(), mix(), mix()]);
  });

  it(
    'serves every visitor from the process that has room, after the other has crashed',
    FOR_RELEASE,
    async (test) => {
      const service = await startLimited(test, ['--processes', '3'], {}, 1_024);
      for (const number of [1, 2]) {
        await fillWith(service, ['webSockets'], number);
        process.kill(service.workerd(number), 'SIGKILL');
        // The survivor may have room for a few visitors, but not for these.
        await waitUntil(async () => {
          const sockets = await Promise.all(Array.from({ length: 30 }, () => WAYS.webSockets(service)));
          await waitUntil(() => sockets.every(({ socket, received }) => socket.closed || received() !== ''));
          return (
            sockets.every(({ received }) => received().includes(' 101 ')) && (await visit(service)) === 20
          );
        });
        expect(descriptorCount(service.workerd(3 - number))).toBeGreaterThan(400);
        expect([await visit(service), await visit(service)]).toEqual([20, 20]);
      }
      await waitUntil(async () => (await service.events('process-crashed')).length === 2);
    },
  );

  it('is not filled by silent connections on either port, which are served once they speak', async (test) => {
    const service = await startLimited(test);
    const silent = (port: number) =>
      Promise.all(Array.from({ length: MAX - 16 }, () => openConnection(port, '')));
    const [[browser], [application]] = [await silent(service.port), await silent(service.redisPort)];
    expect(await visit(service)).toBe(20);
    browser?.socket.write('GET /version HTTP/1.1\r\nHost: edge\r\n\r\n');
    application?.socket.write(`AUTH ${service.token}\r\n`);
    await waitUntil(
      () => browser?.received().startsWith('HTTP/1.1 200') && application?.received() === '+OK\r\n',
    );
  });

  it('stays within the memory of a small container, and recovers', FOR_RELEASE, async (test) => {
    const limitBytes = 512e6;
    const preload = new URL('../../support/local/small-memory.mjs', import.meta.url);
    const env = { NODE_OPTIONS: `--import=${preload}`, TEST_MEMORY_BYTES: `${limitBytes}` };
    const service = await startService(test, { env });
    const body = Buffer.alloc(16 * 2 ** 20);
    const stalled: Connection[] = [];
    let [peakBytes, refusals] = [0, 0];
    // Without the limit, 600 of these take about 1 GB.
    await waitUntil(
      async () => {
        for (let i = 0; i < 10; i++) stalled.push(await openConnection(service.port, HELD));
        for (const { socket } of stalled) socket.pause();
        for (const response of service.held.splice(0)) response.end(body);
        if ((await service.call('/version')).status === 503) refusals++;
        peakBytes = Math.max(peakBytes, memoryOf(service.workerd(0)));
        return stalled.length >= 600;
      },
      { pollMs: 100 },
    );
    expect(refusals).toBeGreaterThan(0);
    expect(peakBytes + memoryOf(service.starter)).toBeLessThan(limitBytes);
    await waitUntil(async () => /no memory left/.test((await service.cli(['status'])).stdout));
    for (const { socket } of stalled) socket.destroy();
    await waitUntil(async () => (await visit(service)) === 20);
  });
});

describe('a busy server', { ...WITH_ADMISSION, tags: 'slow' }, () => {
  const hasRoom = spawnSync('sh', ['-c', 'ulimit -n 16384']).status === 0;

  it(
    'refuses nobody for a burst, a pause or a restart',
    onlyIf(hasRoom, 'needs 16,384 descriptors'),
    async (test) => {
      const service = await startLimited(test, ['--processes', '3'], {}, 16_384);
      const { port, held, call, workerd } = service;
      const burst = (text: string) =>
        Promise.all(Array.from({ length: 1_000 }, () => openConnection(port, text)));
      const visit = async (count = 100) => {
        const visits = await Promise.all(Array.from({ length: count }, () => call('/version')));
        return [...new Set(visits.map(({ status }) => status))];
      };
      await burst(HELD);
      await waitUntil(() => held.length === 1_000);
      expect(await visit(1_000)).toEqual([200]);

      const paused = workerd(1);
      process.kill(paused, 'SIGSTOP');
      const during = [visit(), outlast(700).then(() => visit()), outlast(1_400).then(() => visit())];
      await outlast(1_500);
      process.kill(paused, 'SIGCONT');
      expect(await Promise.all(during)).toEqual([[200], [200], [200]]);

      const [restarted, duringRestart] = await Promise.all([service.restart(), visit()]);
      expect([restarted.status, duringRestart]).toEqual([0, [200]]);
      await burst(HELD);
      await waitUntil(() => held.length === 2_000);
      expect(await visit()).toEqual([200]);
    },
  );

  it('serves 2,700 clients that request one uncacheable URL at once', {
    ...onlyIf(hasRoom, 'needs 16,384 descriptors'),
    ...FOR_RELEASE,
  }, async (test) => {
    const { port, held, call } = await startLimited(test, [], {}, 16_384);
    const request = 'GET /held HTTP/1.1\r\nHost: edge\r\n\r\n';
    const clients = await Promise.all(Array.from({ length: 2_700 }, () => openConnection(port, request)));
    await call('/version');
    // The first response sends all requests that have waited for it to the shard at once.
    await waitUntil(() => {
      for (const response of held.splice(0)) response.setHeader('Cache-Control', 'no-store').end();
      return clients.every(({ socket, received }) => received() !== '' || socket.destroyed);
    });
    expect(new Set(clients.map(({ received }) => received().slice(0, 12)))).toEqual(
      new Set(['HTTP/1.1 200']),
    );
  });
});

it('names the cause of a crash for lack of descriptors', {
  ...onlyIf(spawnSync('prlimit').status === 0, 'needs prlimit'),
  ...FOR_RELEASE,
}, async (test) => {
  const { workerd, call, cli, events } = await startService(test);
  spawnSync('prlimit', ['--pid', String(workerd(0)), '--nofile=3']);
  await call('/version').catch(() => {});
  await waitUntil(async () => (await events('process-crashed').catch(() => [])).length > 0);
  expect((await cli(['status'])).stdout).toMatch(/ran out of file descriptors.*LimitNOFILE/s);
});

// Without the protection, the limit on waiting lookups is all that keeps a crowd at one URL within the descriptors.
it.for([
  [[], true],
  [['--plain'], false],
] as const)(
  'with the flags %j, tells the Worker and the operator whether connections are limited: %s',
  { ...WITH_ADMISSION, tags: 'slow' },
  async ([args, isLimited], test) => {
    const { workerd, command, api } = await startService(test, { args });
    const told = [command.stderr(), JSON.stringify((await api.status()).problems)];
    expect(told.map((text) => /protection is off.*plain/.test(text))).toEqual([!isLimited, !isLimited]);
    expect(readFileSync(`/proc/${workerd(0)}/environ`, 'utf8').includes('ROUNDEL_ADMISSION=')).toBe(
      isLimited,
    );
  },
);
