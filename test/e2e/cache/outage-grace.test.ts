// A route's grace while its shard is unreachable: who gets the copies in memory, and who does not. The time limits are
// tested in virtual time (test/simulation/outage-grace.test.ts).
// @module-tag slow

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { basic, hashOf } from '../../support/clients/site-passwords.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const BOUND_MS = 2_000;

let edition = 'first';
let isOriginDown = false;
/** Paths that the origin refuses, with a TTL. */
const refused = new Set<string>();
const origin = useOrigin(({ url = '', headers }, response) => {
  const user = headers['x-badge'];
  if (url === '/verify') return void response.writeHead(user ? 200 : 401, { 'x-who': `${user}` }).end();
  if (isOriginDown) return void response.writeHead(503).end();
  const lifetime = url.startsWith('/expired') ? 'max-age=3' : 'max-age=3600';
  response.writeHead(refused.has(url) ? 404 : 200, {
    'cache-control': url === '/account' ? 'private' : lifetime,
    'roundel-cache-tag': url.slice(1),
    vary: 'x-kind, x-who',
  });
  response.end([edition, headers['x-kind'], headers['x-who']].filter(Boolean).join(' '));
});

let product: Product;
beforeAll(async () => {
  const cache = { enabled: true, graceSeconds: 3_600, sessionCookies: ['session'], requestDirectives: true };
  const route = (id: string) => ({ id, match: { paths: [`/${id}`] }, pool: 'web', cache });
  product = await startProduct({
    edges: 2,
    entry: TEST_ENTRY,
    config: {
      pools: { web: { backends: [{ id: 'a', url: origin.url }], outlier: { maxEjectedRatio: 0 } } },
      routes: [
        { ...route('password'), basicAuth: { users: { ann: hashOf('secret') } } },
        {
          ...route('sso'),
          forwardAuth: { pool: 'web', path: '/verify', copyHeaders: ['X-Who'] },
          cache: { ...cache, key: { headers: ['x-who'] } },
        },
        { ...route('plain'), cache: { enabled: true } },
        { id: 'all', pool: 'web', cache },
      ],
      shards: { cache: { replicas: 1 } },
      staleness: { boundMs: BOUND_MS },
    },
  });
});
afterAll(() => product?.stop());

const send = (path: string, more: EdgeRequest = {}, edge = 0) =>
  requestEdge(product.urls[edge] ?? '', 'site.test', { path, ...more });
/** The body of a successful response, or the status. */
const read = async (path: string, headers: EdgeRequest['headers'] = {}, edge = 0) => {
  const { status, body } = await send(path, { headers }, edge);
  return status < 300 ? `${body}` : status;
};
/** A hit has been stored, and leaves a copy in the edge's memory. */
const warm = (path: string, headers = {}, edge = 0) =>
  waitUntil(async () => `${(await send(path, { headers }, edge)).headers['cache-status']}`.includes('; hit'));

async function cutOff(binding: string, ...names: string[]): Promise<void> {
  for (const name of names) await product.faults('POST', { binding, name, fault: { type: 'unreachable' } });
}

const SELF_HOSTED = onlyIf(defaultWorld === 'plain', 'applies to plain workerd only, and runs there');

it('with the shard up, a purge keeps its bound even at an idle edge', SELF_HOSTED, async () => {
  await warm('/idle', {}, 1);
  edition = 'second';
  await product.api.purge({ urls: ['http://site.test/idle'] });
  await outlast(BOUND_MS);
  expect(await read('/idle', {}, 1)).toBe('second');
});

