// `roundel restart`. The drain limit is an hour, so whatever holds up the old processes fails the test.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  constants,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, type TestContext } from 'vitest';
import { describeServer } from '../../../local/start/restart/description.ts';
import { repository } from '../../../local/support/repository.ts';
import { commandOf, isRunning, parentOf } from '../../../local/workerd/process-table.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { AS_NODE_24 } from '../../support/local/old-node.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import {
  isRefused,
  openConnection,
  openWebSocket,
  RESTART_FRAME,
  startService,
} from '../../support/local/service.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const ON_LINUX = onlyIf(
  process.platform === 'linux' && (await canSharePorts()),
  'needs Linux and shared ports',
);
const SLOW = { ...ON_LINUX, tags: 'slow' };
const CONTAINER = ['-Urpf', '--mount-proc'];
const IN_CONTAINER = {
  ...onlyIf(spawnSync('unshare', [...CONTAINER, 'true']).status === 0, 'needs user namespaces'),
  tags: 'slow',
};
const WRITE_DEADLINE_MS = 5_000;
const RESTARTED = { status: 0, stderr: '' };

type Service = Awaited<ReturnType<typeof startService>>;

const workerdsOf = ({ command }: Service) =>
  processesOfGroup(command.pid).filter((pid) => commandOf(pid)?.includes('workerd serve'));

/** Requests pages until the returned function is called, which gives the distinct results. */
function visit({ call }: Service) {
  const seen = new Set<string>();
  let isOver = false;
  const visitors = ['/version', '/page'].map(async (path) => {
    while (!isOver) seen.add(await call(path).then(({ status }) => `${path} ${status}`, String));
  });
  return async () => {
    isOver = true;
    await Promise.all(visitors);
    return [...seen].sort();
  };
}
const ALL_SERVED = ['/page 200', '/version 200'];

