// Faults of the host: crashed and hung processes, idle clients, few descriptors, a second container, a full disk.
// Concurrent, since most of the time is spent waiting for timeouts.
// @module-tag slow
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { openConnection, startService } from '../../support/local/service.ts';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const START = [process.execPath, join(repository, 'local/start.ts')];
const startAfter = (script: string) => ['sh', '-c', `${script} && exec "$@"`, 'sh', ...START];
const CONTAINER = ['-Urpf', '--mount-proc'];
const WITH_NAMESPACES = onlyIf(
  spawnSync('unshare', [...CONTAINER, 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0,
  'this system allows no user namespaces',
);
const WITH_PROCESSES = onlyIf(await canSharePorts(), 'this system cannot share a port between processes');

afterAll(endAllStarts);

describe.concurrent('the service', () => {
  it('replaces and reports processes that hang, crash or stop listening', WITH_PROCESSES, async (test) => {
    const { command, workerd, admin, events } = await startService(test, { args: ['--processes', '3'] });
    expect((await admin('kv/n/key', 'PUT', 'kept')).status).toBe(201);
    const healthy = workerd(1);
    const restarts = () => command.stderr().match(/workerd has restarted/g)?.length;
    process.kill(workerd(0), 'SIGSTOP');
    await waitUntil(() => restarts() === 1);
    process.kill(workerd(0), 'SIGTERM');
    await waitUntil(() => restarts() === 2);
    process.kill(workerd(2), 'SIGKILL');
    await waitUntil(() => restarts() === 3);
    // Processes receive an event one by one, so a second call could get fewer.
    const reported = await waitUntil(async () => {
      const known = [...(await events('process-crashed')), ...(await events('process-hung'))];
      return known.length >= 3 ? known : null;
    });
    // After SIGTERM it exits or is killed, depending on whether another process is connected to it.
    expect(reported).toHaveLength(3);
    expect(reported).toEqual(expect.arrayContaining(['process-crashed process-2', 'process-hung process-0']));
    expect(workerd(1)).toBe(healthy);
    // It serves no clients, so the others gain nothing from an early end.
    expect(command.stderr()).toMatch(/killing process-0 .* use for 20 s/);
    await waitUntil(async () => (await admin('kv/n/key')).body === 'kept');
  });

  it('replaces a hung process sooner if another serves its port', WITH_PROCESSES, async (test) => {
    const { command, workerd } = await startService(test, { args: ['--processes', '2'] });
    process.kill(workerd(1), 'SIGSTOP');
    const [, checks] = await waitUntil(() => /killing process-1 .* use for (\d+) s/.exec(command.stderr()));
    expect(Number(checks)).toBeLessThan(20);
  });

  it('warns of a low descriptor limit, and closes idle connections', async (test) => {
    const { command, port } = await startService(test, { command: startAfter('ulimit -n 1024') });
    expect(command.stderr()).toContain('the limit on open file descriptors is 1024');
    const partial = 'GET /version HTTP/1.1\r\nHost: edge\r\n';
    const texts = ['G', partial, `${partial}\r\n`, `${partial}\r\n${partial}`];
    const connections = await Promise.all(texts.map((text) => openConnection(port, text)));
    await waitUntil(() => connections.every(({ socket }) => socket.closed));
  });

  it(
    'refuses a second start from another PID namespace, until the first is killed',
    WITH_NAMESPACES,
    async (test) => {
      const { command, state } = await startService(test);
      const args = ['--port', '0', '--no-mocks', '--processes', '1', '--state', state];
      const inContainer = () => runStart({ command: ['unshare', ...CONTAINER, ...START], args });
      await expect(inContainer().ready()).rejects.toThrow(/ended with 1: .*in use by another process/);
      command.signalGroup('SIGKILL');
      const successor = inContainer();
      await successor.ready();
      successor.signalGroup('SIGTERM');
      await successor.ended;
    },
  );

  it('reports a full disk, and resumes without losing a log line', WITH_NAMESPACES, async (test) => {
    const { command, folder, call, admin, events, workerd } = await startService(test, {
      command: ['unshare', '-Urm', ...startAfter('mkdir disk && mount -t tmpfs -o size=32m tmpfs disk')],
      args: ['--state', 'disk/state', '--access-log', 'disk/log'],
    });
    const disk = `/proc/${command.pid}/root${folder}/disk`;
    const logged = () =>
      readFileSync(`${disk}/log`, 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as unknown);
    expect((await admin('kv/n/key', 'PUT', 'kept')).status).toBe(201);
    await call('/version');
    let requests = 1;
    await waitUntil(() => logged().length === 1);
    await waitUntil(async () => {
      expect(() => writeFileSync(`${disk}/filler`, Buffer.alloc(32 << 20), { flag: 'a' })).toThrow('ENOSPC');
      await call('/version');
      requests++;
      return ['no space left for the state', 'cannot write the access log'].every((text) =>
        command.stderr().includes(text),
      );
    });
    rmSync(`${disk}/filler`);
    await waitUntil(() => logged().length === requests);
    await waitUntil(async () => (await events('disk-recovered')).length >= 2);
    expect(new Set(await events('disk-full'))).toEqual(new Set(['disk-full access-log', 'disk-full state']));

    expect(() => writeFileSync(`${disk}/filler`, Buffer.alloc(32 << 20))).toThrow('ENOSPC');
    process.kill(workerd(0), 'SIGKILL');
    await waitUntil(() => command.stderr().includes('workerd exited'));
    await waitUntil(() => call('/version'));
    rmSync(`${disk}/filler`);
    await waitUntil(async () => (await admin('kv/n/other', 'PUT', 'x')).status < 300);
    expect((await admin('kv/n/key')).body).toBe('kept');
  });
});
