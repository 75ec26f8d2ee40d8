// `npm start -- --processes 2`: one port, one state, and what remains when a process is killed.
// @module-tag slow
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, createServer, get, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { processesToRun } from '../../../local/start/host/processes-to-run.ts';
import { commandOf, isRunning } from '../../../local/workerd/process-table.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import { endAllStarts, runStart, type StartCommand } from '../../support/local/start-command.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-processes-'));
afterAll(async () => {
  await endAllStarts();
  rmSync(folder, { recursive: true, force: true });
});

const args = ['--processes', '2', '--port', '0', '--no-mocks', '--state', join(folder, 'state')];

/** The isolate that serves a new connection; null if none does. */
const isolateAt = (url: string): Promise<string | null> =>
  new Promise((resolve) => {
    const outgoing = get(`${url}/isolate`, { agent: false }, async (response) => {
      let id = '';
      for await (const part of response) id += part;
      resolve(id.split('-')[0] ?? null);
    });
    outgoing.on('error', () => resolve(null));
  });

/** The backend that serves a request over the connections of `agent`, or over a new one. */
const backendAt = (url: string, agent: Agent | false): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const outgoing = get(`${url}/`, { agent }, (response) => {
      response.resume().on('end', () => resolve(response.headers['roundel-backend'] ?? response.statusCode));
    });
    outgoing.on('error', reject);
  });

/** The isolates that serve several new connections. */
async function isolatesAt(url: string): Promise<Set<string | null>> {
  return new Set(await Promise.all(Array.from({ length: 40 }, () => isolateAt(url))));
}

/** Reads a key-value entry, or writes it and returns the status. */
async function entryAt(
  at: { readonly url: string; readonly token: string },
  written?: string,
): Promise<string> {
  const response = await fetch(`${at.url}/_roundel/v1/kv/test/pair`, {
    headers: { Authorization: `Bearer ${at.token}`, Connection: 'close' },
    ...(written === undefined ? {} : { method: 'PUT', body: written }),
  });
  const text = await response.text();
  return written === undefined ? text : String(response.status);
}

const workerds = (command: StartCommand): number[] =>
  processesOfGroup(command.pid).filter((pid) => commandOf(pid)?.includes('workerd serve'));

const hasObjects = (pid: number): boolean => commandOf(pid)?.endsWith('workerd.capnp') === true;