async function restartsUnderLoad(processes: number, test: TestContext) {
  const service = await startService(test, { args: ['--processes', `${processes}`] });
  const { command, port, redisPort, token, held, call, admin, restart } = service;
  const visited = visit(service);
  // The second restart is between two successors.
  for (const version of ['two', 'three']) {
    const old = workerdsOf(service);
    expect((await admin(`kv/n/${version}`, 'PUT', 'before')).status).toBe(201);
    // The kernel spreads them over the processes, of which the one with the objects drains first.
    const webSockets = await Promise.all(Array.from({ length: 32 }, () => openWebSocket(port)));
    const isClosed = ({ frames }: (typeof webSockets)[number]) => frames() === RESTART_FRAME;
    const download = call(`/held/${version}`);
    const response = await waitUntil(() => held.shift());
    response.write('do');
    service.writeConfig(version);
    const restarted = restart();
    await waitUntil(() => webSockets.some(isClosed));
    // While the download holds an old process, nothing waits for it.
    const redis = await openConnection(redisPort, `AUTH n ${token}\r\nGET ${version}\r\n`);
    await waitUntil(() => redis.received().endsWith('before\r\n'));
    expect((await admin(`kv/n/${version}`, 'PUT', 'during')).status).toBeLessThan(300);
    if (processes > 2) await restarted;
    response.end('ne');
    expect(await download).toEqual({ status: 200, body: 'done' });
    expect(await restarted).toEqual(RESTARTED);
    await waitUntil(() => webSockets.every(isClosed));
    expect((await call('/version')).body).toBe(version);
    expect((await admin(`kv/n/${version}`)).body).toBe('during');
    await waitUntil(() => !old.some(isRunning) && workerdsOf(service).length === processes);
  }
  expect(await visited()).toEqual(ALL_SERVED);
  expect(command.stderr()).not.toContain('already shut down');
  // These clients may overload a slow machine, which is no fault of the restart.
  for (const type of ['process-crashed', 'process-hung']) expect(await service.events(type)).toEqual([]);
  expect(JSON.parse(readFileSync(join(service.state, 'running.json'), 'utf8')).pid).toBe(command.pid);

  service.writeConfig('four');
  command.child.kill('SIGUSR2');
  await waitUntil(async () => (await call('/version')).body === 'four');
  const last = call('/held/last');
  await waitUntil(() => held.length === 1);
  command.child.kill('SIGTERM');
  await waitUntil(() => isRefused(port));
  held[0]?.end('done');
  expect((await last).body).toBe('done');
  expect(await command.ended).toBe(0);
  expect(processesOfGroup(command.pid)).toEqual([]);
  expect(readFileSync(service.accessLog, 'utf8').match(/"path":"\/held/g)).toHaveLength(3);
}

it('replaces three processes, and fails no request', ON_LINUX, (test) => restartsUnderLoad(3, test));

it.for([1, 2])(
  'does so with %i, where the objects share a process with clients',
  { ...ON_LINUX, ...FOR_RELEASE },
  restartsUnderLoad,
);

it('serves a connection that opens during a restart, and sends its request afterwards', {
  ...ON_LINUX,
  ...FOR_RELEASE,
}, async (test) => {
  const { port, held, call, restart } = await startService(test, { args: ['--processes', '1'] });
  const webSocket = await openWebSocket(port);
  const download = call('/held/one');
  const response = await waitUntil(() => held.shift());
  const restarted = restart();
  await waitUntil(() => webSocket.frames() === RESTART_FRAME);
  // Only the stand-in accepts at this point, and it drains when the successor is ready.
  const late = connect(port, '127.0.0.1');
  const received = text(late);
  await once(late, 'connect');
  const onStandIn = await openWebSocket(port);
  response.end('done');
  await download;
  expect(await restarted).toEqual(RESTARTED);
  await waitUntil(() => onStandIn.frames() === RESTART_FRAME);
  late.write('GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
  expect(await received).toMatch(/^HTTP\/1.1 200/);
});

it('reads .dev.vars again, and keeps the environment unless it is told to replace it', {
  ...ON_LINUX,
  ...FOR_RELEASE,
}, async (test) => {
  const { folder, configFile, call, restart } = await startService(test, { env: { FROM_ENV: 'a' } });
  const route = (secret: string) => ({
    id: secret,
    match: { headers: { key: { secret } } },
    respond: { body: secret },
  });
  writeFileSync(configFile, JSON.stringify({ routes: ['FROM_ENV', 'FROM_FILE'].map(route) }));
  writeFileSync(join(folder, '.dev.vars'), 'FROM_FILE=b');
  const matches = (key: string) => call('/', 'GET', '', { key }).then(({ body }) => body);
  expect(await restart([], { FROM_ENV: 'c' })).toEqual(RESTARTED);
  await waitUntil(async () => (await matches('a')) !== 'origin');
  expect([await matches('a'), await matches('b')]).toEqual(['FROM_ENV', 'FROM_FILE']);
  expect(await restart(['--replace-env'], { FROM_ENV: 'c' })).toEqual(RESTARTED);
  expect(await restart()).toEqual(RESTARTED);
  expect([await matches('c'), await matches('b')]).toEqual(['FROM_ENV', 'FROM_FILE']);
});

it('keeps the old process if a secret is missing, and renames one without a failure', SLOW, async (test) => {
  const service = await startService(test, { env: { OLD: 'a' } });
  const { configFile, admin, restart } = service;
  const config = JSON.parse(readFileSync(configFile, 'utf8'));
  const naming = (secret: string) => {
    config.routes[1] = { id: 'all', pool: 'web', request: { setHeaders: { Key: { secret } } } };
    return JSON.stringify(config);
  };
  const lacks = (name: string) => ({
    status: 1,
    stderr: expect.stringMatching(`secret ${name} is not set.*keeps serving`),
  });
  expect((await admin('config?wait=1', 'PUT', naming('OLD'))).status).toBe(200);
  const visited = visit(service);
  const old = workerdsOf(service);
  expect(await restart(['--replace-env'])).toEqual(lacks('OLD'));
  writeFileSync(configFile, naming('NEW'));
  expect(await restart()).toEqual(lacks('NEW'));
  expect(workerdsOf(service)).toEqual(old);
  expect(await restart(['--replace-env'], { NEW: 'b' })).toEqual(RESTARTED);
  expect(await visited()).toEqual(ALL_SERVED);

  writeFileSync(join(service.folder, '.dev.vars'), 'NEW=c\nOTHER=d\n');
  expect((await service.cli(['restart'])).stdout).toMatch(/^Restarted.*ignoring NEW in/s);
});

it('keeps an access rule from the API, and fails, until the edited file is reloaded', SLOW, async (test) => {
  const service = await startService(test, { args: ['--processes', '1'] });
  const { command, configFile, admin, call, restart } = service;
  const config = JSON.parse(readFileSync(configFile, 'utf8'));
  config.routes[1].allow = ['192.0.2.0/24'];
  expect((await admin('config?wait=1', 'PUT', JSON.stringify(config))).status).toBe(200);
  service.writeConfig('two');
  command.child.kill('SIGUSR2');
  await waitUntil(async () => (await service.events('reload-failed')).length === 1);
  expect(await restart()).toEqual({ status: 1, stderr: expect.stringMatching(/access rule.*config put/s) });
  expect((await call('/page')).status).toBe(403);
  await service.cli(['reload']);
  expect([(await call('/page')).status, (await call('/version')).body]).toEqual([200, 'two']);
});

it('leaves a server of a release before 0.9.0 serving, and says to stop it first', {
  ...ON_LINUX,
  ...FOR_RELEASE,
}, async (test) => {
  const service = await startService(test);
  const { state, restart } = service;
  const socket = join(state, readFileSync(join(state, 'restart-socket'), 'utf8'), '../about');
  const own = await describeServer(state);
  const visited = visit(service);
  const old = workerdsOf(service);
  const refusal = (cause: string) => ({
    status: 1,
    stderr: expect.stringMatching(`${cause}.*Stop the server.*keeps serving`),
  });
  // A supervisor of release 0.4.0 does not describe itself.
  renameSync(socket, `${socket}.own`);
  expect(await restart()).toEqual(refusal('does not name its release'));
  const described = JSON.stringify({ ...own, release: { ...own?.release, version: '0.8.0' } });
  const earlier = createServer((connection) => connection.end(described));
  await once(earlier.listen(socket), 'listening');
  expect(await restart()).toEqual(refusal('release 0\\.8\\.0'));
  await once(earlier.close(), 'close');
  expect(workerdsOf(service)).toEqual(old);
  renameSync(`${socket}.own`, socket);
  expect(await restart()).toEqual(RESTARTED);
  expect(await visited()).toEqual(ALL_SERVED);
});

it('leaves the server serving if its Node is too old for the new process, or is gone', {
  ...ON_LINUX,
  ...FOR_RELEASE,
}, async (test) => {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-node-'));
  test.onTestFinished(() => rmSync(folder, { recursive: true }));
  const node = join(folder, 'node');
  copyFileSync(process.execPath, node, constants.COPYFILE_FICLONE);
  const service = await startService(test, { command: [node, join(repository, 'local/start.ts')] });
  const visited = visit(service);
  const old = workerdsOf(service);
  const install = (script: string) => writeFileSync(node, `#!/bin/sh\n${script} "$@"\n`, { mode: 0o755 });
  rmSync(node);
  expect(await service.restart()).toEqual({
    status: 1,
    stderr: expect.stringMatching(/keeps serving.*stop the server/),
  });
  install(`exec '${process.execPath}' '${AS_NODE_24}'`);
  expect(await service.restart()).toEqual({
    status: 1,
    stderr: expect.stringMatching(/Node 26.*keeps serving/),
  });
  expect(workerdsOf(service)).toEqual(old);
  install(`exec '${process.execPath}'`);
  expect(await service.restart()).toEqual(RESTARTED);
  expect(await visited()).toEqual(ALL_SERVED);
});

it('never accepts a replaced admin token again', SLOW, async (test) => {
  const { cli, call, token, state } = await startService(test);
  const statusWith = async (given: string) =>
    (await call('/_roundel/v1/config', 'GET', '', { Authorization: `Bearer ${given}` })).status;
  const env = { ROUNDEL_ADMIN_TOKEN: 'own' };
  expect((await cli(['restart'], env)).stdout).toMatch(/Ignored .*ROUNDEL_ADMIN_TOKEN/);
  expect(await statusWith(token)).toBe(200);
  await cli(['restart', '--replace-env'], env);
  expect([await statusWith(token), await statusWith('own')]).toEqual([401, 200]);
  expect((await cli(['restart', '--replace-env'])).stdout).toContain('Dropped ROUNDEL_ADMIN_TOKEN');
  const generated = readFileSync(join(state, 'admin-token'), 'utf8').trim();
  expect(await Promise.all([token, 'own', generated].map(statusWith))).toEqual([401, 401, 200]);
});

it("refuses if the server's path leads to another release than the command's", {
  ...ON_LINUX,
  ...FOR_RELEASE,
}, async (test) => {
  const other = mkdtempSync(join(tmpdir(), 'roundel-release-'));
  test.onTestFinished(() => rmSync(other, { recursive: true }));
  const program = join(other, 'local/start.ts');
  mkdirSync(join(other, 'local'));
  symlinkSync(join(repository, 'local/start.ts'), program);
  const { restart } = await startService(test, { command: [process.execPath, program] });
  rmSync(program);
  writeFileSync(program, '');
  writeFileSync(join(other, 'package.json'), '{"version":"0.0.1"}');
  expect(await restart()).toEqual({ status: 1, stderr: expect.stringContaining('would run release 0.0.1') });
});

it.for([1, 3])(
  'leaves %i processes serving if the new one fails, and says why',
  { ...ON_LINUX, ...FOR_RELEASE },
  async (processes, test) => {
    const service = await startService(test, { args: ['--processes', `${processes}`] });
    const { command, admin, restart, configFile } = service;
    const visited = visit(service);
    const old = workerdsOf(service);
    writeFileSync(configFile, '{"routes":[{"id":"r","pool":"missing"}]}');
    expect(await restart()).toEqual({
      status: 1,
      stderr: expect.stringMatching(/routes\[0\]\.pool.*keeps serving/),
    });
    expect(workerdsOf(service)).toEqual(old);

    // This one dies when it has the sockets and the storage, as it starts its first workerd on them.
    service.writeConfig('two');
    const hook = `import cp from 'node:child_process'; import { syncBuiltinESMExports } from 'node:module';
    const { spawn } = cp;
    cp.spawn = (program, args, options) => {
      if (args.join().includes('=gateway=')) throw new Error('injected');
      return spawn(program, args, options);
    };
    syncBuiltinESMExports();`;
    const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` };
    expect(await restart(['--replace-env'], env)).toEqual({
      status: 1,
      stderr: expect.stringMatching(/injected.*keeps serving/),
    });
    expect((await admin('kv/n/a', 'PUT', 'x')).status).toBe(201);
    expect((await service.call('/version')).body).toBe('one');
    await waitUntil(() => workerdsOf(service).length === processes);

    expect(await restart()).toEqual(RESTARTED);
    expect(await visited()).toEqual(ALL_SERVED);
    // Without a supervisor, the process that was started ends too, for its service manager to start it again.
    await waitUntil(() => workerdsOf(service).length === processes);
    process.kill(parentOf(service.workerd(0)) ?? Number.NaN, 'SIGKILL');
    expect(await command.ended).toBe(1);
    expect((await restart()).stderr).toContain('no server runs');
  },
);

it('lets a write wait for objects that are slow to move', { ...ON_LINUX, ...FOR_RELEASE }, async (test) => {
  const { folder, admin, restart, command } = await startService(test, { args: ['--processes', '3'] });
  const gate = join(folder, 'gate');
  const hook = `import cp from 'node:child_process'; import fs from 'node:fs'; import { syncBuiltinESMExports } from 'node:module';
  const { spawn } = cp;
  cp.spawn = (program, args, options) => {
    if (args.join().includes('=gateway=')) { fs.writeSync(2, 'at the gate\\n'); fs.readFileSync(${JSON.stringify(gate)}); }
    return spawn(program, args, options);
  };
  syncBuiltinESMExports();`;
  spawnSync('mkfifo', [gate]);
  await admin('kv/n/a', 'PUT', 'x');
  const restarted = restart(['--replace-env'], {
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}`,
  });
  await waitUntil(() => command.stderr().includes('at the gate'));
  const written = admin('kv/n/b', 'PUT', 'x');
  await outlast(WRITE_DEADLINE_MS + 2_000);
  writeFileSync(gate, '');
  expect([(await written).status, await restarted]).toEqual([201, RESTARTED]);
});

it('leaves nothing running if the first process is killed afterwards', SLOW, async (test) => {
  const { command, restart } = await startService(test);
  const results = await Promise.all([restart(), restart()]);
  expect(results).toContainEqual(RESTARTED);
  command.child.kill('SIGKILL');
  await waitUntil(() => processesOfGroup(command.pid).length === 0);
});

it('leaves no zombie in a container, and stops although nobody reads the log', {
  ...IN_CONTAINER,
  ...FOR_RELEASE,
}, async (test) => {
  const { command, starter, restart, call } = await startService(test, {
    command: ['unshare', ...CONTAINER, process.execPath, join(repository, 'local/start.ts')],
    args: ['--access-log', '-'],
  });
  const children = () => readdirSync('/proc').filter((pid) => parentOf(Number(pid)) === starter).length;
  const before = children();
  expect([await restart(), await restart()]).toEqual([RESTARTED, RESTARTED]);
  // A successor has taken the place of the workerd.
  await waitUntil(() => children() === before);
  await call('/logged');
  await waitUntil(() => command.stdout().includes('"path":"/logged"'));
  command.child.stdout?.pause();
  try {
    for (let i = 0; i < 100; i++) await call(`/version?${'x'.repeat(8_000)}`);
    process.kill(starter, 'SIGTERM');
    await waitUntil(() => command.child.exitCode === 0);
  } finally {
    command.child.stdout?.resume();
  }
});
