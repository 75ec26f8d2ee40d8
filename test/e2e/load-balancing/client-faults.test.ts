// What clients do to their own uploads and downloads counts against no backend, in any of the product's accounts.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SLICE_BYTES } from '../../../core/cache/storing/slices.ts';
import { HELD_UP_MS } from '../../../core/load-balancing/attempts/fault.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { type LocalServer, startLocalServer } from '../../support/origins/local-server.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const PIECE = Buffer.alloc(262_144);
const UPLOAD = `Content-Length: 9000000\r\n\r\n${'x'.repeat(200_000)}`;

interface Exchange {
  readonly client: Socket;
  readonly origin: ServerResponse;
}

/** Each gets a request that the origin has received, and ends it. */
const CLIENTS: Record<string, (exchange: Exchange) => Promise<void>> = {
  async 'post-cancelled'({ client, origin }) {
    origin.writeHead(200).write('started');
    await once(client, 'data');
    client.destroy();
    await once(origin, 'close');
  },
  async 'post-aborted'({ client, origin }) {
    client.end().resume();
    await once(origin, 'close');
  },
  async 'post-dropped'({ client, origin }) {
    await outlast(3 * HELD_UP_MS);
    origin.destroy();
    expect(String(await once(client, 'data'))).toMatch(/^HTTP\/1.1 408/);
  },
  async 'post-rejected'({ client, origin }) {
    await outlast(3 * HELD_UP_MS);
    origin.writeHead(502).end();
    await once(client, 'data');
  },
  'get-paused': pause,
  'get-piped': pause,
  'get-cached': pause,
};

/** Like nginx's `send_timeout`, the origin closes a connection that takes no more bytes. */
async function pause({ client, origin }: Exchange): Promise<void> {
  origin.writeHead(200, { 'cache-control': 'max-age=60' });
  for (let isTaken: unknown = true; isTaken;)
    isTaken = origin.write(PIECE) || (await Promise.race([once(origin, 'drain'), outlast(3 * HELD_UP_MS)]));
  origin.destroy();
  await once(client.resume(), 'close');
}

const FILM_BYTES = 8 * SLICE_BYTES;

/** Sends all slices but the last. */
function sendFilm(range: string | undefined, response: ServerResponse): void {
  const [first, last] = [Number(range?.match(/\d+/)), FILM_BYTES - SLICE_BYTES - 1];
  if (range === undefined || first > last) return void response.destroy();
  const headers = { etag: '"a"', 'cache-control': 'max-age=600', 'content-length': last - first + 1 };
  response.writeHead(206, { ...headers, 'content-range': `bytes ${first}-${last}/${FILM_BYTES}` });
  response.end(Buffer.alloc(last - first + 1));
}

/** Each of these pools first serves a page to enough clients for a retest. */
const RETESTED = [...Object.keys(CLIENTS), 'get-control', 'film', 'post-unread'];
const CLIENTS_OF_PAGE = ['x', 'y', 'z'];
const PAGE_VIEWS = RETESTED.length * CLIENTS_OF_PAGE.length;

let server: LocalServer;
let product: Product;
const received = new Map<string, ServerResponse>();

beforeAll(async () => {
  server = await startLocalServer((request, response) => {
    const { url = '', headers } = request;
    request.on('error', () => {});
    if (url !== '/post-unread') request.resume();
    if (url.startsWith('/limited/')) response.writeHead(headers['user-agent'] === 'Bot' ? 503 : 200).end();
    else if (url === '/film') sendFilm(headers.range, response);
    // Retests fail, so that any failure that counts against a backend ejects it.
    else if (url === '/' || url.endsWith('-page')) response.writeHead(headers['x-visitor'] ? 200 : 500).end();
    else received.set(url, response);
  });
  const names = [...RETESTED, 'limited'];
  const poolOf = (name: string) => ({
    backends: ['a', 'b'].map((id) => ({
      id,
      url: name === 'limited' ? `${server.url}/limited` : server.url,
    })),
    outlier:
      name === 'limited' ? {} : { consecutiveGatewayErrors: 1, consecutiveLocalErrors: 1, deviation: 0 },
    ...(name === 'limited' && { fallbackPool: 'film' }),
    timeouts: {
      idleMs: name === 'get-piped' ? 0 : 600_000,
      attemptMs: name === 'post-unread' ? 500 : 600_000,
    },
  });
  product = await startProduct({
    mocks: 0,
    config: () => ({
      pools: Object.fromEntries(names.map((name) => [name, poolOf(name)])),
      routes: names.map((id) => ({
        id,
        pool: id,
        match: { paths: [`/${id}*`] },
        response: { exposeBackend: true },
        cache: {
          enabled: ['get-cached', 'film'].includes(id),
          maxObjectBytes: 100_000,
          maxSlicedBytes: id === 'film' ? FILM_BYTES : 0,
        },
      })),
    }),
  });
  for (const name of RETESTED)
    for (const client of CLIENTS_OF_PAGE) {
      const headers = { 'user-agent': client, 'x-visitor': client };
      expect((await fetch(`${product.url}/${name}-page`, { headers })).status).toBe(200);
    }
});

