// Who may get a stored response: no other client if it may be personal, and no client of another route or pool.
import { describe, expect, it } from 'vitest';
import { FRESH, type Routes, response, staleSite } from '../../support/cache/stale-site.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { waitUntil } from '../../support/wait-until.ts';

const TTL = { defaultTtlSeconds: 600 };
const site = staleSite([
  { id: 'ttl', cache: TTL },
  { id: 'admin', match: { hosts: ['plain.test'], paths: ['/admin/*'] }, cache: { enabled: false } },
  { id: 'plain', cache: { heuristics: true } },
  { id: 'background', cache: { staleWhileRevalidateSeconds: 600, requestDirectives: true } },
  { id: 'keyed', cache: { ...TTL, key: { headers: ['X-API-Key'] } } },
  { id: 'shared', cache: { ...TTL, shareWithCredentials: true } },
  {
    id: 'limited',
    cache: TTL,
    rateLimit: { requests: 10_000, windowSeconds: 1, key: ['header:X-Customer'] },
  },
  { id: 'bucket', cache: TTL, request: { setHeaders: { Authorization: 'Bearer of-the-route' } } },
]);

const MODIFIED = 'Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT';

describe('a page for a known client that was never fresh', () => {
  const NEVER_FRESH = [
    'public, max-age=0',
    'public',
    's-maxage=0',
    'max-age=0, stale-if-error=600, stale-while-revalidate=600',
    'public, max-age=0, stale-if-error=600, stale-while-revalidate=600',
  ];

  it.each(NEVER_FRESH)('reaches nobody else: %s', async (control) => {
    const othersGet = async (headers: Record<string, string>) => {
      const page = site.page('background');
      page.serve(response(200, 'orders', `Cache-Control: ${control}`, 'ETag: "1"'));
      const isStored = control.includes('stale-') && Object.keys(headers).length === 0;
      await (isStored
        ? page.store(headers)
        : page.get({ headers }).then(() => site.product.settled(page.path)));
      page.serve(response(503, 'down'));
      return [(await page.get()).body, (await page.get({ headers: { 'Cache-Control': 'max-stale' } })).body];
    };
    // Only the origin's own directives let even an anonymous page be served stale.
    const ofAnonymous = control.includes('stale-') ? 'orders' : 'down';
    expect(await othersGet({})).toEqual([ofAnonymous, ofAnonymous]);
    expect(await othersGet({ Cookie: 'who=alice' })).toEqual(['down', 'down']);
    expect(await othersGet({ 'X-Auth-Token': 'alice' })).toEqual(['down', 'down']);
  });
});

describe('a response without caching headers', () => {
  it.each([
    ['plain', '', { 'X-API-Key': '1' }],
    ['plain', '?X-Amz-Signature=1', {}],
    ['ttl', '', { X_Auth_Token: '1' }],
    ['ttl', '?sig=1', {}],
    ['limited', '', { 'X-Customer': '1' }],
  ])('is not stored for a credential on route %s: %s %j', async (route, query, headers) => {
    const page = site.page(route, query);
    page.serve(response(200, 'account', MODIFIED));
    expect((await page.get({ headers })).cache).toBe(
      'Roundel; fwd=uri-miss; fwd-status=200; detail=credentials',
    );
    expect((await page.get({ path: page.path })).cache).toBe('Roundel; fwd=uri-miss; fwd-status=200; stored');
  });

  it('is stored for each API key that the cache key names', async () => {
    const page = site.page('keyed');
    page.serve(response(200, 'account'));
    await page.store({ 'X-API-Key': '1' });
    expect([await page.decision({ 'X-API-Key': '1' }), await page.decision({ 'X-API-Key': '2' })]).toEqual([
      'hit',
      'vary-miss',
    ]);
  });

  it('is shared with shareWithCredentials', async () => {
    const page = site.page('shared');
    page.serve(response(200, 'prices'));
    await page.store({ 'X-API-Key': '1' });
    expect((await page.get()).cache).toContain('; hit');
  });

  it("is shared although the route sends an Authorization of its own, instead of the client's", async () => {
    const page = site.page('bucket');
    page.serve(response(200, 'object'));
    await page.store();
    expect((await page.get({ headers: { Authorization: 'Bearer of-a-client' } })).cache).toContain('; hit');
  });
});

describe('a write on a route without caching', () => {
  it.each([
    ['Location', (path: string) => response(303, '', `Location: ${path}`)],
    ['Content-Location', (path: string) => response(200, '', `Content-Location: ${path}`)],
    ['a cache group', () => response(200, '', 'Cache-Group-Invalidation: "posts"')],
  ])('invalidates %s', async (_, scriptFor) => {
    const page = site.page('plain');
    page.serve(response(200, 'old', FRESH, 'Cache-Groups: "posts"'));
    await page.store();
    const save = async (script: string) => {
      page.serve(response(200, 'new', FRESH));
      site.origin().script({ on: 'POST /admin/save', answer: script });
      await requestEdge(site.product.url, 'plain.test', { method: 'POST', path: '/admin/save' });
      return (await page.get()).body;
    };
    expect(await save(response(200, 'nothing changed'))).toBe('old');
    expect(await save(scriptFor(page.path))).toBe('new');
  });

  it.each([
    ['/admin/login', 'old', 'Cookie'],
    ['/admin/signin', 'new', 'Accept'],
    ['/admin/comment', 'new', 'Cookie'],
  ])('to %s that sets a cookie redirects to the %s page, with Vary: %s', async (path, expected, vary) => {
    const page = site.page('plain');
    page.serve(response(200, 'old', FRESH));
    await page.store();
    page.serve(response(200, 'new', FRESH));
    site.origin().script({
      on: `POST ${path}`,
      answer: response(302, '', `Location: ${page.path}`, 'Set-Cookie: a=1', `Vary: ${vary}`),
    });
    const { status } = await requestEdge(site.product.url, 'plain.test', { method: 'POST', path });
    expect([status, (await page.get()).body]).toEqual([302, expected]);
  });
});

// These replace the routes, so they come last.
describe('after a change of the configuration', () => {
  /** The body that a client gets under these routes, and whether it was cached before the request. */
  async function under(page: ReturnType<typeof site.page>, ...routes: Routes) {
    await site.configure(routes.map((route) => ({ match: { hosts: ['site.test'] }, ...route })));
    const decision = await page.decision();
    await waitUntil(async () => (await page.get({ edge: 1 })).cache.includes('; hit'));
    return `${(await page.get()).body} ${decision}`;
  }

  it("a route serves only its pool's responses, with or without a split", async () => {
    const page = site.page('site');
    for (const pool of ['blue', 'green'] as const) page.serve(response(200, pool, FRESH), pool);
    const split = [{ pool: 'green', weight: 100 }];
    expect(await under(page, { id: 'site', pool: 'blue' })).toBe('blue uri-miss');
    expect(await under(page, { id: 'site', pool: 'blue', split })).toBe('green uri-miss');
    expect(await under(page, { id: 'site', pool: 'green' })).toBe('green hit');
    expect(await under(page, { id: 'site', pool: 'blue' })).toBe('blue hit');
  });

  it('a route that takes over a URL does not serve what another route has fetched', async () => {
    const page = site.page('site');
    page.serve(response(200, 'first tenant', FRESH));
    expect(await under(page, { id: 'site' })).toBe('first tenant uri-miss');
    page.serve(response(200, 'second tenant', FRESH));
    const tenant = { id: 'tenant', request: { setHeaders: { 'X-Tenant': '2' } } };
    expect(await under(page, tenant, { id: 'site' })).toBe('second tenant uri-miss');
  });
});