describe(
  'two processes',
  onlyIf(await canSharePorts(), 'this system cannot share a port between processes'),
  () => {
    it('serve one port with one state, go on when either is killed, and end together', async () => {
      const file = join(folder, 'isolate.json');
      const origin = await new Promise<Server>((resolve) => {
        const server = createServer((_, response) => response.end('hello')).listen(0, '127.0.0.1', () =>
          resolve(server),
        );
      });
      const { port } = origin.address() as AddressInfo;
      const backends = ['a', 'b'].map((id) => ({ id, url: `http://127.0.0.1:${port}`, maxInFlight: 1 }));
      const routes = [
        { id: 'isolate', match: { paths: ['/isolate'] }, respond: { body: '{id}' } },
        { id: 'limited', pool: 'limited', response: { exposeBackend: true } },
      ];
      writeFileSync(file, JSON.stringify({ pools: { limited: { backends } }, routes }));
      const command = runStart({ args: [...args, '--config', file] });
      const at = await command.ready();
      const { url } = at;
      const values = async () => new Set(await Promise.all(Array.from({ length: 20 }, () => entryAt(at))));

      expect((await isolatesAt(url)).size).toBe(2);
      expect(await entryAt(at, 'first')).toBe('201');
      expect(await values()).toEqual(new Set(['first']));

      // Each process holds the only concurrency permit of one backend.
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      const backendsOf = async (connection: Agent | false) =>
        new Set(await Promise.all(Array.from({ length: 20 }, () => backendAt(url, connection))));
      expect((await backendsOf(agent)).size).toBe(1);
      agent.destroy();
      await waitUntil(async () => (await backendAt(url, false)) === 'limited/a');
      await waitUntil(async () => (await backendAt(url, false)) === 'limited/b');

      const served = workerds(command);
      expect(served.map(hasObjects).sort()).toEqual([false, true]);
      for (const [i, victim] of served.entries()) {
        process.kill(victim, 'SIGKILL');
        // The other one has the port as soon as the system has closed the sockets of this one.
        await waitUntil(async () => !isRunning(victim) && !(await isolatesAt(url)).has(null));
        // A write waits for the objects if they are away.
        expect(await entryAt(at, `after ${i}`)).toBe('204');
        await waitUntil(async () => (await isolatesAt(url)).size === 2, {
          what: 'two processes to serve again',
        });
        expect(await values()).toEqual(new Set([`after ${i}`]));
      }

      command.signalGroup('SIGINT');
      expect(await command.ended).toBe(0);
      await waitUntil(() => processesOfGroup(command.pid).length === 0);
      origin.close();
    });

    it('are one edge to a client that purges: none serves what it still has in memory', async () => {
      let text = 'old';
      const origin = createServer((_, response) => {
        response.setHeader('Cache-Control', 'max-age=600').end(text);
      });
      await new Promise<void>((resolve) => origin.listen(0, '127.0.0.1', resolve));
      const { port } = origin.address() as AddressInfo;
      const command = runStart({ args });
      const at = await command.ready();
      const config = {
        pools: { web: { backends: [{ id: 'a', url: `http://127.0.0.1:${port}` }] } },
        routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
      };
      const admin = (path: string, method: string, json: unknown) =>
        fetch(`${at.url}/_roundel/v1/${path}`, {
          method,
          headers: { Authorization: `Bearer ${at.token}`, Connection: 'close' },
          body: JSON.stringify(json),
        });
      expect((await admin('config', 'PUT', config)).status).toBe(200);
      const pages = async () => {
        const read = async () => {
          const response = await fetch(`${at.url}/page`, { headers: { Connection: 'close' } });
          return response.status === 200 ? await response.text() : `${response.status}`;
        };
        return [...new Set(await Promise.all(Array.from({ length: 40 }, read)))];
      };
      await waitUntil(async () => (await pages()).join() === 'old', { what: 'both to serve the page' });
      text = 'changed';
      expect((await fetch(`${at.url}/page`, { method: 'POST', body: 'x' })).status).toBe(200);
      expect(await pages()).toEqual(['changed']);
      // A write that follows another is neither logged nor announced, but the next one after a read is.
      for (const round of [1, 2]) {
        for (let i = 0; i < 20; i++) {
          text = `round ${round}, write ${i}`;
          await (await fetch(`${at.url}/page`, { method: 'POST', headers: { Connection: 'close' } })).text();
        }
        expect(await pages()).toEqual([text]);
      }
      text = 'purged';
      expect((await admin('purge', 'POST', { urls: [`${at.url}/page`] })).status).toBe(200);
      expect(await pages()).toEqual(['purged']);
      text = 'all purged';
      expect((await admin('purge', 'POST', { all: true })).status).toBe(200);
      expect(await pages()).toEqual(['all purged']);
      origin.close();
      command.signalGroup('SIGINT');
      expect(await command.ended).toBe(0);
    });

    it('leave nothing behind when all or their starter are killed, and the state opens with one process', async () => {
      for (const victim of ['all', 'the starter']) {
        const command = runStart({ args });
        expect(await entryAt(await command.ready(), victim)).toMatch(/^20\d$/);
        const left = processesOfGroup(command.pid);
        if (victim === 'all') command.signalGroup('SIGKILL');
        else command.child.kill('SIGKILL');
        await waitUntil(() => !left.some(isRunning), { what: `all to end after ${victim} was killed` });
      }
      // By default there is one where only one can keep the limits of the configuration.
      const limited = join(folder, 'limited.json');
      const backends = [{ id: 'a', url: 'http://127.0.0.1:1', maxInFlight: 1 }];
      writeFileSync(limited, JSON.stringify({ pools: { web: { backends } } }));
      const alone = runStart({ args: [...args.slice(2), '--config', limited] });
      expect(await entryAt(await alone.ready())).toBe('the starter');
      expect(workerds(alone)).toHaveLength(1);
      const usual = await processesToRun(null, () => {});
      expect(alone.stderr().includes('roundel: running one process: ')).toBe(usual > 1);
    });
  },
);
