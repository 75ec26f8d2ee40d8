// Drain and reload. The drain limit is an hour, so whatever holds up a stop fails the test.
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { shellQuoted } from '../../../local/support/shell-quoted.ts';
import { isRunning } from '../../../local/workerd/process-table.ts';
import { serverPidOf } from '../../../local/workerd/state-folder.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import {
  isRefused,
  openConnection,
  openWebSocket,
  RESTART_FRAME,
  startService,
} from '../../support/local/service.ts';
import { runStart, WITH_TERMINAL } from '../../support/local/start-command.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const ON_LINUX = onlyIf(process.platform === 'linux', 'closing a port during a drain needs Linux');
const isRefusal = ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED';
const times = <T>(count: number, run: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, i) => run(i)));

describe('a stop', () => {
  it.for([
    ['SIGTERM', 'npm', 1],
    ['SIGTERM', 'the group', 3],
    ['SIGINT', 'the group', 2],
  ] as const)(
    'by %s to %s with %i processes finishes requests and closes idle connections',
    { tags: 'slow' },
    async ([signal, target, processes], test) => {
      const service = await startService(test, {
        npm: target === 'npm',
        args: ['--processes', `${processes}`],
      });
      const { command, port, redisPort, token, held } = service;
      const headers = `HTTP/1.1\r\nHost: edge\r\nAuthorization: Bearer ${token}\r\n`;
      const watches = await times(4, () =>
        openConnection(port, `GET /_roundel/v1/kv/n?watch=1 ${headers}\r\n`),
      );
      const idle = await Promise.all([
        openConnection(redisPort, `AUTH n ${token}\r\n`),
        openConnection(redisPort, 'PING\r\n'),
        openConnection(port, `GET /version ${headers}\r\n`),
      ]);
      await waitUntil(() => [...watches, ...idle].every(({ received }) => received() !== ''));
      expect(watches[0]?.received()).toContain('text/event-stream');
      // These first need the objects after the signal.
      const writes = await times(6, (i) =>
        openConnection(port, `PUT /_roundel/v1/kv/n/${i} ${headers}Content-Length: 2\r\n\r\na`),
      );
      const responses = times(12, (i) => service.call(`/held/${i}`, i % 2 ? 'GET' : 'POST'));
      await waitUntil(() => held.length === 12);
      for (const response of held.slice(6)) response.write('do');

      if (target === 'npm') command.child.kill(signal);
      else command.signalGroup(signal);
      await waitUntil(async () => (await isRefused(port)) && isRefused(redisPort));
      await waitUntil(() => [...watches, ...idle].every(({ socket }) => socket.closed));
      await waitUntil(() => command.stderr().includes('draining'));
      for (const { socket } of writes) socket.write('b');
      await waitUntil(() => writes.every(({ socket }) => socket.closed));
      for (const { received } of writes) expect(received()).toMatch(/^HTTP\/1.1 201/);
      for (const response of held) response.end(response.headersSent ? 'ne' : 'done');

      expect(await responses).toEqual(Array(12).fill({ status: 200, body: 'done' }));
      expect(await command.ended).toBe(0);
      expect(readFileSync(service.accessLog, 'utf8').match(/"path":"\/held/g)).toHaveLength(12);
      expect(processesOfGroup(command.pid)).toEqual([]);
    },
  );

  it('does not wait for quiet event streams whose clients have left, and finishes that of a POST', {
    tags: 'slow',
  }, async (test) => {
    const { command, port, call, held } = await startService(test);
    const open = async (path: string, text: string) => {
      const connection = await openConnection(port, `GET /held/${path} HTTP/1.1\r\nHost: edge\r\n\r\n`);
      const response = await waitUntil(() => held.shift());
      response
        .writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-cache' })
        .write(text);
      await waitUntil(() => connection.received().includes(text));
      return { ...connection, response };
    };
    const before = await open('before', 'data: 1\n\n');
    const during = await open('during', ': ping\n');
    const body = call('/held/stays', 'POST');
    const stays = await waitUntil(() => held.shift());
    stays.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('data: o');
    before.socket.destroy();
    // The probing must not hide that a stream was truncated.
    const broken = await open('broken', 'data: 1\n\n');
    broken.response.destroy();
    await waitUntil(() => broken.socket.closed);
    expect(broken.received()).toMatch(/data: 1\n\n\r\n$/);

    command.child.kill('SIGTERM');
    await waitUntil(() => before.response.closed);
    await waitUntil(() => during.received().includes('\r\n:\n\r\n'));
    during.socket.destroy();
    await waitUntil(() => during.response.closed);
    stays.end('ne\n\n');
    expect((await body).body).toMatch(/^data: one\n\n(:\n\n)*$/);
    expect(await command.ended).toBe(0);
  });

  it('finishes piped bodies, and does not wait for a piped event stream whose client has left', {
    tags: 'slow',
  }, async (test) => {
    const { command, port, call, admin, held } = await startService(test);
    const patch = JSON.stringify({ pools: { web: { timeouts: { idleMs: 0 } } } });
    expect((await admin('config?wait=1', 'PATCH', patch)).status).toBe(200);
    const left = await openConnection(port, 'GET /held/left HTTP/1.1\r\nHost: edge\r\n\r\n');
    const events = await waitUntil(() => held.shift());
    events
      .writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' })
      .write('data: 1\n\n');
    await waitUntil(() => left.received().includes('data: 1'));
    left.socket.destroy();
    const response = call('/held/stays');
    const stays = await waitUntil(() => held.shift());
    stays.writeHead(200, { 'Cache-Control': 'no-store' }).write('do');

    command.child.kill('SIGTERM');
    await waitUntil(() => events.closed);
    stays.end('ne');
    expect(await response).toEqual({ status: 200, body: 'done' });
    expect(await command.ended).toBe(0);
  });

  it('ends event streams, and WebSockets with a close frame between two frames', async (test) => {
    const { command, port, call, held, upgraded } = await startService(test);
    const streams: Promise<{ body: string }>[] = [];
    for (const encoding of [{}, { 'Content-Encoding': 'x-unknown' }]) {
      streams.push(call(`/held/${streams.length}`));
      const response = await waitUntil(() => held.shift());
      response
        .writeHead(200, { ...encoding, 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' })
        .write('data: 1\n\n');
    }
    const idle = await openWebSocket(port);
    const busy = await openWebSocket(port);
    const large = `\x82\x7f\0\0\0\0\0\x01\0\x01${'b'.repeat(65_537)}`;
    upgraded[0]?.write(large, 'latin1');
    await waitUntil(() => idle.frames() === large);
    // A whole frame, and the first bytes of one with 300 bytes.
    upgraded[1]?.write(Buffer.from('\x81\x01a\x81\x7e\x01', 'latin1'));
    await waitUntil(() => busy.frames().startsWith('\x81\x01a'));
    // The runtime would warn if the drain still woke a relay that has ended.
    const closed = await openWebSocket(port, '/ws', 'Sec-WebSocket-Extensions: permessage-deflate\r\n');
    upgraded[2]?.once('data', () => upgraded[2]?.write('\x88\0', 'latin1'));
    closed.socket.once('data', () => closed.socket.end());
    closed.socket.write('\x88\x80mask', 'latin1');
    await waitUntil(() => upgraded[2]?.readableEnded);

    command.child.kill('SIGTERM');
    await waitUntil(() => idle.frames() !== large || command.child.exitCode !== null);
    expect(idle.frames().slice(large.length)).toBe(RESTART_FRAME);
    upgraded[1]?.write(Buffer.from(`\x2c${'b'.repeat(300)}\x81\x01c`, 'latin1'));
    // Neither client responds to the close frame.
    expect(await command.ended).toBe(0);
    expect(busy.frames()).toBe(`\x81\x01a\x81\x7e\x01\x2c${'b'.repeat(300)}${RESTART_FRAME}`);
    const [plain, encoded] = await Promise.all(streams);
    expect(plain?.body).toMatch(/^data: 1\n\n(:\n\n)+$/);
    expect(encoded?.body).toBe('data: 1\n\n');
    expect(command.stderr()).not.toMatch(/exception|error|different request/i);
  });

  it('lets a slow WebSocket handshake and the event stream of a POST finish', async (test) => {
    const { command, port, call, held, upgraded } = await startService(test);
    const idle = await openWebSocket(port);
    const late = openWebSocket(port, '/held');
    const streams = [];
    for (const method of ['POST', 'GET']) {
      streams.push(call(`/held/${method}`, method));
      const response = await waitUntil(() => held[streams.length - 1]);
      response
        .writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' })
        .write('data: o');
    }
    const handshake = await waitUntil(() => upgraded[1]);

    command.child.kill('SIGTERM');
    // The end of these two shows that their time limits have passed.
    await Promise.all([streams[1], waitUntil(() => idle.socket.closed)]);
    handshake.uncork();
    held[0]?.end('ne\n\n');
    const { frames, socket } = await late;
    await waitUntil(() => socket.closed);
    expect(frames()).toBe(RESTART_FRAME);
    expect((await streams[0])?.body).toMatch(/^data: one\n\n/);
    expect(await command.ended).toBe(0);
  });

  it('lets an open Redis transaction finish', async (test) => {
    const { command, redisPort, token } = await startService(test);
    const idle = await openConnection(redisPort, `AUTH n ${token}\r\n`);
    const { socket, received } = await openConnection(redisPort, `AUTH n ${token}\r\nMULTI\r\nSET a 1\r\n`);
    await waitUntil(() => idle.received() !== '' && received().endsWith('+QUEUED\r\n'));
    command.child.kill('SIGTERM');
    await waitUntil(() => idle.socket.closed);
    socket.write('INCR a\r\n');
    await waitUntil(() => socket.closed || received().endsWith('+QUEUED\r\n+QUEUED\r\n'));
    socket.write('EXEC\r\n');
    await waitUntil(() => socket.closed);
    expect(received()).toBe('+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n');
    expect(await command.ended).toBe(0);
  });

  it.for([1, 2])(
    'frees the ports of %i processes while requests finish',
    { ...ON_LINUX, tags: 'slow' },
    async (count, test) => {
      const service = await startService(test, { args: ['--processes', `${count}`] });
      const { command, port, redisPort, token, held } = service;
      const transaction = await openConnection(redisPort, `AUTH n ${token}\r\nMULTI\r\n`);
      const responses = times(12, (i) => service.call(`/held/${i}`));
      await waitUntil(() => held.length === 12 && transaction.received() === '+OK\r\n+OK\r\n');
      command.signalGroup('SIGTERM');
      for (const freed of [port, redisPort]) {
        await waitUntil(() => once(connect(freed, '127.0.0.1').end(), 'close').then(() => false, isRefusal));
        const successor = createServer();
        await waitUntil(() => once(successor.listen(freed, '127.0.0.1'), 'listening'));
        successor.close();
      }
      transaction.socket.write('DISCARD\r\n');
      for (const response of held) response.end('done');
      expect(await responses).toEqual(Array(12).fill({ status: 200, body: 'done' }));
      expect(await command.ended).toBe(0);
    },
  );

  it('resets new connections where it cannot close the port', FOR_RELEASE, async (test) => {
    const { command, port, call, held } = await startService(test, { env: { PATH: '/nowhere' } });
    const response = call('/held');
    await waitUntil(() => held.length === 1);
    command.child.kill('SIGTERM');
    await waitUntil(() => command.stderr().includes('draining'));
    await waitUntil(() => isRefused(port));
    held[0]?.end('done');
    expect((await response).body).toBe('done');
    expect(await command.ended).toBe(0);
  });

  it.for([
    ['second signal', '3600'],
    ['the drain timeout of 1 s has expired', '1'],
  ] as const)('aborts requests: %s', FOR_RELEASE, async ([reason, seconds], test) => {
    const { command, call, held } = await startService(test, { args: ['--drain-seconds', seconds] });
    const response = call('/held').catch(() => 'cut');
    await waitUntil(() => held.length === 1);
    command.child.kill('SIGTERM');
    await waitUntil(() => command.stderr().includes('draining'));
    if (reason === 'second signal') command.child.kill('SIGTERM');
    expect(await command.ended).toBe(0);
    expect(await response).toBe('cut');
    expect(command.stderr()).toContain(reason);
  });
});

it('`roundel stop` drains, and returns when the server has exited', async (test) => {
  const { command, cli, port, held } = await startService(test);
  const { received } = await openConnection(
    port,
    'POST /held HTTP/1.1\r\nHost: edge\r\nContent-Length: 0\r\n\r\n',
  );
  await waitUntil(() => held.length === 1);
  const stopped = cli(['stop']).then(({ status }) => ({ status, isRunning: isRunning(command.pid) }));
  await waitUntil(() => command.stderr().includes('draining'));
  held[0]?.end('done');
  expect(await stopped).toEqual({ status: 0, isRunning: false });
  await waitUntil(() => received().includes('done'));
  expect(await command.ended).toBe(0);
  expect(await cli(['stop'])).toMatchObject({ status: 1, stderr: expect.stringContaining('no server runs') });
});

describe('SIGHUP', { tags: 'slow' }, () => {
  it('leaves a server without a terminal running, although it ends npm', async (test) => {
    const { command, call } = await startService(test, { npm: true });
    command.signalGroup('SIGHUP');
    await waitUntil(() => command.stderr().includes('npm has exited on SIGHUP'));
    expect((await call('/version')).body).toBe('one');
  });

  it('stops a server whose terminal closes', WITH_TERMINAL, async (test) => {
    const state = mkdtempSync(join(tmpdir(), 'roundel-terminal-'));
    const start = [process.execPath, join(repository, 'local/start.ts'), '--state', state].map(shellQuoted);
    const line = `exec ${start.join(' ')} --port 0 --no-mocks --processes 1`;
    const terminal = runStart({
      command: ['script', '-qc', line, '/dev/null'],
      args: [],
      env: { SHELL: '/bin/sh' },
    });
    test.onTestFinished(() => {
      const left = serverPidOf(state);
      if (left !== null) process.kill(left, 'SIGKILL');
      rmSync(state, { recursive: true, force: true });
    });
    await terminal.ready();
    const pid = await waitUntil(() => serverPidOf(state));
    terminal.child.kill('SIGKILL');
    await waitUntil(() => !isRunning(pid));
    // Only an orderly exit removes it.
    expect(existsSync(join(state, 'running.json'))).toBe(false);
  });
});

it('SIGUSR2 reloads the configuration and reopens the access log, and a bad file changes nothing', async (test) => {
  const service = await startService(test, { npm: true, args: ['--processes', '2'] });
  const { command, call, admin, held, accessLog, configFile, starter } = service;
  const serves = async (version: string) =>
    (await times(12, () => call('/version'))).every(({ body }) => body === version);
  const inFlight = call('/held');
  await waitUntil(() => held.length === 1);
  service.writeConfig('two');
  command.signalGroup('SIGUSR2');
  await waitUntil(() => serves('two'));
  held[0]?.end('done');
  expect((await inFlight).body).toBe('done');

  // Rotating the log must not undo a change made through the API.
  await admin('config?wait=1', 'PUT', readFileSync(configFile, 'utf8').replace('two', 'api'));
  process.kill(starter, 'SIGUSR2');
  await waitUntil(() => command.stderr().includes('which is unchanged'));
  await waitUntil(() => command.stderr().includes('the running configuration differs'));
  expect(await serves('api')).toBe(true);

  renameSync(accessLog, `${accessLog}.1`);
  writeFileSync(configFile, '{"routes":[{"id":"r","pool":"missing"}]}');
  process.kill(starter, 'SIGUSR2');
  await waitUntil(async () => (await service.events('reload-failed')).length === 1);
  expect(command.stderr()).toMatch(/reload failed: .*routes\[0\]\.pool/);
  expect(existsSync(accessLog)).toBe(true);
  expect(await serves('api')).toBe(true);
  await call('/rotated');
  await waitUntil(() => readFileSync(accessLog, 'utf8').includes('/rotated'));
  for (const type of ['process-crashed', 'process-hung']) expect(await service.events(type)).toEqual([]);

  const isWarned = async () =>
    (await service.api.status()).problems.some(({ what }) => what.includes('config.json failed'));
  expect(await isWarned()).toBe(true);
  service.writeConfig('three');
  process.kill(starter, 'SIGUSR2');
  await waitUntil(async () => (await service.events('reload-succeeded')).length === 1);
  expect(await isWarned()).toBe(false);

  for (const key of ['', 'x'.repeat(36)]) {
    expect((await call('/_roundel/heartbeat', 'POST', 'drain', { 'Roundel-Heartbeat': key })).status).toBe(
      401,
    );
  }
});

it('SIGUSR2 while the program is still loading does not end it', async () => {
  const hook = `import { registerHooks } from 'node:module';
    registerHooks({ load(url, context, next) {
      if (url.endsWith('start-options.ts')) process.kill(process.pid, 'SIGUSR2'), console.log('signalled');
      return next(url, context);
    } });`;
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` };
  const command = runStart({ args: ['--help'], env });
  expect(await command.ended).toBe(0);
  expect(command.stdout()).toMatch(/signalled.*--drain-seconds/s);
});

it('SIGUSR2 while the process restarts waits for it', FOR_RELEASE, async (test) => {
  const { command, call, workerd, writeConfig, events } = await startService(test);
  // Stopped first, so that the reload cannot get in before the crash.
  const pid = workerd(0);
  process.kill(pid, 'SIGSTOP');
  writeConfig('two');
  command.child.kill('SIGUSR2');
  process.kill(pid, 'SIGKILL');
  await waitUntil(() => /reloaded|reload failed/.test(command.stderr()));
  // On a slow machine the restart may come first. test/unit/local/reload-config.test.ts holds the retries.
  expect(command.stderr()).toContain('reloaded');
  await waitUntil(async () => (await call('/version')).body === 'two');
  expect(await events('reload-failed')).toEqual([]);
});