describe('without the shard and the origin', () => {
  const ANN = basic('ann:secret');

  beforeAll(async () => {
    edition = 'first';
    for (const path of [
      '/page',
      '/plain',
      '/heard',
      '/by-url',
      '/by-tag',
      '/hotlinked',
      '/expired',
      '/expired-gone',
    ])
      await warm(path);
    for (const kind of ['a', 'b']) await warm('/kinds', { 'x-kind': kind });
    await warm('/password', ANN);
    await warm('/sso', { 'x-badge': 'ann' });
    await warm('/by-url', {}, 1);
    await send('/account');
    await product.apiOf(1).purge({ urls: ['http://site.test/heard'] });
    await outlast(BOUND_MS);
    await warm('/hears-of-the-purge');

    const shards = await product.api.shards();
    await cutOff('SHARD_REPLICA', ...shards.flatMap(({ members }) => members.map(({ id }) => id)));
    await cutOff('PURGE_COORDINATOR', 'purge-coordinator');
    await outlast(BOUND_MS);
    // On Cloudflare, the grace after a pause has to pass first.
    await send('/page');
    await outlast(1_000);

    edition = 'second';
    refused.add('/hotlinked').add('/expired-gone');
    await send('/hotlinked', { headers: { 'cache-control': 'no-cache' } });
    await send('/expired-gone');
    await send('/expired', { method: 'HEAD' });
    await send('/new');
    await send('/new-head', { method: 'HEAD' });
    isOriginDown = true;
    await outlast(BOUND_MS);
  });

  it('a page is served in its grace, and browsers get no TTL for it', async () => {
    const { body, headers } = await send('/page');
    expect([`${body}`, headers['cache-control']]).toEqual(['first', 'max-age=0']);
    expect(headers['cache-status']).toMatch(/hit; ttl=\d+; detail=grace$/);
    expect([await read('/new'), await read('/plain'), await read('/account')]).toEqual(['second', 503, 503]);
  });

  it('HEAD requests, ranges and reloads get it too', async () => {
    const heads = await Promise.all(['/page', '/new-head'].map((path) => send(path, { method: 'HEAD' })));
    expect(heads.map(({ status }) => status)).toEqual([200, 200]);
    expect([
      await read('/new-head'),
      await read('/page', { range: 'bytes=1-2' }),
      await read('/page', { 'cache-control': 'max-age=0' }),
      await read('/page', { 'cache-control': 'only-if-cached' }),
    ]).toEqual([503, 'ir', 'first', 'first']);
  });

  it('an expired page is served stale, unless the origin has withdrawn it', async () => {
    const { body, headers } = await send('/expired');
    expect([`${body}`, headers['cache-control']]).toEqual(['first', 'max-age=0']);
    expect(headers['cache-status']).toContain('detail=stale-if-error');
    expect(await read('/expired-gone')).toBe(503);
  });

  it("one client's refusal does not replace a fresh page", async () => {
    expect(await read('/hotlinked')).toBe('first');
  });

  it('each variant goes only to its own clients, and none to a user who is signed in', async () => {
    const kinds = await Promise.all(['a', 'b', 'c'].map((kind) => read('/kinds', { 'x-kind': kind })));
    expect(kinds).toEqual(['first a', 'first b', 503]);
    const users = [{ cookie: 'session=1' }, { authorization: 'Bearer 1' }];
    expect(await Promise.all(users.map((headers) => read('/page', headers)))).toEqual([503, 503]);
  });

  it('passwords and the auth service decide first', async () => {
    expect([await read('/password', ANN), await read('/password')]).toEqual(['first', 401]);
    const users = [{ 'x-badge': 'ann' }, { 'x-badge': 'bob' }, {}];
    expect(await Promise.all(users.map((headers) => read('/sso', headers)))).toEqual(['first ann', 503, 401]);
  });

  it('a page whose purge the edge has heard of stays purged', async () => {
    expect(await read('/heard')).toBe(503);
  });

  it('a purge that fails drops the copies of its own edge', async () => {
    const readBoth = async () => [await read('/by-url'), await read('/by-tag')];
    expect(await readBoth()).toEqual(['first', 'first']);
    const json = { urls: ['http://site.test/by-url'], tags: ['by-tag'] };
    expect((await product.admin('/v1/purge', { method: 'POST', json })).status).toBe(503);
    expect(await readBoth()).toEqual([503, 503]);
    expect([await read('/page'), await read('/by-url', {}, 1)]).toEqual(['first', 'first']);
  });
});
