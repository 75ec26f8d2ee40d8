// The rules for cookies on a route that sets only `cache.enabled`, with both transports and two edges.
// test/unit/core/cache/cookies.test.ts has each rule's cases.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The Cookie header of each request, by its URL. */
const received = new Map<string, string[]>();

/** The query has the response's headers, in which NEW stands for a new value. The body is the request's cookies. */
const origin = useOrigin(({ url = '', headers: { cookie = 'none' } }, response) => {
  received.set(url, [...(received.get(url) ?? []), cookie]);
  const { pathname, searchParams } = new URL(url.replaceAll('NEW', randomUUID()), 'http://a');
  const type = pathname.endsWith('.css') ? 'text/css' : 'text/html';
  response.writeHead(200, ['content-type', type, ...[...searchParams].flat()]).end(cookie);
});
let product: Product;

/** The route that the guide shows for a site on which everybody is signed in. */
function assetRoute() {
  const guide = readFileSync(join(repository, 'docs/caching.md'), 'utf8');
  return { ...JSON.parse(/```json\n(\{ "id": "assets"[^`]+)```/.exec(guide)?.[1] ?? ''), pool: 'fetch' };
}

beforeAll(async () => {
  const backends = [{ id: 'a', url: origin.url }];
  const pools = { fetch: { backends }, socket: { backends, passHost: true } };
  const routeOf = (id: string, pool: string, more = {}) => ({
    id,
    match: { hosts: [`${id}.test`] },
    pool,
    cache: { enabled: true, heuristics: true, ...more },
  });
  const routes = [
    assetRoute(),
    routeOf('fetch', 'fetch'),
    routeOf('socket', 'socket'),
    routeOf('listed', 'fetch', { shareWithCookies: ['SERVERID'] }),
  ];
  product = await startProduct({ entry: TRACED_ENTRY, edges: 2, config: { pools, routes } });
  // On a busy machine, the shard's first replies may come too late, and the cache would be bypassed.
  for (const edge of [0, 1])
    await waitUntil(async () => (await get('fetch', '/first?cache-control=max-age=600', '', edge)).isHit);
});

afterAll(() => product.stop());

async function get(route: string, path: string, cookie = '', edge = 0) {
  const { headers, body } = await requestEdge(product.urls[edge] ?? '', `${route}.test`, {
    path,
    headers: cookie ? { cookie } : {},
  });
  await product.settled();
  return { body: `${body}`, sets: headers['set-cookie'], isHit: /; hit/.test(`${headers['cache-status']}`) };
}

describe.each(['fetch', 'socket'])('by %s', (route) => {
  it.each([
    [
      'a session that each page renews',
      'sessionid',
      'cache-control=public,max-age=600&set-cookie=sessionid=NEW',
    ],
    ['a login that no list knows', 'member', 'cache-control=max-age=600'],
    ['a CSRF cookie', '_csrf', 'cache-control=public,max-age=600'],
  ])(
    "nobody gets another's page with %s, and the origin gets each request as it was sent",
    async (_, name, query) => {
      const path = `/${route}/${name}?${query}`;
      const cookies = [...['ann', 'bob', 'cem', 'dan'].map((user) => `${name}=${user}`), 'none'];
      const bodies: string[] = [];
      for (const [i, cookie] of cookies.entries())
        bodies.push((await get(route, path, cookie === 'none' ? '' : cookie, i % 2)).body);
      expect([bodies, received.get(path)]).toEqual([cookies, cookies]);
    },
  );

  it('caches a page despite the cookies of a balancer and of analytics, which reach the origin and one client', async () => {
    const path = `/${route}/balanced?cache-control=max-age=600&set-cookie=AWSALB=NEW`;
    const first = await get(route, path, '_ga=1; AWSALB=1');
    expect(first).toEqual({
      body: '_ga=1; AWSALB=1',
      sets: [expect.stringMatching(/^AWSALB=/)],
      isHit: false,
    });
    for (const edge of [0, 1])
      expect(await get(route, path, '_ga=2', edge)).toEqual({ ...first, sets: undefined, isHit: true });
  });
});

it.each([
  ['set-cookie', '&set-cookie=SERVERID=NEW', ''],
  ['cookie', '', '_ga=1; SERVERID=1'],
])(
  'names the cookie for the reason %s, and the advised setting brings the hits',
  async (reason, more, cookie) => {
    const path = `/advised/${reason}?cache-control=max-age=600${more}`;
    const hitsOn = async (route: string) => [
      (await get(route, path, cookie)).isHit,
      (await get(route, path, cookie)).isHit,
    ];
    expect([await hitsOn('fetch'), await hitsOn('listed')]).toEqual([
      [false, false],
      [false, true],
    ]);
    const explained = await product.api.explain({ url: `http://fetch.test${path}` });
    expect(explained.notCached?.reasons).toMatchObject([
      {
        reason,
        header: `${reason}: SERVERID=…`,
        cookies: ['SERVERID'],
        remedy: expect.stringContaining('cache.shareWithCookies'),
      },
    ]);
  },
);

it.each([
  ['_ga=1; sessionid=secret', 'session', 'sessionid'],
  ['_ga=1; theme=secret', 'cookie', 'theme'],
  ['theme=1; csrftoken=secret', 'csrf-cookie', 'csrftoken'],
])('a dry run with the cookies %s names the one that costs the hit', async (cookie, reason, name) => {
  const path = `/heuristic?last-modified=${encodeURIComponent(new Date(0).toUTCString())}`;
  await get('fetch', path);
  const explain = (headers = {}) => product.api.explain({ url: `http://fetch.test${path}`, headers });
  expect((await explain({ cookie: '_ga=1' })).cache.decision).toBe('hit');
  expect((await explain({ cookie })).notCached).toMatchObject({
    scope: 'request',
    reasons: [{ reason, header: `cookie: ${name}=…` }],
  });
});

it("caches the assets of a site on which everybody is signed in only on the guide's route", async () => {
  const bodiesOf = async (folder: string) => {
    const path = `/${folder}/site.css?cache-control=public,max-age=600`;
    const replies = [await get('fetch', path, 'sessionid=ann'), await get('fetch', path, 'sessionid=bob')];
    return replies.map(({ body, isHit }) => [body, isHit]);
  };
  expect(await bodiesOf('files')).toEqual([
    ['sessionid=ann', false],
    ['sessionid=bob', false],
  ]);
  expect(await bodiesOf('assets')).toEqual([
    ['none', false],
    ['none', true],
  ]);
});

it("starts no new session on the guide's route for assets", async () => {
  const setBy = async (folder: string) =>
    (await get('fetch', `/${folder}/load.php?set-cookie=sessionid=NEW`, 'sessionid=ann')).sets;
  expect([await setBy('files'), await setBy('assets')]).toEqual([[expect.any(String)], undefined]);
});
