// Signed-in users behind a cache, and what Roundel reports about an application that it cannot serve well.

import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { verifyAt } from '../../support/local/verify-command.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The query has the response's headers, and the status for anonymous clients. Like nginx, it compresses only without Via. */
const origin = useOrigin(({ url = '', headers }, response) => {
  const { searchParams } = new URL(url, 'http://a');
  const own = ['content-type', searchParams.get('type') ?? 'text/html', ...[...searchParams].flat()];
  const status = headers.cookie ? 200 : Number(searchParams.get('status') ?? 200);
  if (url === '/' && headers.host === 'moved.test') response.writeHead(302, { location: '/en/' }).end();
  else if (headers.via || headers.host === 'plain.test')
    response.writeHead(status, own).end(headers.cookie ?? 'anonymous');
  else response.writeHead(200, [...own, 'content-encoding', 'gzip']).end(gzipSync('page'));
});
let product: Product;

beforeAll(async () => {
  const { url } = origin;
  const config = {
    pools: {
      web: { backends: [{ id: 'a', url }] },
      moved: { backends: [{ id: 'a', url, hostHeader: 'moved.test' }] },
      old: { backends: [{ id: 'a', url, hostHeader: 'plain.test' }] },
    },
    routes: [
      {
        id: 'old',
        match: { hosts: ['old.test'] },
        pool: 'old',
        cache: { enabled: true, sessionCookies: [] },
      },
      {
        id: 'new',
        pool: 'web',
        cache: { enabled: true, heuristics: true, sessionCookies: ['@common', 'mine'] },
      },
    ],
  };
  product = await startProduct({ entry: TRACED_ENTRY, config });
});

afterAll(() => product.stop());

const get = (host: string, path: string, cookie?: string) =>
  requestEdge(product.url, host, { path, headers: cookie ? { cookie } : {} });
const untilHit = (...args: Parameters<typeof get>) =>
  waitUntil(async () => {
    const response = await get(...args);
    await product.settled();
    return `${response.headers['cache-status']}`.includes('; hit') ? response : null;
  });

it.each([
  ['new.test', '/page?', 'sessionid=1', 'sessionid=1'],
  ['new.test', '/page?', 'mine=1', 'mine=1'],
  ['new.test', '/page?', 'csrftoken=1', 'anonymous'],
  ['new.test', '/site.css?type=text/css', 'sessionid=1', 'anonymous'],
  ['new.test', '/wiki/Node.js?', 'sessionid=1', 'sessionid=1'],
  ['new.test', '/private.png?type=text/plain&status=404', 'sessionid=1', 'sessionid=1'],
  ['old.test', '/page?', 'sessionid=1', 'anonymous'],
])('%s%s with %s shows %s', async (host, page, cookie, body) => {
  const path = `${page}&cache-control=max-age=600`;
  await untilHit(host, path);
  expect(`${(await (body === 'anonymous' ? untilHit : get)(host, path, cookie)).body}`).toBe(body);
  expect(`${(await untilHit(host, path)).body}`).toBe('anonymous');
});

it("a signed-in user's files and pages are not stored, even if they are public", async () => {
  for (const path of [
    '/a.png?type=image/png&cache-control=public,max-age=600',
    '/a.png?type=image/png&cache-control=max-age=600',
    '/account/a.css?cache-control=public,max-age=600',
  ]) {
    await get('new.test', path, 'mine=1');
    expect(`${(await untilHit('new.test', path)).body}`).toBe('anonymous');
  }
});

it.each([
  ['text/html', true],
  ['text/css', false],
])('with heuristics, %s without a TTL is kept for at most a minute: %s', async (type, isBrief) => {
  const query = new URLSearchParams({ type, 'last-modified': new Date(0).toUTCString() });
  const { headers } = await untilHit('new.test', `/file?${query}`);
  expect(Number(/ttl=(\d+)/.exec(`${headers['cache-status']}`)?.[1]) <= 60).toBe(isBrief);
});

it('a sign-in with a cookie that the configuration does not know is reported', async () => {
  const signIn = (host: string, name: string, more = '') =>
    requestEdge(product.url, host, {
      method: 'POST',
      body: 'x',
      path: `/${name}?set-cookie=${name}=secret;HttpOnly${more}`,
    });
  await signIn('new.test', 'mine');
  await signIn('old.test', 'varied', '&vary=Cookie');
  await signIn('new.test', 'who', '&set-cookie=where=secret;HttpOnly');
  await get('new.test', '/callback?status=302&location=/&set-cookie=sso=secret;HttpOnly');
  await signIn('old.test', 'sessionid');
  const named = await waitUntil(async () => {
    const reasons = (await product.api.cacheUse(100)).notCached?.urls.flatMap((url) => url.reasons) ?? [];
    const headers = reasons.filter(({ reason }) => reason === 'unknown-session').map(({ header }) => header);
    return headers.length >= 3 ? headers.sort() : null;
  });
  expect(named).toEqual(['set-cookie: sessionid=…', 'set-cookie: sso=…', 'set-cookie: who=…, where=…']);
});

it.each(['', '&vary=Cookie'])('the cookies that keep a page%s out of the cache are named', async (more) => {
  const page = `/tracked${more.length}`;
  const path = `${page}?cache-control=max-age=600${more}`;
  if (more) await untilHit('new.test', path);
  for (const cookie of ['_chat=secret', '_ads=secret']) await get('new.test', path, cookie);
  const { cookies, remedy } = await waitUntil(async () => {
    const urls = (await product.api.cacheUse(100)).notCached?.urls ?? [];
    return urls.find(({ url }) => url.includes(page))?.reasons.find(({ requests }) => requests === 2);
  });
  expect(cookies?.toSorted()).toEqual(['_ads', '_chat']);
  expect(remedy).toContain('["_ads", "_chat"]');
  expect(remedy).toContain(more ? 'request.removeCookies' : 'cache.shareWithCookies');
});

it('verify names a backend that stops compressing because of Via', async () => {
  const { detailOf } = await verifyAt(product.url, product.adminToken);
  expect(
    ['web', 'moved', 'old'].map((pool) => detailOf(`backend ${pool}/a`)?.includes('gzip_proxied')),
  ).toEqual([true, true, false]);
});
