// Writes whose client resets the connection. HAProxy does that for a visitor who has left.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNeighbour } from '../../../tools/bench/harness/neighbours/neighbour.ts';
import { FRONT_PROXIES } from '../../../tools/bench/overload/front-proxies.ts';
import { openConnection } from '../../support/local/service.ts';
import { startProduct } from '../../support/product/product.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { LONG_TIMEOUTS, waitUntil } from '../../support/wait-until.ts';

/** A method, and what follows the Host header. Two more than may go on without their clients. */
const WRITES = [
  ['POST', 'Content-Length: 1\r\n\r\nx'],
  ['POST', 'Content-Length: 0\r\n\r\n'],
  ['PUT', `Content-Length: 500000\r\n\r\n${'x'.repeat(500_000)}`],
  ['PATCH', 'Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n'],
  ['DELETE', '\r\n'],
].flatMap((write) => [write, write]);

/** Its pages are cacheable, and show `version`. It responds to no write by itself. */
async function startSite() {
  const site = { url: '', version: 'old', writes: [] as ServerResponse[] };
  const origin = createServer((request, response) => {
    if (request.method === 'GET')
      response.writeHead(200, { 'Cache-Control': 'max-age=600' }).end(site.version);
    else request.resume().on('end', () => site.writes.push(response));
  });
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => origin.close().closeAllConnections());
  const backends = [{ id: 'a', url: `http://127.0.0.1:${(origin.address() as AddressInfo).port}` }];
  const product = await startProduct({
    world: 'plain',
    mocks: 0,
    config: () => ({
      pools: { web: { backends, timeouts: LONG_TIMEOUTS } },
      routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
    }),
  });
  onTestFinished(() => product.stop());
  return Object.assign(site, { url: product.url });
}

async function expectPurges(
  site: Awaited<ReturnType<typeof startSite>>,
  url: string,
  leave: 'destroy' | 'resetAndDestroy',
): Promise<void> {
  const read = async (path: string) => (await fetch(url + path)).text();
  const paths = [...WRITES.keys()].flatMap((i) => [`/${i}`, `/${i}/named`]);
  for (const path of paths)
    await waitUntil(async () => {
      const response = await fetch(url + path);
      await response.text();
      return response.headers.get('cache-status')?.includes('hit');
    });
  site.version = 'new';
  const { host, port } = new URL(url);
  const clients = await Promise.all(
    WRITES.map(([method, rest], i) =>
      openConnection(Number(port), `${method} /${i} HTTP/1.1\r\nHost: ${host}\r\n${rest}`),
    ),
  );
  await waitUntil(() => site.writes.length === WRITES.length);
  for (const { socket } of clients) socket[leave]();

  await waitUntil(() => site.writes.filter(({ closed }) => closed).length >= 2);
  const spared = site.writes.filter(({ closed }) => !closed);
  expect(spared).toHaveLength(8);
  const named = spared.map(({ req }) => `${req.url}/named`);
  for (const write of spared) write.writeHead(303, { Location: `${write.req.url}/named` }).end();
  const isPurged = (path: string) => !path.endsWith('/named') || named.includes(path);
  for (const path of paths.filter(isPurged)) await waitUntil(async () => (await read(path)) === 'new');
  expect(await Promise.all(paths.filter((path) => !isPurged(path)).map(read))).toEqual(['old', 'old']);
  expect(site.writes).toHaveLength(WRITES.length);
}

it('purge their URLs, and eight of them go on to purge what their responses name', async () => {
  const site = await startSite();
  await expectPurges(site, site.url, 'resetAndDestroy');
});

for (const recipe of FRONT_PROXIES.filter(({ command }) => command === 'haproxy')) {
  it('do so behind the example HAProxy', needs(recipe.command), async () => {
    const site = await startSite();
    const proxy = await startNeighbour(recipe, site.url, dirname(programPath(recipe.command)));
    if ('reason' in proxy) throw new Error(proxy.reason);
    onTestFinished(proxy.stop);
    await expectPurges(site, new URL(proxy.urls.get('proxy') ?? '').origin, 'destroy');
  });
}