afterAll(async () => {
  server?.stop();
  await product?.stop();
});

async function play(name: string, act: (exchange: Exchange) => Promise<void>): Promise<void> {
  const client = connect(Number(new URL(product.url).port), '127.0.0.1').on('error', () => {});
  const isPost = name.startsWith('post');
  client.write(`${isPost ? 'POST' : 'GET'} /${name} HTTP/1.1\r\nHost: a.test\r\n${isPost ? UPLOAD : '\r\n'}`);
  await act({ client, origin: await waitUntil(() => received.get(`/${name}`)) });
  client.destroy();
}

describe('clients that abort, stall or pause', () => {
  it('are not taken for failures, unlike an origin that breaks a body off by itself', async () => {
    await Promise.all(Object.entries(CLIENTS).map(([name, act]) => play(name, act)));
    await play('get-control', async ({ client, origin }) => {
      origin.writeHead(200).write('started');
      await once(client, 'data');
      // Time in which the backend is silent is no pause of the client.
      await outlast(2 * HELD_UP_MS);
      origin.destroy();
      await once(client, 'close');
    });
    const { totals } = await waitUntil(async () => {
      const stats = await product.api.stats();
      return stats.totals.requests === PAGE_VIEWS + 8 && stats.totals.truncated ? stats : null;
    });
    expect(totals).toMatchObject({ statuses: { 200: PAGE_VIEWS + 5, 408: 1, 499: 2 }, truncated: 1 });
    const blamed = await waitUntil(async () => {
      const { events } = await product.api.events();
      const pools = events.flatMap(({ type, isTrouble, subject }) =>
        isTrouble && type !== 'config-doubtful' ? subject.split('/')[0] : [],
      );
      return events.some(({ type }) => type === 'backend-ejected') ? new Set(pools) : null;
    });
    expect(blamed).toEqual(new Set(['get-control']));
    const failedAttempts = /^roundel_origin_attempts_total.*outcome="(?:origin-|server-error).* [1-9]/m;
    expect(await product.api.metrics()).not.toMatch(failedAttempts);
    expect(await product.api.metrics()).toMatch(/^roundel_origin_attempts_total.*outcome="given-up".* 1$/m);
  });

  it('do not excuse a backend that fails a later slice', async () => {
    const client = connect(Number(new URL(product.url).port), '127.0.0.1').on('error', () => {});
    client.write('GET /film HTTP/1.1\r\nHost: a.test\r\nRange: bytes=0-\r\n\r\n');
    await once(client, 'readable');
    await outlast(3 * HELD_UP_MS);
    await once(client.resume(), 'close');
    await waitUntil(async () =>
      /^roundel_truncated_responses_total.*route="film"/m.test(await product.api.metrics()),
    );
  });
});

it('ejects no backend for a client that all of them turn away', async () => {
  const send = (i: number, agent: string) =>
    requestEdge(product.url, 'a.test', { path: `/limited/${i}`, headers: { 'User-Agent': agent } });
  const poolFor = async (agent: string) =>
    String((await send(0, agent)).headers['roundel-backend']).split('/')[0];
  expect(await poolFor('Browser')).toBe('limited');
  for (let i = 0; i < 30; i++) expect((await send(i, 'Bot')).status).toBe(503);
  expect(await poolFor('Browser')).toBe('limited');
});

it('times out on a backend that leaves a large upload unread', async () => {
  const client = connect(Number(new URL(product.url).port), '127.0.0.1').on('error', () => {});
  client.write('POST /post-unread HTTP/1.1\r\nHost: a.test\r\nContent-Length: 30000000\r\n\r\n');
  client.write(Buffer.alloc(30_000_000));
  expect(String(await once(client, 'data'))).toMatch(/^HTTP\/1.1 504/);
  client.destroy();
});
