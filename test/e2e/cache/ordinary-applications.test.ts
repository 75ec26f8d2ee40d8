// The cache in its usual setup: behind a proxy that terminates TLS, and in front of ordinary applications.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { openRaw, rawExchange } from '../../support/clients/raw-http.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct, type World } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

const EDGE = 'edge.internal';

describe.each<World>(['plain', 'cloudflare'])('in the world "%s"', (world) => {
  let product: Product;
  const handlers = new Map<string, Handler>();
  const requestLog: string[] = [];
  /** One application for each first path segment. `requestLog` lists the requests. */
  const server = createServer((request, response) => {
    const { url = '' } = request;
    requestLog.push(`${request.method} ${url}`);
    const handler = handlers.get(url.split(/[/?]/)[1] ?? '');
    if (handler) handler(request, response);
    else response.writeHead(404).end();
  });
  beforeAll(async () => {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const keyed = (url: string) => ({
      backends: [{ id: 'only', url }],
      strategy: { type: 'consistent-hash' as const, key: ['header:x-user'] },
    });
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const config: ConfigDocument = {
      pools: {
        web: { backends: [{ id: 'only', url }] },
        old: keyed(`${url}/old`),
        new: keyed(`${url}/new`),
        pinned: { backends: [{ id: 'only', url }], affinity: { type: 'cookie', name: 'own' } },
      },
      routes: [
        {
          id: 'keeping',
          match: { paths: ['/keep/*'] },
          pool: 'web',
          cache: { enabled: true, setCookie: 'keep' },
        },
        {
          id: 'proxied',
          match: { paths: ['/sites/*'] },
          pool: 'web',
          cache: { enabled: true },
          request: { trustedProxies: ['127.0.0.0/8'] },
        },
        {
          id: 'split',
          match: { paths: ['/halves/*'] },
          split: [
            { pool: 'old', weight: 1 },
            { pool: 'new', weight: 1 },
          ],
          cache: { enabled: true },
        },
        {
          id: 'films',
          match: { paths: ['/films/*'] },
          pool: 'web',
          cache: { enabled: true, defaultTtlSeconds: 3600, maxObjectBytes: 400_000 },
        },
        { id: 'members', match: { paths: ['/members/*'] }, pool: 'pinned', cache: { enabled: true } },
        { id: 'rest', pool: 'web', cache: { enabled: true, requestDirectives: true } },
      ],
      shards: { count: 1, replicas: 1, regions: ['weur'] },
    };
    product = await startProduct({
      entry: TRACED_ENTRY,
      world,
      config,
      env: { ROUNDEL_AFFINITY_SECRET: 'of-the-test' },
    });
  });
  afterAll(async () => {
    await product?.stop();
    server.closeAllConnections();
    server.close();
  });

  const send = async (path: string, how: EdgeRequest = {}) => {
    const { status, headers, body } = await requestEdge(product.url, EDGE, { path, ...how });
    return { status, headers, text: body.toString(), cache: String(headers['cache-status']) };
  };
  const requestsFor = (path: string): number => requestLog.filter((line) => line === `GET ${path}`).length;
  const purge = async (selection: object) => {
    const response = await product.admin('/v1/purge', { method: 'POST', json: selection });
    return { status: response.status, ...((await response.json()) as object) };
  };

  describe('a session cookie', () => {
    beforeAll(() => {
      const page: Handler = ({ url, headers }, response) => {
        const isKnown = headers['if-none-match'] !== undefined;
        const maxAge = url?.includes('/short') ? 1 : 600;
        const cookie = { 'set-cookie': `session=of-${headers['x-who']}` };
        response.writeHead(isKnown ? 304 : 200, {
          'cache-control': `public, max-age=${maxAge}${url?.startsWith('/keep/') ? '' : ', no-cache="Set-Cookie"'}`,
          etag: '"1"',
          ...cookie,
        });
        response.end(isKnown ? undefined : 'logo');
      };
      handlers.set('cookies', page).set('keep', page);
    });
    const cookieOf = async (who: string, path: string, more: Record<string, string> = {}) => {
      const { status, headers, cache } = await send(path, { headers: { 'x-who': who, ...more } });
      return [status, cache.includes('; hit'), headers['set-cookie']?.join() ?? null];
    };

    it('goes only to the visitor whose request fetched the response, unless the route says otherwise', async () => {
      expect(await cookieOf('alice', '/cookies/logo')).toEqual([200, false, 'session=of-alice']);
      expect(await cookieOf('bob', '/cookies/logo')).toEqual([200, true, null]);
      await cookieOf('alice', '/keep/logo');
      expect(await cookieOf('bob', '/keep/logo')).toEqual([200, true, 'session=of-alice']);
    });

    it('in a 304 goes only to the visitor whose request caused it', async () => {
      const path = '/cookies/short';
      const refreshing = { 'cache-control': 'no-cache' };
      await cookieOf('alice', path);
      expect(await cookieOf('bob', path, refreshing)).toEqual([200, false, 'session=of-bob']);
      const withCopy = { ...refreshing, 'if-none-match': '"1"' };
      expect(await cookieOf('carol', path, withCopy)).toEqual([304, false, 'session=of-carol']);
      const [, , cookie] = await cookieOf('dave', path, { 'cache-control': 'max-stale=999' });
      expect(cookie).toBeNull();
      expect(requestsFor(path)).toBe(3);
    });
  });

  it("an application's cookies arrive byte for byte next to the affinity cookie", async () => {
    const cookies = [
      'a=1; Expires=Wed, 09 Jun 2038 10:18:14 GMT; Path=/',
      'quoted="x,y"; Path=/',
      'latin=caf\xe9;  Path=/ ;',
      'a=1; Path=/sub',
      'empty=',
    ];
    handlers.set('members', ({ headers }, response) => {
      response.writeHead(200, { 'set-cookie': cookies, 'x-got': headers.cookie ?? '' }).end();
    });
    const getPage = async (cookie: string) => {
      const request = `GET /members/x HTTP/1.1\r\nHost: ${EDGE}\r\nCookie: ${cookie}\r\nConnection: close\r\n\r\n`;
      const lines = (await rawExchange(product.url, request)).split('\r\n');
      const valuesOf = (name: string) =>
        lines
          .filter((line) => line.toLowerCase().startsWith(`${name}: `))
          .map((line) => line.slice(name.length + 2));
      return { set: valuesOf('set-cookie'), got: valuesOf('x-got')[0] };
    };
    const first = await getPage('q=1;w="a b";  e=2');
    expect(first).toEqual({ set: [...cookies, expect.stringMatching(/^own=/)], got: 'q=1;w="a b";  e=2' });
    const own = first.set.at(-1)?.split(';')[0];
    expect(await getPage(`q=1;w="a b"; ${own};  e=2`)).toEqual({ set: cookies, got: 'q=1;w="a b";  e=2' });
    expect((await getPage(`latin=caf\xe9; ${own}`)).got).toBe(`latin=caf\xe9; ${own}`);
  });

  it('each pool of a split has its own cached pages, and a purge reaches both', async () => {
    const handler: Handler = ({ url }, response) =>
      response.writeHead(200, { 'cache-control': 'public, max-age=600' }).end(url);
    handlers.set('old', handler).set('new', handler);
    const path = '/halves/page';
    const users = Array.from({ length: 12 }, (_, i) => `user-${i}`);
    const getPage = (user: string) => send(path, { headers: { 'x-user': user } });
    const halfOf = async (user: string) => {
      const json = { url: `http://${EDGE}${path}`, headers: { 'x-user': user } };
      const response = await product.admin('/v1/explain', { method: 'POST', json });
      const { pool, cache } = (await response.json()) as { pool: string; cache: { decision: string } };
      return { pool, cache: cache.decision };
    };
    for (const user of users) expect((await getPage(user)).text).toBe(`/${(await halfOf(user)).pool}${path}`);
    const pages = [`/new${path}`, `/old${path}`];
    expect(pages.map(requestsFor)).toEqual([1, 1]);
    await product.settled(path);
    expect(await halfOf('user-0')).toMatchObject({ cache: 'hit' });
    await purge({ urls: [`http://${EDGE}${path}`] });
    for (const user of users) await getPage(user);
    expect(pages.map(requestsFor)).toEqual([2, 2]);
  });

  it('a page that takes longer than its lifetime is fetched once for all, and then served while it is revalidated', async () => {
    const path = '/slow/page';
    let release = (): void => {};
    handlers.set('slow', (_request, response) => {
      const respond = () =>
        response.writeHead(200, { 'cache-control': 's-maxage=1, stale-while-revalidate=600' }).end('page');
      // The first response takes longer than its lifetime. The next one, which revalidates it, does not end before the
      // test releases it.
      if (requestsFor(path) === 1) setTimeout(respond, 1_100);
      else release = respond;
    });
    expect((await send(path)).text).toBe('page');
    await waitUntil(async () => (await send(path)).cache.includes('; hit'));
    for (let i = 0; i < 5; i++) expect((await send(path)).cache).toContain('; hit');
    // It is fresh for half of its TTL, and the next hit after that starts the revalidation.
    await waitUntil(async () => (await send(path)).cache.includes('; hit') && requestsFor(path) === 2);
    release();
  });

  it.each([
    ['nginx with gzip', { etag: 'W/"x"' }, { etag: '"x"' }],
    ['Apache with deflate', { etag: '"x-gzip"', vary: 'Accept-Encoding' }, { etag: '"x"' }],
    [
      'Express with cors and compression',
      { etag: 'W/"x"', vary: 'Origin, Accept-Encoding' },
      { etag: 'W/"x"', vary: 'Origin' },
    ],
  ])('%s sends the body once, and revalidates it with a 304 later', async (who, of200, of304) => {
    const path = `/checked/${who.split(' ')[0]}`;
    const statuses: number[] = [];
    handlers.set('checked', ({ headers }, response) => {
      const isKnown = headers['if-none-match'] !== undefined;
      statuses.push(isKnown ? 304 : 200);
      response.writeHead(isKnown ? 304 : 200, {
        'cache-control': 'max-age=600',
        ...(isKnown ? of304 : of200),
      });
      response.end(isKnown ? undefined : 'body');
    });
    await send(path);
    await waitUntil(async () => (await send(path)).cache.includes('; hit'));
    expect((await send(path, { headers: { 'cache-control': 'no-cache' } })).text).toBe('body');
    expect((await send(path)).cache).toContain('; hit');
    expect(statuses).toEqual([200, 304]);
  });

  describe('a film without caching headers', () => {
    /** Its bytes state their own positions. */
    const film = Buffer.from(Uint32Array.from({ length: 75_000 }, (_, i) => i).buffer);
    const large = Buffer.concat([film, film]);
    const ranges: string[] = [];
    let sendRest = (): void => {};
    beforeAll(() => {
      handlers.set('films', ({ url = '', method, headers }, response) => {
        const all = url.includes('large') ? large : film;
        const range = url.includes('no-ranges') ? undefined : headers.range;
        ranges.push(`${url} ${range ?? 'all'}`);
        const head = {
          etag: '"1"',
          'last-modified': 'Tue, 01 Sep 2026 00:00:00 GMT',
          'accept-ranges': 'bytes',
        };
        const [, from = '', to = ''] = /^bytes=(\d*)-(\d*)$/.exec(range ?? '') ?? [];
        const isWhole = from + to === '' || (headers['if-range'] ?? '"1"') !== '"1"';
        if (range?.includes(',')) {
          const type = 'multipart/byteranges; boundary=x';
          response.writeHead(206, { ...head, 'content-type': type }).end('--x--');
        } else if (isWhole) {
          response.writeHead(200, { ...head, 'content-length': all.length });
          if (url.includes('slow')) {
            response.write(all.subarray(0, 100_000));
            sendRest = () => response.end(all.subarray(100_000));
          } else response.end(method === 'HEAD' ? undefined : all);
        } else {
          const first = from === '' ? all.length - Number(to) : Number(from);
          const last = from === '' || to === '' ? all.length - 1 : Math.min(Number(to), all.length - 1);
          response.writeHead(206, {
            ...head,
            'content-range': `bytes ${first}-${last}/${all.length}`,
            'content-length': last - first + 1,
          });
          response.end(all.subarray(first, last + 1));
        }
      });
    });
    const requestedRanges = (path: string) =>
      ranges.filter((line) => line.startsWith(`${path} `)).map((line) => line.slice(path.length + 1));
    const play = async (path: string, range: string, more: Record<string, string> = {}) => {
      const headers = { range: `bytes=${range}`, ...more };
      const response = await requestEdge(product.url, EDGE, { path, headers });
      return { ...response, cache: String(response.headers['cache-status']) };
    };
    /** Waits until the full film is stored, without a request to the origin. */
    const untilFullyStored = (path: string) =>
      waitUntil(async () => {
        const json = { url: `http://${EDGE}${path}` };
        const explained = await product.admin('/v1/explain', { method: 'POST', json });
        return ((await explained.json()) as { cache: { decision: string } }).cache.decision === 'hit';
      });

    it('is fetched once for all clients that begin to play it, at the same time or later', async () => {
      const path = '/films/begun';
      const responses = await Promise.all(Array.from({ length: 10 }, () => play(path, '0-')));
      responses.push(await play(path, '0-'));
      for (const { status, headers, body } of responses) {
        expect([status, headers['content-range']]).toEqual([206, 'bytes 0-299999/300000']);
        expect(body.equals(film)).toBe(true);
      }
      expect((await send(path)).cache).toContain('; hit');
      expect(requestedRanges(path)).toEqual(['bytes=0-']);
    });

    it.each(['100000-199999', '-100000', '0-99999'])(
      'is stored in full while a player gets bytes %s of it',
      async (range) => {
        const path = `/films/from${range}`;
        const part = await play(path, range);
        expect([part.status, part.body.length]).toEqual([206, 100_000]);
        expect(part.cache).toBe('Roundel; fwd=uri-miss; fwd-status=206; detail=whole-follows');
        await untilFullyStored(path);
        const { headers, body } = await requestEdge(product.url, EDGE, { path });
        expect([String(headers['cache-status']).includes('; hit'), body.equals(film)]).toEqual([true, true]);
        expect(requestedRanges(path)).toEqual([`bytes=${range}`, 'all']);
      },
    );

    it('serves range requests of other clients while it is still being fetched', async () => {
      const path = '/films/slow';
      const first = await openRaw(product.url);
      first.send(`GET ${path} HTTP/1.1\r\nHost: ${EDGE}\r\nConnection: close\r\n\r\n`);
      await first.until('\r\n\r\n');
      const there = await play(path, '1000-1999');
      expect([there.status, there.body.equals(film.subarray(1_000, 2_000))]).toEqual([206, true]);
      expect(there.cache).toMatch(/^Roundel; hit; ttl=\d+; collapsed$/);
      const later = play(path, '99990-100009');
      const last = play(path, '-10');
      sendRest();
      expect((await later).body.equals(film.subarray(99_990, 100_010))).toBe(true);
      expect((await last).body.equals(film.subarray(299_990))).toBe(true);
      await first.end();
      expect(requestedRanges(path)).toEqual(['all']);
    });

    it('is stored in full after a request for several ranges, and from a server that ignores ranges', async () => {
      await play('/films/several', '0-1,5-6');
      await untilFullyStored('/films/several');
      const first = await play('/films/no-ranges', '5-9');
      expect([first.status, first.body.equals(film)]).toEqual([200, true]);
      await untilFullyStored('/films/no-ranges');
      expect(requestedRanges('/films/no-ranges')).toEqual(['all']);
    });

    it('is sent in full to a client that has a range of an older version', async () => {
      const path = '/films/newer';
      const { status, body } = await play(path, '5-', { 'if-range': '"0"' });
      expect([status, body.equals(film)]).toEqual([200, true]);
      await untilFullyStored(path);
      expect(requestedRanges(path)).toEqual(['bytes=5-']);
    });

    it('is not fetched in full if it is too large to be stored', async () => {
      const path = '/films/large';
      const part = await play(path, '500000-500009');
      expect(part.body.equals(large.subarray(500_000, 500_010))).toBe(true);
      expect(part.cache).toContain('detail=whole-too-large');
      const all = await play(path, '0-');
      expect([all.status, all.body.equals(large)]).toEqual([206, true]);
      expect(all.cache).toBe('Roundel; fwd=uri-miss; fwd-status=206; detail=too-large');
      expect(requestedRanges(path)).toEqual(['bytes=500000-500009', 'bytes=0-']);
    });
  });

  describe('a path as clients write it', () => {
    beforeAll(() => {
      handlers.set('files', ({ url }, response) =>
        response.writeHead(200, { 'cache-control': 'max-age=600' }).end(url),
      );
    });

    it('may have dot segments, as apt sends them for a flat repository, and is the same URL as without them', async () => {
      const path = '/files/deb/Packages';
      const spelt = ['/files/deb/./Packages', '/files/x/../deb/Packages', '/files/%2e/deb/Packages', path];
      for (const sent of spelt) expect(await send(sent)).toMatchObject({ status: 200, text: path });
      expect(requestsFor(path)).toBe(1);
      for (const sent of spelt) {
        const json = { url: `http://${EDGE}${sent}` };
        const explained = await product.admin('/v1/explain', { method: 'POST', json });
        expect(await explained.json()).toMatchObject({
          cacheKey: expect.stringMatching(/[^.]\/deb\/Packages$/),
        });
      }
      await product.settled();
      expect(await purge({ urls: [`http://${EDGE}${spelt[0]}`] })).toMatchObject({ matched: 1 });
      await send(path);
      await product.settled();
      expect(await purge({ prefixes: [`http://${EDGE}/files/deb/./`] })).toMatchObject({ matched: 1 });
    });

    it.each(['/files/a%5Cb.txt', '/files/Icon%0D', '/files/two%0Alines'])(
      'may name a file that other servers could misread: %s arrives unchanged, and is not stored',
      async (path) => {
        for (let i = 0; i < 2; i++) expect((await send(path)).text).toBe(path);
        expect((await send(path)).cache).toContain('detail=ambiguous-path');
        expect(requestsFor(path)).toBe(3);
      },
    );
  });

  describe('a purge', () => {
    const tagsOf = new Map<string, string>();
    beforeAll(() => {
      handlers.set('post', ({ url = '' }, response) => {
        const tags = Buffer.from(tagsOf.get(url) ?? '').toString('latin1');
        response
          .writeHead(200, { 'cache-control': 'max-age=600', 'roundel-cache-tag': tags })
          .end(Buffer.from('post'));
      });
    });
    const isThere = async (path: string) => (await send(path)).cache.includes('; hit');
    const store = async (path: string, tags = '') => {
      tagsOf.set(path, tags);
      await waitUntil(() => isThere(path));
      await product.settled();
    };

    it.each([
      ['/post/%D9%85', '/post/%d9%85'],
      ['/post/%d8%a7', '/post/\u0627'],
      ['/post/a%20b', '/post/a b'],
      ['/post/plain?', '/post/plain'],
      ['/post/other', '/post/other?'],
    ])(
      'of %s removes the response if the URL is written as %s, and reports the number of matches',
      async (path, spelt) => {
        await store(path);
        const urls = [`http://${EDGE.toUpperCase()}:80${spelt}`];
        expect(await purge({ urls })).toMatchObject({ status: 200, matched: 1 });
        expect(await isThere(path)).toBe(false);
        expect(await purge({ urls: [`http://${EDGE}/post/nothing`] })).toMatchObject({ matched: 0 });
      },
    );

    it.each([
      ['news, sport', 'sport'],
      ['one two three', 'two'],
      ['\u00fcbersicht, caf\u00e9', 'caf\u00e9'],
    ])(
      'by tag finds a response with the tags "%s", and reports if no response has a tag',
      async (tags, tag) => {
        const path = `/post/tagged-${tags.length}`;
        await store(path, tags);
        expect(await purge({ tags: [`${tag}s`] })).toMatchObject({ status: 200, matched: 0 });
        expect(await purge({ tags: [tag] })).toMatchObject({ status: 200, matched: 1 });
        expect(await isThere(path)).toBe(false);
      },
    );

    it('by prefix counts each response below it once', async () => {
      for (const path of ['/post/below/%61', '/post/below/b']) await store(path);
      const prefixes = [`http://${EDGE}/post/below/`];
      expect(await purge({ prefixes })).toMatchObject({ matched: 2 });
      expect(await purge({ prefixes })).toMatchObject({ matched: 0 });
    });

    it('by several tags in one text is refused', async () => {
      expect(await purge({ tags: ['news,sport'] })).toMatchObject({ status: 422 });
    });
  });

  describe('behind a trusted proxy', () => {
    const getPage = (path: string, host: string, proto: string) =>
      send(path, { headers: { forwarded: `for=203.0.113.9;host=${host};proto=${proto}` } });

    beforeAll(() => {
      handlers.set('sites', ({ headers }, response) => {
        const [proto, host] = [headers['x-forwarded-proto'], headers['x-forwarded-host']];
        const of = `${proto}://${host}`;
        if (proto === 'https')
          response.writeHead(200, { 'cache-control': 'max-age=600' }).end(`page of ${of}`);
        else response.writeHead(301, { 'cache-control': 'max-age=600', location: `https://${host}/` }).end();
      });
    });

    it('every site has its own pages, and a redirect to https is only for visitors over http', async () => {
      const path = '/sites/page';
      for (let i = 0; i < 2; i++) {
        expect((await getPage(path, 'a.example', 'http')).status).toBe(301);
        expect((await getPage(path, 'a.example', 'https')).text).toBe('page of https://a.example');
        expect((await getPage(path, 'b.example', 'https')).text).toBe('page of https://b.example');
      }
      expect(requestsFor(path)).toBe(3);
    });

    it("a purge of a visitor's URL removes the page of that site only", async () => {
      const path = '/sites/purged';
      for (const host of ['a.example', 'b.example']) await getPage(path, host, 'https');
      expect(await purge({ urls: [`https://a.example${path}`] })).toMatchObject({ status: 200 });
      expect((await getPage(path, 'a.example', 'https')).cache).toContain('fwd=uri-miss');
      expect((await getPage(path, 'b.example', 'https')).cache).toContain('hit');
    });

    it("explain shows the same cache key for the proxy's request and for the visitor's URL", async () => {
      const keyOf = async (json: object) => {
        const response = await product.admin('/v1/explain', { method: 'POST', json });
        return ((await response.json()) as { cacheKey: string }).cacheKey;
      };
      const forwarded = 'for=203.0.113.9;host=a.example;proto=https';
      const asProxy = { url: `http://${EDGE}/sites/x`, headers: { forwarded } };
      const expected = await keyOf({ url: 'https://a.example/sites/x' });
      expect(expected).toContain('https://a.example/sites/x');
      expect(await keyOf({ ...asProxy, clientIp: '127.0.0.1' })).toBe(expected);
      expect(await keyOf(asProxy)).toBe(expected);
      expect(await keyOf({ ...asProxy, clientIp: '192.0.2.1' })).toContain(EDGE);
    });
  });
});
