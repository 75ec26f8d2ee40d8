// The dashboard's address: that of `roundel start`, that of `roundel dashboard`, and ROUNDEL_ADMIN_HOST.
// @module-tag slow

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import type { Session } from '../../../core/control-plane/api/common.ts';
import { openDashboard } from '../../../local/dashboard/own-dashboard.ts';
import { repository } from '../../../local/support/repository.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { temporaryFolder } from '../../../tools/bench/harness/temporary-folder.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { startService } from '../../support/local/service.ts';
import { dashboardOf, endAllStarts, runStart } from '../../support/local/start-command.ts';
import { onlyIf } from '../../support/runner/only-if.ts';

const HTML = { headers: { accept: 'text/html' } };
const WITH_RESTARTS = onlyIf(await canSharePorts(), 'needs shared ports');

afterEach(endAllStarts);

const runDashboard = (...args: string[]) =>
  runStart({ command: [process.execPath, join(repository, 'local/cli.ts'), 'dashboard'], args });

/** Signs in, and returns a function that gives the status of a call with that session. */
async function signIn(dashboard: string, token: string) {
  const opened = await fetch(`${dashboard}session`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
  });
  const headers = { authorization: `Session ${((await opened.json()) as Session).credential}` };
  return async (at = dashboard) => (await fetch(`${at}v1/config`, { headers })).status;
}

async function listen(handle: RequestListener): Promise<number> {
  const server = createServer(handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

it(
  'stays through a restart, and is beside an IP address that serves the API and the site',
  WITH_RESTARTS,
  async (test) => {
    const service = await startService(test, { env: { ROUNDEL_ADMIN_HOST: '127.0.0.1' } });
    const dashboard = dashboardOf(service.command.stdout());
    const old = `http://127.0.0.1:${service.port}/_roundel/`;
    const callWithSession = await signIn(dashboard, service.token);
    const expectServed = async () => {
      expect([await callWithSession(), await callWithSession(old)]).toEqual([200, 401]);
      expect(await (await fetch(old, HTML)).text()).toContain(`href="${dashboard}"`);
      expect((await service.call('/version')).body).toBe('one');
    };
    await expectServed();
    expect((await service.restart()).status).toBe(0);
    await expectServed();

    const command = runDashboard('--state', service.state);
    await command.ready();
    expect(await (await signIn(dashboardOf(command.stdout()), service.token))()).toBe(200);
  },
);

it('is a dedicated host name, which serves no route, and the loopback port besides', async (test) => {
  const env = { ROUNDEL_ADMIN_HOST: 'admin.test', ROUNDEL_PREFIX: '/ops' };
  const { command, port, token } = await startService(test, { env });
  const send = (host: string, path: string, headers = {}, method = 'GET') =>
    requestEdge(`http://127.0.0.1:${port}`, host, { path, headers, method });
  expect((await send('admin.test', '/ops/page/main.js')).status).toBe(200);
  for (const host of ['admin.test', 'Admin.Test.:8443']) {
    for (const path of ['/version', '/ops/../version']) expect((await send(host, path)).status).toBe(404);
  }
  expect(String((await send('www.test', '/version')).body)).toBe('one');
  const update = await send('admin.test', '/sw.js', { 'service-worker': 'script' });
  expect(update.headers['clear-site-data']).toBe('"storage"');

  const authorization = `Bearer ${token}`;
  const signInFrom = async (origin: string) =>
    (await send('admin.test', '/ops/session', { authorization, origin }, 'POST')).status;
  // The second is a proxy that leads a path of the site to the admin host.
  expect([await signInFrom('https://admin.test'), await signInFrom('https://www.test')]).toEqual([200, 403]);

  const dashboard = dashboardOf(command.stdout());
  expect(await (await signIn(dashboard, token))()).toBe(200);
  const body = JSON.stringify({ url: 'http://admin.test/version' });
  const explained = await fetch(`${dashboard}v1/explain`, {
    method: 'POST',
    headers: { authorization },
    body,
  });
  expect(await explained.json()).toMatchObject({ cache: { reason: 'control-plane' } });
});

it('keeps its port for the next start, unless that is taken', async () => {
  const statePath = temporaryFolder('dashboard');
  const portOfAStart = async () => {
    const dashboard = await openDashboard({
      statePath,
      prefix: '/_roundel',
      inheritedPort: undefined,
      notify() {},
    });
    await dashboard.serve({ urls: [], admin: { adminHost: undefined, tokens: [] } });
    dashboard.close();
    return dashboard.port;
  };
  const first = await portOfAStart();
  expect(await portOfAStart()).toBe(first);
  const file = join(statePath, 'dashboard-port');
  for (const text of [await listen(() => {}), 'damaged'].map(String)) {
    writeFileSync(file, text);
    const port = String(await portOfAStart());
    expect([port === text, readFileSync(file, 'utf8').trim()]).toEqual([false, port]);
  }
});

it('`roundel dashboard` refuses a site, a proxy that removes its header, and a port in use', async () => {
  const problem = JSON.stringify({
    type: 'urn:roundel:problem:unauthorized',
    title: 'No',
    status: 401,
    detail: 'No',
  });
  const port = await listen(({ url = '' }, response) => {
    if (url.startsWith('/edge/')) response.setHeader('sec-roundel-dashboard', '?1');
    if (url.startsWith('/site/')) response.end('a page');
    else response.writeHead(401).end(problem);
  });
  for (const [path, cause] of [
    ['site', 'not an edge'],
    ['proxied', 'lacks the header'],
    ['edge', 'EADDRINUSE'],
  ] as const) {
    const command = runDashboard('--url', `http://127.0.0.1:${port}/${path}`, '--port', String(port));
    expect([await command.ended, command.stderr()]).toEqual([1, expect.stringContaining(cause)]);
  }
});
