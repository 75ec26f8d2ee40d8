// docs/examples/nextjs.json and json-api.json, unchanged but for the backend's URL, in front of an origin that responds
// with the headers of the real application.
// @module-tag slow

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { DRAFT_COOKIE, JSON_SERVER, NEXT_JS } from '../../migration/recorded-applications.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { PEERS_ENTRY } from '../../support/product/bundles.ts';
import { fromClient, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HOST = 'www.example.com';

/** Requests arrive as from a proxy on the same machine that terminates TLS. */
function example(name: string, scripts: readonly ScriptInput[]) {
  const text = readFileSync(new URL(`../../../docs/examples/${name}.json`, import.meta.url), 'utf8');
  const config = ([origin]: readonly RunningOrigin[]) =>
    JSON.parse(text.replace('http://127.0.0.1:3000', origin?.url ?? ''));
  let product: Product;
  beforeAll(async () => {
    product = await startProduct({ entry: PEERS_ENTRY, mocks: [{ scripts }], config });
  });
  afterAll(() => product?.stop());

  it('has no warning', async () => {
    const dryRun = await product.api.putConfig(config(product.origins), { dryRun: true });
    expect([dryRun.valid, dryRun.warnings ?? []]).toEqual([true, []]);
  });

  async function send(path: string, headers: EdgeRequest['headers'] = {}, more: EdgeRequest = {}) {
    const entries = () => product.origins[0]?.ledger.entries() ?? [];
    const before = entries().length;
    const proxied = {
      ...fromClient('127.0.0.1'),
      'x-forwarded-for': '192.0.2.1',
      'x-forwarded-proto': 'https',
    };
    const response = await requestEdge(product.url, HOST, {
      path,
      headers: { ...proxied, ...headers },
      ...more,
    });
    const entry = entries()[before];
    const forwarded = entry && {
      status: entry.status,
      target: entry.target,
      headers: Object.fromEntries(entry.fields.map(([field, value]) => [field.toLowerCase(), value])),
    };
    return { ...response, body: response.body.toString(), forwarded };
  }

  const hit = (path: string, headers?: EdgeRequest['headers']) =>
    waitUntil(async () => {
      const response = await send(path, headers);
      return /; hit/.test(String(response.headers['cache-status'])) ? response : null;
    });

  async function isPassed(path: string, headers?: EdgeRequest['headers']): Promise<boolean> {
    for (let i = 0; i < 3; i++) if (!(await send(path, headers)).forwarded) return false;
    return true;
  }

  return { send, hit, isPassed };
}

const ttlOf = ({ headers }: { headers: Record<string, unknown> }) =>
  Number(/ttl=(-?\d+)/.exec(String(headers['cache-status']))?.[1]);

describe('Next.js', () => {
  const { send, hit, isPassed } = example('nextjs', NEXT_JS);

  it('redirects http, and gives the application its public URL', async () => {
    expect(await send('/a?b=1', { 'x-forwarded-proto': 'http' })).toMatchObject({
      status: 308,
      headers: { location: `https://${HOST}/a?b=1` },
    });
    const { forwarded, headers } = await send('/account');
    expect(forwarded?.headers).toMatchObject({
      host: HOST,
      'x-forwarded-host': HOST,
      'x-forwarded-proto': 'https',
      'x-request-id': expect.stringMatching(/^[\w-]{8,}$/),
    });
    expect([headers['x-powered-by'], headers['x-content-type-options']]).toEqual([undefined, 'nosniff']);
  });

  it('shares assets and images among all visitors, each image in the requested format', async () => {
    expect(ttlOf(await hit('/_next/static/chunks/app.js'))).toBeGreaterThan(31_000_000);
    expect((await send('/_next/static/chunks/app.js', { cookie: 'session=1' })).forwarded).toBeUndefined();
    expect(await isPassed('/_next/static/chunks/missing.js')).toBe(true);
    for (const type of ['webp', 'png']) {
      expect((await hit('/_next/image?url=%2Fa.png&w=384&q=75', { accept: `image/${type}` })).body).toBe(
        type,
      );
    }
  });

  it('keeps a static page for a minute, also for visitors with campaign parameters and analytics cookies', async () => {
    expect(ttlOf(await hit('/'))).toBeLessThanOrEqual(60);
    expect(
      (await send('/?utm_source=a&gclid=b', { cookie: '_ga=1; _gid=2' })).headers['cache-status'],
    ).toMatch(/; hit/);
  });

  it('keeps HTML and RSC payloads apart', async () => {
    const rsc = { rsc: '1' };
    expect((await hit('/isr')).body).toBe('published');
    expect(await send('/isr', rsc)).toMatchObject({ status: 307, headers: { location: '/isr?_rsc' } });
    expect((await hit('/isr?_rsc', rsc)).body).toBe('rsc');
    expect((await send('/isr?_rsc')).body).toBe('published');
    expect((await send('/isr')).body).toBe('published');
  });

  it('shows drafts to the editor only', async () => {
    await hit('/isr');
    expect((await send('/api/draft')).headers['set-cookie']?.[0]).toContain(DRAFT_COOKIE);
    expect((await send('/isr', { cookie: `_ga=1; ${DRAFT_COOKIE}` })).body).toBe('draft');
    expect((await send('/isr')).body).toBe('published');
  });

  it('does not show anonymous visitors a static page that middleware guards', async () => {
    expect(await isPassed('/members', { cookie: 'authjs.session-token=1' })).toBe(true);
    expect((await hit('/members', { cookie: 'member=1' })).body).toBe('members');
    expect((await send('/members')).status).toBe(307);
  });

  it.each(['/account', '/api/time'])('does not store %s', async (path) => {
    expect(await isPassed(path)).toBe(true);
  });

  it('fetches a page again after a server action on it', async () => {
    await hit('/isr');
    expect((await send('/isr', { cookie: 'session=1' }, { method: 'POST', body: 't=1' })).body).toBe('saved');
    expect((await send('/isr')).headers['cache-status']).toMatch(/; fwd=/);
    expect((await send('/isr', { 'content-length': '10485761' }, { method: 'POST' })).status).toBe(413);
  });
});

describe('a JSON API', () => {
  const { send, hit, isPassed } = example('json-api', JSON_SERVER);
  const APP = { origin: 'https://app.example.com' };
  const TOKEN = { authorization: 'Bearer a' };
  const allowed = ({ status, headers }: Awaited<ReturnType<typeof send>>) => [
    status,
    headers['access-control-allow-origin'],
  ];

  it('refuses http', async () => {
    expect(await send('/notes', { ...TOKEN, 'x-forwarded-proto': 'http' })).toMatchObject({
      status: 403,
      forwarded: undefined,
    });
  });

  it('handles preflights, and lets only the listed origin read hits and errors', async () => {
    const announced = {
      'access-control-request-method': 'DELETE',
      'access-control-request-headers': 'authorization',
    };
    const preflight = await send('/notes', { ...APP, ...announced }, { method: 'OPTIONS' });
    expect([...allowed(preflight), preflight.forwarded]).toEqual([204, APP.origin, undefined]);
    expect(allowed(await hit('/posts', APP))).toEqual([200, APP.origin]);
    expect(allowed(await send('/notes', APP))).toEqual([401, APP.origin]);
    expect(allowed(await hit('/posts', { origin: 'https://other.example' }))).toEqual([200, undefined]);
  });

  it('keeps authorized requests out of the cache', async () => {
    expect(ttlOf(await hit('/posts'))).toBeLessThanOrEqual(300);
    expect(await isPassed('/posts', TOKEN)).toBe(true);
    expect((await send('/notes', TOKEN)).body).toBe('"notes"');
    expect((await send('/notes')).status).toBe(401);
  });

  it('forwards every request for what the application marks no-cache', async () => {
    for (let i = 0; i < 3; i++)
      expect(await send('/comments')).toMatchObject({ body: '"comments"', forwarded: { status: 200 } });
  });

  it('invalidates the lists of a group after a successful write only', async () => {
    const list = '/posts?_page=1&_limit=2';
    await hit(list);
    expect((await send('/posts/1', {}, { method: 'PUT', body: '{}' })).status).toBe(401);
    expect((await send('/posts?_limit=2&_page=1')).forwarded).toBeUndefined();
    expect((await send('/posts/1', TOKEN, { method: 'PUT', body: '{}' })).status).toBe(201);
    expect((await send(list)).forwarded?.status).toBe(200);
  });

  it('limits bodies and logins, in responses that scripts can read', async () => {
    expect((await send('/posts', TOKEN, { method: 'POST', body: 'x'.repeat(65_536) })).status).toBe(201);
    expect(
      allowed(await send('/posts', { ...APP, ...TOKEN, 'content-length': '65537' }, { method: 'POST' })),
    ).toEqual([413, APP.origin]);
    const login = () => send('/login', APP, { method: 'POST', body: '{}' });
    for (let i = 0; i < 10; i++) expect((await login()).status).toBe(400);
    expect(allowed(await login())).toEqual([429, APP.origin]);
  });

  it('gives the client and the application the same request id, and no cookie', async () => {
    const { headers, forwarded } = await send('/notes', { ...TOKEN, cookie: 'a=1' });
    expect(headers['x-request-id']).toMatch(/^[\w-]{8,}$/);
    expect([forwarded?.headers['x-request-id'], forwarded?.headers.cookie]).toEqual([
      headers['x-request-id'],
      undefined,
    ]);
  });
});
