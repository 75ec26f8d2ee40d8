// The start command in front of an origin whose responses the test releases, for tests of signals and host faults.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { callEdge, clientOf } from '../../../local/workerd/call-edge.ts';
import { commandOf, parentOf } from '../../../local/workerd/process-table.ts';
import { LONG_TIMEOUTS, waitUntil } from '../wait-until.ts';
import { processesOfGroup } from './processes-of-group.ts';
import { type RunInput, runStart } from './start-command.ts';

const HOST = '127.0.0.1';
const UPGRADE = 'Upgrade: websocket\r\nConnection: Upgrade\r\n';
/** A close frame with the code 1012. */
export const RESTART_FRAME = '\x88\x02\x03\xf4';

/** `/version` returns `version`; everything else goes through the cache to the origin. */
const configOf = (originPort: number, version: string) => ({
  pools: { web: { backends: [{ id: 'a', url: `http://${HOST}:${originPort}` }], timeouts: LONG_TIMEOUTS } },
  routes: [
    { id: 'version', match: { paths: ['/version'] }, respond: { body: version } },
    { id: 'all', pool: 'web', cache: { enabled: true } },
  ],
});

/** The origin holds requests below `/held`, and corks such handshakes. Everything is removed when the test ends. */
export async function startService({ onTestFinished }: TestContext, input: Partial<RunInput> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-service-'));
  const held: ServerResponse[] = [];
  const origin = createServer((request, response) => {
    response.setHeader('Cache-Control', 'max-age=600');
    if (request.url?.startsWith('/held')) held.push(response);
    else response.end('origin');
  }).listen(0, HOST);
  const upgraded: Socket[] = [];
  origin.on('upgrade', ({ url, headers }, socket: Socket) => {
    const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const accept = createHash('sha1').update(key).digest('base64');
    upgraded.push(socket.on('error', () => {}));
    if (url?.startsWith('/held')) socket.cork();
    socket.write(`HTTP/1.1 101 OK\r\n${UPGRADE}Sec-WebSocket-Accept: ${accept}\r\n\r\n`);
  });
  await once(origin, 'listening');
  const configFile = join(folder, 'config.json');
  const state = join(folder, 'state');
  const accessLog = join(folder, 'access.log');
  const writeConfig = (version: string) =>
    writeFileSync(configFile, JSON.stringify(configOf((origin.address() as AddressInfo).port, version)));
  writeConfig('one');
  const files = ['--config', configFile, '--state', state, '--access-log', accessLog];
  const defaults = '--port 0 --redis-port 0 --no-mocks --processes 1 --drain-seconds 3600'.split(' ');
  const command = runStart({ folder, ...input, args: [...files, ...defaults, ...(input.args ?? [])] });
  onTestFinished(async () => {
    command.signalGroup('SIGKILL');
    await command.ended;
    for (const socket of upgraded) socket.destroy();
    origin.close().closeAllConnections();
    rmSync(folder, { recursive: true, force: true });
  });
  const { url, token } = await command.ready();
  const port = Number(new URL(url).port);
  const call = (path: string, method = 'GET', body = '', headers = {}) =>
    callEdge({ host: HOST, port, path, method, body, headers, timeoutMs: 120_000 });
  const bearer = { Authorization: `Bearer ${token}` };
  const admin = (path: string, method?: string, body?: string) =>
    call(`/_roundel/v1/${path}`, method, body, bearer);
  const api = clientOf((path, { method, body } = {}) => call(`/_roundel${path}`, method, body, bearer));
  const workerd = (number: number): number => {
    const file = number === 0 ? 'workerd.capnp' : `workerd.capnp.${number}`;
    const pid = processesOfGroup(command.pid).find((pid) => commandOf(pid)?.endsWith(file));
    if (pid === undefined) throw new Error(`Process ${number} is not running`);
    return pid;
  };
  const cli = (args: readonly string[], env = {}) =>
    new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) => {
      const all = [join(repository, 'local/cli.ts'), ...args, '--state', state];
      execFile(process.execPath, all, { env: { ...process.env, ...env } }, (error, stdout, stderr) =>
        resolve({ status: error?.code ?? 0, stdout, stderr }),
      );
    });
  return {
    cli,
    command,
    folder,
    state,
    configFile,
    accessLog,
    held,
    upgraded,
    port,
    token,
    writeConfig,
    call,
    admin,
    api,
    workerd,
    /** Runs `roundel restart`. */
    restart: (args: readonly string[] = [], env = {}) =>
      cli(['restart', ...args], env).then(({ status, stderr }) => ({ status, stderr })),
    starter: parentOf(workerd(0)) ?? command.pid,
    redisPort: Number(/redis-cli -p (\d+)/.exec(command.stdout())?.[1]),
    /** Returns "TYPE SUBJECT" for each event whose type starts with `prefix`, sorted. */
    async events(prefix: string): Promise<string[]> {
      const { events } = await api.events();
      return events
        .map(({ type, subject }) => `${type} ${subject}`)
        .filter((text) => text.startsWith(prefix))
        .sort();
    },
  };
}

/** A connection that sends `text` and stays open until the edge closes it. */
export async function openConnection(port: number, text: string) {
  const socket = connect(port, HOST);
  let received = '';
  socket
    .on('error', () => {})
    .on('data', (data) => {
      received += data;
    });
  await once(socket, 'connect');
  socket.write(text);
  return { socket, received: () => received };
}

export function webSocketRequest(path = '/ws', headers = ''): string {
  const key = `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n`;
  return `GET ${path} HTTP/1.1\r\nHost: edge\r\n${UPGRADE}${key}${headers}\r\n`;
}

/** A WebSocket that sends nothing. `frames` has one character for each byte after the handshake. */
export async function openWebSocket(port: number, path = '/ws', headers = '') {
  const { socket, received } = await openConnection(port, webSocketRequest(path, headers));
  socket.setEncoding('latin1');
  await waitUntil(() => received().includes('\r\n\r\n'));
  if (!received().startsWith('HTTP/1.1 101')) throw new Error(received());
  return { socket, frames: () => received().replace(/^.*?\r\n\r\n/s, '') };
}

/** Whether a new connection ends without a response. Does not resolve while it waits in the accept queue. */
export const isRefused = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, HOST, () => socket.write('PING\r\n\r\n'));
    socket.on('error', () => {}).on('close', () => resolve(socket.bytesRead === 0));
    socket.on('data', () => socket.destroy());
  });
