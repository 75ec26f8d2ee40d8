// A client that closes its connection in the orderly way, which workerd does not notice: its request to the backend is
// cancelled, unless that fills the cache.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { dirname } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { canCallOnSockets } from '../../../local/workerd/socket-calls.ts';
import { startNeighbour } from '../../../tools/bench/harness/neighbours/neighbour.ts';
import { FRONT_PROXIES } from '../../../tools/bench/overload/front-proxies.ts';
import { openConnection, openWebSocket } from '../../support/local/service.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { LONG_TIMEOUTS, waitUntil } from '../../support/wait-until.ts';

/** By URL. The origin ends no response by itself. */
const held = new Map<string, ServerResponse[]>();
const upgraded = new Map<string, Socket>();
const HEADS = {
  events: { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' },
  short: { 'Content-Length': 9, 'Cache-Control': 'no-store' },
};
const origin = createServer((request, response) => {
  const url = request.resume().url ?? '';
  if (url === '/plain/ok' || request.headers['x-visitor']) return void response.end();
  held.set(url, [...(held.get(url) ?? []), response]);
  if (url.includes('events')) response.writeHead(200, HEADS.events).write('data: hello\n\n');
  if (url.includes('short')) response.writeHead(200, HEADS.short).flushHeaders();
}).on('upgrade', ({ url = '', headers }, socket: Socket) => {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = `Sec-WebSocket-Accept: ${createHash('sha1').update(key).digest('base64')}`;
  upgraded.set(url, socket.on('error', () => {}).resume());
  socket.write(`HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n${accept}\r\n\r\n`);
});

const head = (method: string, path: string, fields = '') =>
  `${method} ${path} HTTP/1.1\r\nHost: edge\r\n${fields}\r\n`;
const post = (path: string, bytes = 2) =>
  head('POST', path, `Content-Length: ${bytes}\r\n`) + 'x'.repeat(bytes);

/** Resolves when the origin has the request, and the client has read all that it gets. */
async function send(port: number, text: string) {
  const path = text.split(' ')[1] ?? '';
  const before = held.get(path)?.length ?? 0;
  const client = await openConnection(port, text);
  const response = await waitUntil(() => held.get(path)?.[before]);
  if (path.includes('events')) await waitUntil(() => client.received().includes('hello'));
  return { ...client, response };
}

describe(
  'a client that closes',
  onlyIf(defaultWorld === 'plain' && canCallOnSockets, 'needs the supervisor, on Linux'),
  () => {
    let product: Product;
    let port: number;

    beforeAll(async () => {
      await once(origin.listen(0, '127.0.0.1'), 'listening');
      const backends = ['a', 'b'].map((id) => ({
        id,
        url: `http://127.0.0.1:${(origin.address() as AddressInfo).port}`,
      }));
      product = await startProduct({
        mocks: 0,
        config: () => ({
          pools: {
            web: { backends, timeouts: LONG_TIMEOUTS },
            piped: { backends, timeouts: { ...LONG_TIMEOUTS, idleMs: 0 } },
            frozen: { backends: backends.slice(1), timeouts: { attemptMs: 15_000 }, fallbackPool: 'web' },
            late: { backends, timeouts: { attemptMs: 15_000 } },
          },
          routes: [
            { id: 'cached', match: { paths: ['/cached/*'] }, pool: 'web', cache: { enabled: true } },
            { id: 'piped', match: { paths: ['/piped/*'] }, pool: 'piped' },
            { id: 'plain', match: { paths: ['/plain/*'] }, pool: 'web', response: { exposeBackend: true } },
            { id: 'frozen', match: { paths: ['/frozen/*'] }, pool: 'frozen' },
            { id: 'late', match: { paths: ['/late/*'] }, pool: 'late', cache: { enabled: true } },
            { id: 'ready', respond: { body: 'for the start of a proxy' } },
          ],
        }),
      });
      port = Number(new URL(product.url).port);
    });
    afterAll(async () => {
      await product?.stop();
      for (const socket of upgraded.values()) socket.destroy();
      origin.close().closeAllConnections();
    });

    // Backends that respond to nobody would be taken for frozen.
    beforeEach(async () => {
      const responded = new Set();
      await waitUntil(
        async () =>
          responded.add((await fetch(`${product.url}/plain/ok`)).headers.get('roundel-backend')).size === 2,
      );
    });

    it('ends its request and its connection, and harms no other client and no backend', async () => {
      const requestsOf = (name: string) => [
        ...Array.from({ length: 12 }, (_, i) => head('GET', `/plain/poll-${i}/${name}`)),
        head('GET', `/plain/short/${name}`),
        ...['plain', 'piped', 'cached'].flatMap((route) => [
          head('GET', `/${route}/events/${name}`),
          post(`/${route}/write/${name}`),
          post(`/${route}/upload/${name}`, 2_000_000),
        ]),
      ];
      const staying = await Promise.all(requestsOf('stays').map((text) => send(port, text)));
      const leaving = await Promise.all(requestsOf('leaves').map((text) => send(port, text)));
      // Only half, so that the client sees the edge close its side.
      for (const { socket } of leaving) socket.end();
      const isLeft = ({ socket, response }: (typeof leaving)[number]) => !socket.closed || !response.closed;
      await expect
        .poll(() => leaving.filter(isLeft).map(({ response }) => response.req.url), { timeout: 120_000 })
        .toEqual([]);
      const unanswered = leaving.filter(({ response }) => !response.headersSent);
      expect(new Set(unanswered.map(({ received }) => received()))).toEqual(new Set(['']));
      expect(staying.filter(({ socket, response }) => socket.closed || response.closed)).toEqual([]);
      expect([...held].filter(([, responses]) => responses.length > 1)).toEqual([]);
      const { events } = await product.api.events();
      expect(events.filter(({ type }) => /^(backend-(?!healthy)|pool-|circuit-)/.test(type))).toEqual([]);
      for (const { socket } of staying) socket.resetAndDestroy();
    });

    it('still fills the cache, and purges the page that the response to its write names', async () => {
      const get = head('GET', '/cached/page');
      const [filling, control] = [await send(port, get), await send(port, post('/plain/control'))];
      for (const { socket } of [filling, control]) socket.end();
      await waitUntil(() => control.response.closed);
      filling.response.writeHead(200, { 'Cache-Control': 'max-age=600' }).end('old');
      const hit = await openConnection(port, get);
      await waitUntil(() => hit.received().includes('old'));
      expect(held.get('/cached/page')).toHaveLength(1);

      // The edge has noticed that the writer has left by the time it has noticed two later clients.
      const write = await send(port, post('/plain/comment'));
      write.socket.end();
      for (const path of ['/plain/later', '/plain/last']) {
        const later = await send(port, head('GET', path));
        later.socket.end();
        await waitUntil(() => later.response.closed);
      }
      expect(write.response.closed).toBe(false);
      write.response.writeHead(303, { Location: '/cached/page' }).end();
      await waitUntil(() => write.socket.closed);
      (await send(port, get)).response.end();
    });

    it('ends a poll on a route with a cache, if its client is signed in or its URL is uncacheable', async () => {
      const poll = head('GET', '/cached/poll');
      const first = await send(port, poll);
      first.response.writeHead(200, { 'Cache-Control': 'no-store' }).end('news');
      await waitUntil(() => first.received().includes('news'));
      // Twice, since a cancelled fetch must not make the edge forget that.
      for (const text of [poll, poll, head('GET', '/cached/inbox', 'Authorization: Bearer a\r\n')]) {
        const { socket, response } = await send(port, text);
        socket.end();
        await waitUntil(() => socket.closed && response.closed);
      }
    });

    it('does not keep a frozen backend from being ejected', { tags: 'slow' }, async () => {
      const leave = async (count: number) => {
        const clients = await Promise.all(
          Array.from({ length: count }, () =>
            send(port, head('GET', `/frozen/${held.size}-${++polls}`, `User-Agent: ${polls}\r\n`)),
          ),
        );
        for (const { socket } of clients) socket.end();
        await waitUntil(() => clients.every(({ response }) => response.closed));
      };
      let polls = 0;
      const types = async () =>
        (await product.api.events()).events
          .filter(({ subject }) => subject === 'frozen/b')
          .map(({ type }) => type);
      // A retest needs a page that three clients have got. It lacks their headers, so it gets no response.
      for (const client of 'xyz')
        await fetch(`${product.url}/frozen/page`, { headers: { 'user-agent': client, 'x-visitor': client } });
      await leave(3);
      expect(await types()).not.toContain('origin-timeout');
      await leave(5);
      await waitUntil(async () => (await types()).includes('backend-ejected'));
    });

    it('purges a page again that was stored before its cancelled write was carried out', {
      tags: 'slow',
    }, async () => {
      const write = await send(port, post('/late/page'));
      write.socket.end();
      await waitUntil(() => write.socket.closed);
      const get = head('GET', '/late/page');
      const early = await send(port, get);
      early.response.writeHead(200, { 'Cache-Control': 'max-age=3600' }).end('old');
      await waitUntil(() => early.received().includes('old'));
      await waitUntil(
        async () => {
          const again = await openConnection(port, get);
          await waitUntil(() => again.received().includes('old') || held.get('/late/page')?.[2]);
          again.socket.resetAndDestroy();
          return held.get('/late/page')?.[2];
        },
        { pollMs: 500 },
      );
    });

    async function expectCancelled(at: number, name: string): Promise<void> {
      const texts = [
        head('GET', `/plain/poll/${name}`),
        head('GET', `/piped/events/${name}`),
        post(`/plain/write/${name}`),
      ];
      const clients = await Promise.all(texts.map((text) => send(at, text)));
      const webSocket = await openWebSocket(at, `/plain/socket/${name}`);
      const isOpen = () => [
        ...clients.map(({ response }) => !response.closed),
        !upgraded.get(`/plain/socket/${name}`)?.readableEnded,
      ];
      expect(isOpen()).toEqual([true, true, true, true]);
      for (const { socket } of [...clients, webSocket]) socket.destroy();
      await expect.poll(isOpen, { timeout: 120_000 }).toEqual([false, false, false, false]);
    }

    it('ends a poll, a stream, a write and a WebSocket', () => expectCancelled(port, 'direct'));

    for (const recipe of FRONT_PROXIES) {
      it(`ends them behind ${recipe.name}`, { ...needs(recipe.command), tags: 'slow' }, async (test) => {
        const proxy = await startNeighbour(recipe, product.url, dirname(programPath(recipe.command)));
        if ('reason' in proxy) throw new Error(proxy.reason);
        test.onTestFinished(proxy.stop);
        await expectCancelled(Number(new URL(proxy.urls.get('proxy') ?? '').port), recipe.command);
      });
    }
  },
);
