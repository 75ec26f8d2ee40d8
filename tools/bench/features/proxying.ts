// The features lab's rows on proxying: methods, bodies, streams, and writes on a cached route.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { watchMemory } from '../harness/process-usage.ts';
import { sampleSite } from '../harness/sample-site.ts';
import { BARE, type Feature, ROUNDEL, type Side, type Stage } from './feature.ts';
import { ETAG, EVENT, type Exchange, page, type Server, send, serialOf } from './requests.ts';

const NGINX_UPGRADE = `location /socket { proxy_pass http://cached; proxy_cache off;
  proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade; }`;
const LONG = { input: 'bytes', small: 1_000_000, quickSmall: 250_000, atOnce: 1 };
const HUGE_BYTES = 2 ** 30;

async function site(stage: Stage): Promise<Server> {
  const { pools } = sampleSite(await stage.origin());
  const routes = [
    { id: 'host', match: { paths: ['/host/*'] }, pool: 'host' },
    { id: 'cached', match: { paths: ['/cached/*'] }, cache: { enabled: true, maxObjectBytes: 100_000 } },
    { id: 'plain' },
  ].map((route) => ({ pool: 'plain', ...route }));
  const config = { pools: { ...pools, host: { ...pools.plain, passHost: true } }, routes };
  return { ...(await stage.edge('site', { config })), name: ROUNDEL };
}

async function bare(stage: Stage): Promise<Server> {
  const { pid, urlOf } = await stage.bare();
  return { name: BARE, pid, url: urlOf('pass-through') };
}

async function proxies(stage: Stage, own: Server, exchange: Exchange): Promise<Side[]> {
  const servers = [own, await bare(stage), ...(await stage.nginx('proxy'))];
  return servers.map(({ name, pid, url }) => ({ name, pid, run: () => send(url, exchange) }));
}

const proxied = (name: string, exchange: (size: number) => Exchange, more?: Partial<Feature>): Feature => ({
  name,
  input: 'bytes',
  small: 1_000,
  atOnce: 8,
  sides: async (stage, size) => proxies(stage, await site(stage), exchange(size)),
  ...more,
});

/** A proxy that holds a body in memory grows by its size, whereas garbage that awaits collection stays well below. */
const streamed = (name: string, exchange: (size: number) => Exchange) =>
  proxied(name, exchange, {
    ...LONG,
    async sides(stage, size) {
      const own = await site(stage);
      await stage.once(`memory of ${name}`, async () => {
        const watch = watchMemory(own.pid);
        await send(own.url, exchange(HUGE_BYTES));
        const grown = watch.stop() ?? 0;
        assert(grown < HUGE_BYTES / 4, `a body of ${HUGE_BYTES} bytes took ${grown} bytes of memory`);
      });
      return proxies(stage, own, exchange(size));
    },
  });

const write = (method: string) => (sends: number) => ({ ...page('plain', 10), method, sends });
const numbered = (count: number) => Array.from({ length: count }, (_, n) => [`x-${n}`, `value-${n}`]);

/** The saving of a write to an uncached URL must not come from skipping the purge of a cached one. */
async function checkPostPurges(url: string): Promise<void> {
  const cached = page('cached/written');
  // Requests at the same time take several connections, and so reach several processes.
  const serials = () => Promise.all(Array.from({ length: 8 }, () => serialOf(url, cached)));
  const before = [...(await serials()), ...(await serials())];
  assert(new Set(before).size < before.length, 'the page is not cached');
  await send(url, { ...cached, method: 'POST', sends: 1 });
  const stale = (await serials()).filter((serial) => before.includes(serial));
  assert.equal(stale.length, 0, 'a page is served as it was before a POST to its URL');
}

const postOnCachedRoute = (processes: number, ratioMin?: number) =>
  proxied(`post-cached-${processes}`, write('POST'), {
    goals: ratioMin === undefined ? {} : { ratioMin },
    async sides(stage, size) {
      const edge = await stage.edge(`${processes}`, { origins: [await stage.origin()], processes });
      await checkPostPurges(edge.url);
      return proxies(stage, { ...edge, name: ROUNDEL }, write('POST')(size));
    },
  });

async function echoing({ bed }: Stage, { name, pid, url }: Server, bytes: number): Promise<Side> {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/socket`);
  bed.keep({ stop: () => socket.terminate() });
  await once(socket, 'open');
  const run = async (n: number) => {
    const message = Buffer.alloc(bytes, n);
    socket.send(message);
    assert(message.equals((await once(socket, 'message'))[0]), 'the echo differs');
  };
  return { name, pid, run };
}

export const PROXYING: readonly Feature[] = [
  proxied('get', (size) => page('plain', size)),
  proxied('get-pass-host', (size) => page('host', size)),
  proxied('head', (size) => ({ ...page('plain', size), method: 'HEAD', bytes: 0, has: { etag: ETAG } })),
  proxied('get-304', (size) => ({ path: `/plain/${size}`, headers: { 'if-none-match': ETAG }, status: 304 })),
  proxied('post', write('POST')),
  proxied('put', write('PUT')),
  proxied('headers', (count) => ({ ...page('plain'), headers: Object.fromEntries(numbered(count)) }), {
    input: 'headers',
    small: 1,
  }),
  proxied(
    'cookies',
    (count) => ({
      ...page('plain'),
      headers: {
        cookie: numbered(count)
          .map((pair) => pair.join('='))
          .join('; '),
      },
    }),
    { input: 'cookies', small: 2 },
  ),
  streamed('upload', write('PUT')),
  streamed('upload-chunked', (size) => ({
    ...write('PUT')(size),
    headers: { 'transfer-encoding': 'chunked' },
  })),
  streamed('download', (size) => page('plain', size)),
  streamed('download-too-large-to-cache', (size) => page('cached/large', size)),
  streamed('download-grows-too-large', (size) => page('cached/chunked', size)),
  proxied('event-stream', (count) => ({ path: `/events/${count}`, bytes: count * EVENT.length }), {
    input: 'events',
    small: 1,
  }),
  {
    name: 'websocket',
    input: 'bytes',
    small: 1_000,
    async sides(stage, size) {
      const servers = [await site(stage), await bare(stage), ...(await stage.nginx('cache', NGINX_UPGRADE))];
      return Promise.all(servers.map((server) => echoing(stage, server, size)));
    },
  },
  postOnCachedRoute(1),
  postOnCachedRoute(3, 0.11),
  postOnCachedRoute(8, 0.09),
];
