// The admin API over HTTP on plain workerd: which tokens may call what, what each call returns, and that no invalid
// request changes anything.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { ProblemDocument } from '../../../core/control-plane/api/common.ts';
import type { Stats } from '../../../core/control-plane/api/telemetry.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { adminCalls, badFields, expectProblem } from '../../support/product/admin-calls.ts';
import { type AdminInit, defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const TOKENS = {
  ROUNDEL_PURGE_TOKEN: 'test-purge-token',
  ROUNDEL_KV_TOKEN: 'test-kv-token',
  ROUNDEL_READ_TOKEN: 'test-read-token',
} as const;

let product: Product;
let document: ConfigDocument;

beforeAll(async () => {
  product = await startProduct({
    network: { normalizesUrls: false },
    mocks: 2,
    env: TOKENS,
    config: (origins) => {
      document = {
        pools: {
          web: { backends: origins.map(({ name, url }) => ({ id: name, url })) },
          spare: { backends: [] },
        },
        routes: [
          { id: 'counted', match: { paths: ['/counted/*'] }, pool: 'web' },
          { id: 'all', pool: 'web', cache: { enabled: true } },
        ],
        shards: { count: 4, cache: { count: 2 } },
      };
      return document;
    },
  });
});
afterAll(() => product?.stop());

const { call, read, currentVersion } = adminCalls(() => product);
const put = (json: unknown, headers: Record<string, string> = {}) =>
  call<ProblemDocument & { version: number; createdAt: number; createdBy: string }>('/v1/config', {
    method: 'PUT',
    json,
    headers,
  });
const withWeight = (weight: number): ConfigDocument => ({
  ...document,
  pools: {
    ...document.pools,
    web: {
      ...document.pools?.web,
      backends: (document.pools?.web?.backends ?? []).map((backend) => ({ ...backend, weight })),
    },
  },
});

it('a change of the configuration is accepted with warnings about questionable settings', async () => {
  const pools = { ...document.pools, world: { health: { path: '/', vantages: ['enam', 'sam', 'weur'] } } };
  const warnings = [{ path: 'pools.world.health.vantages', message: expect.any(String) }];
  const json = { ...document, pools };
  const tried = await call('/v1/config?dryRun=1', { method: 'PUT', json });
  expect(tried.body).toMatchObject({ valid: true, errors: [], warnings });
  expect((await put(json)).body).toMatchObject({ warnings });
  const { body } = await put(document);
  expect(Object.keys(body).sort()).toEqual(['createdAt', 'createdBy', 'version']);

  const nothing = await call('/v1/config?dryRun=1', { method: 'PUT', json: {} });
  expect(nothing.body).toMatchObject({ valid: true, warnings: [{ path: 'routes' }] });
  const [first, ...others] = document.pools?.web?.backends ?? [];
  const disable = (id = '', query = '') =>
    call(`/v1/pools/web/backends/${id}/disable${query}`, { method: 'POST' });
  for (const { id } of others) expect(await disable(id)).not.toHaveProperty('body.warnings');
  const isLast = { warnings: [{ path: 'pools.web.backends', message: expect.stringContaining('503') }] };
  expect((await disable(first?.id, '?dryRun=1')).body).toMatchObject(isLast);
  expect((await disable(first?.id)).body).toMatchObject(isLast);
  await put(document);
});

describe('access to the admin API', () => {
  const PURGE = { method: 'POST', json: { urls: ['http://h.example/'] } } as const;
  const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });

  it.each([
    ['a request without Authorization', { Authorization: '' }],
    ['another scheme', { Authorization: 'Basic dXNlcjpwYXNz' }],
    ['an unknown token', bearer('wrong')],
    ['the beginning of a token', bearer('test-admin-toke')],
    ['a token with extra characters', bearer('test-admin-token2')],
    ['two tokens', bearer('test-admin-token test-admin-token')],
  ])('is refused with 401 for %s, whatever the path', async (_title, headers) => {
    for (const path of ['/v1/config', '/v1/nothing', '/openapi.json', '/']) {
      const response = await call<ProblemDocument>(path, { headers });
      expect(response.status).toBe(401);
      expect(expectProblem(response)).toBe('unauthorized');
      expect(response.headers.get('www-authenticate')).toMatch(/^Bearer/);
    }
  });

  it.each([
    ['read', '/v1/config', {}, 200],
    ['read', '/v1/pools/web', {}, 200],
    ['read', '/v1/health', {}, 200],
    ['read', '/v1/stats', {}, 200],
    ['read', '/v1/status', {}, 200],
    ['read', '/v1/explain', { method: 'POST', json: { url: 'http://h.example/' } }, 200],
    ['read', '/openapi.json', {}, 200],
    ['read', '/v1/config', { method: 'PUT', json: {} }, 403],
    ['read', '/v1/pools/web/backends/a/drain', { method: 'POST' }, 403],
    ['read', '/v1/purge', PURGE, 403],
    ['read', '/v1/pools/web/probe', { method: 'POST' }, 403],
    ['read', '/v1/kv/ns/key', {}, 403],
    ['purge', '/v1/purge', PURGE, 200],
    ['purge', '/v1/config', {}, 403],
    ['purge', '/v1/status', {}, 403],
    ['purge', '/v1/kv/ns/key', { method: 'PUT', body: 'x' }, 403],
    ['kv', '/v1/kv/ns/absent', {}, 404],
    ['kv', '/v1/config', {}, 403],
    ['kv', '/v1/purge', PURGE, 403],
    ['kv', '/v1/nothing', {}, 404],
    ['admin', '/v1/kv/ns/absent', {}, 404],
    ['admin', '/v1/purge', PURGE, 200],
  ] as const)('with the %s token: %s %j gets %i', async (role, path, init, status) => {
    const response = await call<ProblemDocument>(path, { ...init, headers: bearer(`test-${role}-token`) });
    expect(response.status, JSON.stringify(response.body)).toBe(status);
    if (status === 403) expect(expectProblem(response)).toBe('forbidden');
  });

  it('needs no token for the readiness check', async () => {
    const response = await fetch(`${product.url}/_roundel/ready`);
    expect(response.status).toBe(200);
    expect((await fetch(`${product.url}/_roundel/ready`, { method: 'HEAD' })).status).toBe(200);
    expect((await fetch(`${product.url}/_roundel/ready`, { method: 'POST' })).status).toBe(401);
  });

  it('is closed if no admin token is set, and the error says so', async () => {
    const closed = await startProduct({ env: { ...TOKENS, ROUNDEL_ADMIN_TOKEN: '' } });
    try {
      for (const token of ['', 'undefined', 'test-read-token']) {
        const response = await fetch(`${closed.url}/_roundel/v1/config`, { headers: bearer(token) });
        expect(response.status).toBe(503);
        const problem = (await response.json()) as ProblemDocument;
        expect(problem.type).toBe('urn:roundel:problem:control-plane-closed');
        expect(problem.detail).toContain('ROUNDEL_ADMIN_TOKEN');
      }
      expect((await fetch(`${closed.url}/_roundel/ready`)).status).toBe(200);
      // This is `wrangler dev` in a new clone. An edge with routes gives no advice (test/e2e/monitoring/diagnostics.test.ts).
      const page = await fetch(`${closed.url}/page`);
      expect(page.status).toBe(404);
      expect(((await page.json()) as ProblemDocument).detail).toMatch(
        /ROUNDEL_ADMIN_TOKEN.*config put.*npm start/,
      );
    } finally {
      await closed.stop();
    }
  });
});

describe('the paths of the admin API', () => {
  it('are all below its prefix, where no route applies', async () => {
    for (const path of ['/v1/config', '/_roundelx', '/x/_roundel/v1/config', '/ready', '/openapi.json']) {
      const response = await fetch(`${product.url}${path}`, {
        headers: { Authorization: `Bearer ${product.adminToken}` },
      });
      expect(response.headers.get('via'), path).not.toBeNull();
    }
    const before = product.origins.length;
    expect(before).toBe(2);
    const response = await call<ProblemDocument>('/nothing');
    expect([response.status, expectProblem(response)]).toEqual([404, 'not-found']);
    const slash = await call<ProblemDocument>('/v1/kv/ns/a/b', { method: 'PUT', body: 'x' });
    expect([slash.status, expectProblem(slash)]).toEqual([404, 'not-found']);
    expect(slash.body.detail).toContain('%2F');
  });

  it('begin with a page that leads programs to openapi.json, and browsers to the dashboard', async () => {
    const program = await call<ProblemDocument>('/');
    expect([program.status, program.body.detail]).toEqual([404, expect.stringContaining('/openapi.json')]);
    const browser = await fetch(`${product.url}/_roundel/`, { headers: { Accept: 'text/html,*/*;q=0.8' } });
    expect(browser.headers.get('content-type')).toBe('text/html; charset=utf-8');
    expect(await browser.text()).toContain('roundel dashboard --url');
  });

  it('set headers that keep the response private', async () => {
    const responses = [
      await product.admin('/v1/config'),
      await product.admin('/v1/nothing'),
      await fetch(`${product.url}/_roundel/ready`),
      await fetch(`${product.url}/_roundel/v1/config`),
    ];
    for (const { headers } of responses) {
      expect(headers.get('cache-control')).toBe(headers.has('etag') ? 'no-store, no-transform' : 'no-store');
      expect(headers.get('x-content-type-options')).toBe('nosniff');
    }
  });

  // The emulation of Cloudflare's network is a Node server, which does not know the method BAN.
  it.each(['PURGE', 'OPTIONS', 'DELETE', 'POST', ...(defaultWorld === 'plain' ? ['BAN'] : [])])(
    'reject %s on the configuration with 405',
    async (method) => {
      const response = await call<ProblemDocument>('/v1/config', { method });
      expect(response.status).toBe(405);
      expect(expectProblem(response)).toBe('method-not-allowed');
      expect(response.headers.get('allow')).toBe('GET, HEAD, PUT, PATCH');
    },
  );

  it.each([
    ['POST', '/v1/pools/web/backends', 404, null, 'PUT /_roundel/v1/pools/web/backends/ID'],
    ['POST', '/v1/pools/web/backends/', 404, null, 'PUT /_roundel/v1/pools/web/backends/ID'],
    ['DELETE', '/v1/pools/web/backends', 404, null, 'DELETE /_roundel/v1/pools/web/backends/ID'],
    ['GET', '/v1/pools/web/backends', 404, null, 'GET /_roundel/v1/pools/web?'],
    ['GET', '/v1/pools/web/', 404, null, 'GET /_roundel/v1/pools/web?'],
    ['POST', '/v1/pools', 405, 'GET, HEAD', 'PUT /_roundel/v1/pools/ID'],
    ['POST', '/v1/backups/held', 405, 'GET, HEAD', 'PUT /_roundel/v1/backups/held/ID'],
    ['PUT', '/v1/kv/sessions', 405, 'GET, HEAD, POST', 'PUT /_roundel/v1/kv/sessions/ID'],
    ['POST', '/v1/pools/web/backends/a', 405, 'GET, HEAD, PUT, PATCH, DELETE', 'PUT'],
    ['GET', '/v1/pools/web/backends/a/drain', 405, 'POST', 'POST'],
    ['POST', '/v1/routes', 404, null, 'GET /_roundel/v1/config'],
    ['PATCH', '/v1/config/routes/all', 404, null, 'GET /_roundel/v1/config'],
    ['POST', '/v1/pools//backends', 404, null, '/_roundel/openapi.json'],
    ['POST', '/openapi-json', 404, null, '/_roundel/openapi.json'],
  ])('name the right request for %s %s', async (method, path, status, allow, named) => {
    const response = await call<ProblemDocument>(path, { method });
    expect([response.status, response.headers.get('allow')]).toEqual([status, allow]);
    expect(response.body.detail).toContain(named);
    expect((await fetch(`${product.url}/_roundel${path}`, { method })).status).toBe(401);
  });

  it('support HEAD wherever they support GET, without a body', async () => {
    for (const path of ['/v1/config', '/v1/pools', '/v1/health', '/v1/events', '/openapi.json']) {
      const response = await call<string>(path, { method: 'HEAD' });
      expect(response.status, path).toBe(200);
      expect(response.body).toBe('');
    }
    expect((await call('/v1/purge', { method: 'HEAD' })).status).toBe(405);
    expect((await call('/v1/pools/absent', { method: 'HEAD' })).status).toBe(404);
  });

  it('are compared without decoding them or resolving their dot segments', async () => {
    const status = async (target: string) => {
      const connection = await openRaw(product.url);
      connection.send(
        `GET ${target} HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer ${product.adminToken}\r\nConnection: close\r\n\r\n`,
      );
      const { received } = await connection.end();
      connection.destroy();
      return [received.slice(9, 12), /urn:roundel:problem:([a-z-]+)/.exec(received)?.[1]];
    };
    expect(await status('/_roundel/v1/config')).toEqual(['200', undefined]);
    expect(await status('/_roundel/v1/%63onfig')).toEqual(['404', 'not-found']);
    expect(await status('/_roundel/v1/./config')).toEqual(['404', 'not-found']);
    expect(await status('/_roundel/v1//config')).toEqual(['404', 'not-found']);
    expect(await status('/_roundel/v1/config/')).toEqual(['404', 'not-found']);
    expect(await status('/_roundel/v1/x/../config')).toEqual(['404', 'not-found']);
    expect(await status('/x/../_roundel/v1/config')).toEqual(['404', 'not-found']);
    expect(await status('/_roundel/v1/pools/w%65b')).toEqual(['200', undefined]);
    expect(await status('/_roundel/v1/pools/%zz')).toEqual(['422', 'invalid']);
    expect(await status('/_roundel/v1/kv/ns/..')).toEqual(['422', 'invalid']);
    expect(await status('/_roundel/v1/kv/ns/%2e')).toEqual(['422', 'invalid']);
    expect(await status('/_roundel/v1/kv/ns/a/b')).toEqual(['404', 'not-found']);
  });
});

describe('the configuration', () => {
  it('is returned as it was written, with an entity tag', async () => {
    const response = await call<{ version: number; config: unknown; createdAt: number; createdBy: string }>(
      '/v1/config',
    );
    expect(response.body.config).toEqual(document);
    expect(response.headers.get('etag')).toBe(`"v${response.body.version}"`);
    expect(response.body.createdAt).toBeGreaterThan(1_700_000_000_000);
    const again = await call<string>('/v1/config', {
      headers: { 'If-None-Match': `"v${response.body.version}"` },
    });
    expect([again.status, again.body]).toEqual([304, '']);
  });

  it('gets a new version for a change, and none for an unchanged document', async () => {
    const before = await currentVersion();
    const changed = await put(withWeight(2));
    expect(changed.status).toBe(200);
    expect(Object.keys(changed.body).sort()).toEqual(['createdAt', 'createdBy', 'version']);
    expect(changed.body).toMatchObject({ version: before + 1, createdBy: 'admin' });
    expect(changed.headers.get('etag')).toBe(`"v${before + 1}"`);
    const same = await put(withWeight(2));
    expect([same.status, same.body.version]).toEqual([200, before + 1]);
    const back = await put(document);
    expect(back.body.version).toBe(before + 2);
  });

  it('can be patched by RFC 7396', async () => {
    const { pools } = document;
    const patched = await call<{ version: number }>('/v1/config', {
      method: 'PATCH',
      body: JSON.stringify({ pools: { spare: null, extra: { backends: [] } } }),
      headers: { 'Content-Type': 'application/merge-patch+json' },
    });
    expect(patched.status).toBe(200);
    const { config } = await read<{ config: ConfigDocument }>('/v1/config');
    expect(config).toEqual({ ...document, pools: { web: pools?.web, extra: { backends: [] } } });
    const jsonPatch = await call<ProblemDocument>('/v1/config', {
      method: 'PATCH',
      body: '[]',
      headers: { 'Content-Type': 'application/json-patch+json' },
    });
    expect([jsonPatch.status, expectProblem(jsonPatch)]).toEqual([415, 'unsupported-media-type']);
    await put(document);
  });

  it.each([
    ['the current tag', (v: number) => `"v${v}"`, 200],
    ['"*"', () => '*', 200],
    ['a list with the current tag', (v: number) => `"v1x", "v${v}"`, 200],
    ['an old tag', (v: number) => `"v${v - 1}"`, 412],
    ['a tag of the future', (v: number) => `"v${v + 1}"`, 412],
    ['the weak form of the current tag', (v: number) => `W/"v${v}"`, 200],
    ['the weak form of an old tag', (v: number) => `W/"v${v - 1}"`, 412],
    ['an unrelated tag', () => '"abc"', 412],
    ['a malformed tag', (v: number) => `v${v}`, 400],
  ])('obeys If-Match with %s', async (_title, field, status) => {
    const before = await currentVersion();
    const response = await put(withWeight(before + 0.5), { 'If-Match': field(before) });
    expect(response.status).toBe(status);
    if (status === 412) {
      expect(expectProblem(response)).toBe('version-conflict');
      expect(response.body.version).toBe(before);
      expect(response.headers.get('etag')).toBe(`"v${before}"`);
    }
    expect(await currentVersion()).toBe(status === 200 ? before + 1 : before);
    await put(document);
  });

  it('accepts only one of many simultaneous changes to the same version', async () => {
    const before = await currentVersion();
    const responses = await Promise.all(
      Array.from({ length: 12 }, (_, i) => put(withWeight(i + 3), { 'If-Match': `"v${before}"` })),
    );
    const counts = responses.map(({ status }) => status).sort();
    expect(counts).toEqual([200, ...Array.from({ length: 11 }, () => 412)]);
    expect(await currentVersion()).toBe(before + 1);
    await put(document);
  });

  it('accepts what GET returns, in any encoding, but does not let it undo a later change by another administrator', async () => {
    const saved = await read<{ version: number; config: ConfigDocument }>('/v1/config');
    const asWindowsSavesIt = Buffer.from(`\ufeff${JSON.stringify(saved, null, 2)} // edited`, 'utf16le');
    const sent = await call('/v1/config', { method: 'PUT', body: asWindowsSavesIt });
    expect([sent.status, sent.body]).toMatchObject([200, { version: saved.version }]);

    const others = await put(withWeight(4));
    const mine = { ...saved, config: withWeight(5) };
    const late = await call<ProblemDocument>('/v1/config', { method: 'PUT', json: mine });
    expect([late.status, expectProblem(late)]).toEqual([412, 'version-conflict']);
    expect(late.body.detail).toContain(`read from version ${saved.version}`);
    expect(await currentVersion()).toBe(others.body.version);
    const patch = await call<ProblemDocument>('/v1/config', { method: 'PATCH', json: mine });
    expect(patch.status).toBe(412);

    const insisting = await call('/v1/config', { method: 'PUT', json: mine, headers: { 'If-Match': '*' } });
    expect(insisting.status).toBe(200);
    expect((await read<{ config: ConfigDocument }>('/v1/config')).config).toEqual(withWeight(5));
    await put(document);
  });

  it('can be tried in a dry run, which changes nothing', async () => {
    interface DryRun {
      valid: boolean;
      errors: { path: string }[];
      diff: { path: string; before: unknown; after: unknown }[];
      preview: {
        pools: Record<string, { keysMovedRatio: number; maxShareBefore: number; maxShareAfter: number }>;
      };
    }
    const before = await currentVersion();
    const tried = await call<DryRun>('/v1/config?dryRun=1', {
      method: 'PATCH',
      json: { pools: { web: { strategy: { type: 'consistent-hash' } } } },
    });
    expect(tried.status).toBe(200);
    expect(tried.body).toMatchObject({ valid: true, errors: [] });
    expect(tried.body.diff.length).toBeGreaterThan(0);
    expect(tried.body.preview.pools.web?.keysMovedRatio).toBeGreaterThanOrEqual(0);
    const wrong = await call<DryRun>('/v1/config?dryRun=1', {
      method: 'PUT',
      json: { pools: { web: { x: 1 } } },
    });
    expect(wrong.status).toBe(200);
    expect(wrong.body.valid).toBe(false);
    expect(wrong.body.errors.map(({ path }) => path)).toEqual(['pools.web.x']);
    expect(await currentVersion()).toBe(before);
  });

  it('keeps its history, and a rollback creates a new version', async () => {
    const first = await currentVersion();
    const second = (await put(withWeight(9))).body.version;
    const { versions } = await read<{
      versions: { version: number; createdAt: number; createdTime: string }[];
    }>('/v1/config/versions');
    expect(versions.slice(0, 2).map(({ version }) => version)).toEqual([second, first]);
    for (const { createdAt, createdTime } of versions) expect(Date.parse(createdTime)).toBe(createdAt);
    const old = await call<{ version: number; config: unknown }>(`/v1/config/versions/${first}`);
    expect(old.body).toMatchObject({ version: first, config: document });
    expect(old.headers.get('etag')).toBe(`"v${first}"`);

    const rolledBack = await call<{ version: number }>('/v1/config/rollback', {
      method: 'POST',
      json: { version: first },
    });
    expect([rolledBack.status, rolledBack.body.version]).toEqual([200, second + 1]);
    expect((await read<{ config: unknown }>('/v1/config')).config).toEqual(document);

    const missing = await call<ProblemDocument>('/v1/config/rollback', {
      method: 'POST',
      json: { version: 99_999 },
    });
    expect([missing.status, expectProblem(missing)]).toEqual([404, 'not-found']);
    for (const version of ['99999', '0', '-1', '1.5', 'v1', '1e3']) {
      expect((await call(`/v1/config/versions/${version}`)).status, version).toBe(404);
    }
    expect(await currentVersion()).toBe(second + 1);
  });

  it('is adopted from a file only if the file has changed', async () => {
    const adopt = (digest: string, json: unknown, path = '/v1/config') =>
      call<ProblemDocument & { version: number }>(path, {
        method: 'PUT',
        json,
        headers: { 'Roundel-Config-File': digest },
      });
    const first = await adopt('digest-1', withWeight(4));
    expect(first.status).toBe(200);
    const changed = await put(document);
    const again = await adopt('digest-1', withWeight(4));
    expect([again.status, again.body.version]).toEqual([200, changed.body.version]);
    const other = await adopt('digest-2', withWeight(5));
    expect(other.body.version).toBe(changed.body.version + 1);
    const mixed = await adopt('digest-3', withWeight(5), '/v1/config?dryRun=1');
    expect([mixed.status, expectProblem(mixed)]).toEqual([422, 'invalid']);
    await put(document);
  });
});

describe('pools and backends', () => {
  const A_POOL = { backends: [{ id: 'x', url: 'http://x.example' }], strategy: { type: 'random' } };

  it('can be created, read, changed and removed, and each change makes a version', async () => {
    const before = await currentVersion();
    const change = async (path: string, init: AdminInit) => {
      const response = await call<ProblemDocument & { version: number }>(path, init);
      expect(response.status, JSON.stringify(response.body)).toBe(200);
      expect(response.headers.get('etag')).toBe(`"v${response.body.version}"`);
      return response.body.version - before;
    };
    expect(await change('/v1/pools/new', { method: 'PUT', json: A_POOL })).toBe(1);
    expect(await read('/v1/pools/new')).toEqual(A_POOL);
    expect(await change('/v1/pools/new', { method: 'PATCH', json: { strategy: null } })).toBe(2);
    expect(await read('/v1/pools/new')).toEqual({ backends: A_POOL.backends });

    const backend = { url: 'http://y.example', weight: 3 };
    expect(await change('/v1/pools/new/backends/y', { method: 'PUT', json: backend })).toBe(3);
    expect(await read('/v1/pools/new/backends/y')).toEqual({ id: 'y', ...backend });
    expect(await change('/v1/pools/new/backends/y', { method: 'PATCH', json: { weight: 0 } })).toBe(4);
    for (const [i, [verb, state]] of (
      [
        ['drain', 'draining'],
        ['disable', 'disabled'],
        ['enable', 'active'],
      ] as const
    ).entries()) {
      expect(await change(`/v1/pools/new/backends/y/${verb}`, { method: 'POST' })).toBe(5 + i);
      expect(await read('/v1/pools/new/backends/y')).toMatchObject({ state });
    }
    expect(await change('/v1/pools/new/backends/y/enable', { method: 'POST' })).toBe(7);
    expect(await change('/v1/pools/new/backends/y', { method: 'DELETE' })).toBe(8);
    expect(await read<{ pools: object }>('/v1/pools')).toMatchObject({
      pools: { new: { backends: [{ id: 'x' }] } },
    });
    expect(await change('/v1/pools/new', { method: 'DELETE' })).toBe(9);
    expect((await call('/v1/pools/new')).status).toBe(404);
  });

  it.each([
    ['GET', '/v1/pools/absent'],
    ['PATCH', '/v1/pools/absent'],
    ['DELETE', '/v1/pools/absent'],
    ['GET', '/v1/pools/__proto__'],
    ['GET', '/v1/pools/constructor'],
    ['GET', '/v1/pools/absent/backends/a'],
    ['PUT', '/v1/pools/absent/backends/a'],
    ['GET', '/v1/pools/web/backends/absent'],
    ['PATCH', '/v1/pools/web/backends/absent'],
    ['DELETE', '/v1/pools/web/backends/absent'],
    ['POST', '/v1/pools/web/backends/absent/drain'],
    ['POST', '/v1/pools/web/backends/a/explode'],
    ['POST', '/v1/pools/absent/probe'],
    ['GET', '/v1/pools/web/backends'],
    ['GET', '/v1/kv'],
    ['POST', '/v1/kv/ns/key/decrement'],
    ['GET', '/'],
  ])('get 404 if they do not exist: %s %s', async (method, path) => {
    const before = await currentVersion();
    const json = method === 'PUT' || method === 'PATCH' ? { url: 'http://x.example' } : undefined;
    const response = await call<ProblemDocument>(path, { method, ...(json && { json }) });
    expect([response.status, expectProblem(response)]).toEqual([404, 'not-found']);
    expect(await currentVersion()).toBe(before);
  });

  it('obey If-Match and dryRun like the whole configuration', async () => {
    const before = await currentVersion();
    const stale = await call<ProblemDocument>('/v1/pools/web/backends/a/drain', {
      method: 'POST',
      headers: { 'If-Match': `"v${before - 1}"` },
    });
    expect([stale.status, expectProblem(stale)]).toEqual([412, 'version-conflict']);
    const tried = await call<{ valid: boolean }>('/v1/pools/web/backends/a/drain?dryRun=1', {
      method: 'POST',
    });
    expect(tried.body).toMatchObject({ valid: true });
    expect(await currentVersion()).toBe(before);
  });
});

describe('the health report', () => {
  it('shows health statuses, administrative states and the results of probes', async () => {
    const [up] = product.origins;
    await product.configure({
      ...document,
      pools: {
        ...document.pools,
        probed: {
          backends: [
            { id: 'up', url: up?.url ?? '' },
            { id: 'down', url: await closedUrl(), state: 'draining' },
          ],
          health: { path: '/', fall: 1, rise: 1 },
        },
      },
    });
    interface Shown {
      state: string;
      administrative: string;
      since: number | null;
      epoch: number;
      vantages: Record<string, { state: string; lastProbeAt: number | null; lastError: string | null }>;
      ejectedUntil: null;
      reason: string;
    }
    const health = await waitUntil(async () => {
      const shown = await read<{ epoch: number; pools: Record<string, { backends: Record<string, Shown> }> }>(
        '/v1/health',
      );
      const { up: first, down } = shown.pools.probed?.backends ?? {};
      return down?.state === 'unhealthy' && first?.vantages.default?.lastProbeAt ? shown : null;
    });
    const { up: healthy, down } = health.pools.probed?.backends ?? {};
    expect(health.epoch).toBeGreaterThan(0);
    expect(down).toMatchObject({ administrative: 'draining', ejectedUntil: null });
    expect(down?.since).toBeGreaterThan(1_700_000_000_000);
    expect(down?.epoch).toBeGreaterThan(0);
    expect(down?.vantages.default).toMatchObject({ state: 'unhealthy' });
    expect(down?.vantages.default?.lastError).toBeTypeOf('string');
    expect(healthy?.vantages.default?.lastProbeAt).toBeGreaterThan(1_700_000_000_000);
    expect(health.pools.web?.backends.a).toMatchObject({
      state: 'unknown',
      administrative: 'active',
      vantages: {},
    });
    await product.configure(document);
  });
});

describe('the status report', () => {
  interface Status {
    readonly ok: boolean;
    readonly problems: readonly { readonly subject: string; readonly todo: string }[];
  }
  const status = () => read<Status>('/v1/status');
  /** Runs the command in the todo of this problem, as a user pastes it into a shell. */
  async function follow(subject: string): Promise<void> {
    const todo = (await status()).problems.find((problem) => problem.subject === subject)?.todo ?? '';
    const [command] = /(?<=`)curl .*?(?=`)/.exec(todo) ?? [];
    const env = { ...process.env, TOKEN: 'test-admin-token' };
    await promisify(execFile)('sh', ['-c', `${command} --silent --show-error --fail`], { env });
  }

  it('names the next step as a command that works', async () => {
    const isOfWeb = ({ subject }: { subject: string }) => subject === 'web';
    const wrong = async () => (await status()).problems.filter(isOfWeb).length;
    await product.configure(document);
    expect(await wrong()).toBe(0);
    for (const { id } of document.pools?.web?.backends ?? []) {
      await call(`/v1/pools/web/backends/${id}/disable`, { method: 'POST' });
    }
    expect(await status()).toMatchObject({ ok: false, pools: { web: { backends: 2, usable: 0 } } });
    await follow('web');
    expect(await wrong()).toBe(0);
    const idle = { backends: (document.pools?.web?.backends ?? []).map((one) => ({ ...one, weight: 0 })) };
    await product.configure({ ...document, pools: { ...document.pools, web: idle } });
    expect(await wrong()).toBe(1);
    await follow('web');
    expect(await wrong()).toBe(0);
    await product.configure(document);
  });
});

describe('explain', () => {
  it('shows every decision, and sends no request', async () => {
    for (const origin of product.origins) origin.ledger.clear();
    const explained = await call<{
      configVersion: number;
      route: string;
      slot: number;
      shard: number;
      cache: { decision: string; reason: string };
      pool: string;
      candidates: { backend: string; accepted: boolean }[];
      chosen: string;
    }>('/v1/explain', {
      method: 'POST',
      json: { url: 'http://h.example/never-asked-for', clientIp: '192.0.2.1' },
    });
    expect(explained.status, JSON.stringify(explained.body)).toBe(200);
    expect(explained.body).toMatchObject({ route: 'all', pool: 'web' });
    expect(explained.body.cache.decision).not.toBe('hit');
    expect(explained.body.candidates.map(({ backend }) => backend).sort()).toEqual(['a', 'b']);
    expect(['a', 'b']).toContain(explained.body.chosen);
    expect(product.origins.flatMap((origin) => origin.ledger.entries())).toEqual([]);
  });
});

describe('shards', () => {
  it('are shown with their replicas', async () => {
    await call('/v1/kv/ns/shown', { method: 'PUT', body: 'x' });
    const { shards } = await read<{
      shards: {
        id: number;
        holds: string;
        primary: string;
        entries: number;
        members: { id: string; region: string; role: string; state: string; lagOps: number }[];
      }[];
    }>('/v1/shards');
    expect(shards.map(({ id }) => id)).toEqual([0, 1, 2, 3, 4, 5]);
    expect(shards.map(({ holds }) => holds)).toEqual([...Array(4).fill('pairs'), 'responses', 'responses']);
    for (const shard of shards) {
      expect(shard.members).toHaveLength(3);
      expect(shard.members.filter(({ role }) => role === 'primary').map(({ id }) => id)).toEqual([
        shard.primary,
      ]);
      expect(shard.members.map(({ region }) => region)).toEqual(['enam', 'wnam', 'wnam']);
    }
    expect(shards.reduce((sum, { entries }) => sum + entries, 0)).toBeGreaterThan(0);
    await call('/v1/kv/ns/shown', { method: 'DELETE' });
  });

  it('can be replaced by empty ones only if the operator accepts the loss of data, and only if they are beyond repair', async () => {
    const post = (path: string, json: unknown) => call<ProblemDocument>(path, { method: 'POST', json });
    const code = async (path: string, json: unknown) => {
      const response = await post(path, json);
      return [response.status, expectProblem(response)];
    };
    expect(await code('/v1/shards/6/rebirth', { losesData: true })).toEqual([404, 'not-found']);
    expect(await code('/v1/shards/x/rebirth', { losesData: true })).toEqual([404, 'not-found']);
    expect(await code('/v1/shards/0/members/3/lost', {})).toEqual([404, 'not-found']);
    expect(await code('/v1/shards/0/rebirth', { losesData: false })).toEqual([422, 'invalid']);
    expect(await code('/v1/shards/0/rebirth', {})).toEqual([422, 'invalid']);
    const refused = await post('/v1/shards/0/rebirth', { losesData: true });
    expect([refused.status, expectProblem(refused)]).toEqual([409, 'not-beyond-repair']);
    expect(refused.body.detail).toBe('The replicas of shard 0 are: normal, normal, normal');
  });
});

describe('a purge', () => {
  interface Purged {
    purgeId: string;
    guarantee: string;
    shards: { acked: number; total: number };
    tookMs: number;
  }
  const purge = (json: unknown) => call<Purged & ProblemDocument>('/v1/purge', { method: 'POST', json });
  const cacheStatus = async (path: string) => {
    const response = await fetch(`${product.url}${path}`);
    await response.arrayBuffer();
    return response.headers.get('cache-status') ?? '';
  };
  const fresh = async (path: string) => {
    await waitUntil(async () => (await cacheStatus(path)).includes('hit'), { what: `${path} to be stored` });
  };
  /** A bounded lookup, which is the default, may return an older response for a moment. */
  const gives = async (path: string, word: string) => {
    await waitUntil(async () => (await cacheStatus(path)).includes(word), {
      what: `${path} to give ${word}`,
    });
  };
  const PATH = '/cache/600';

  it('by URL removes the response before the purge returns', async () => {
    await fresh(PATH);
    const purged = await purge({ urls: [`${product.url.replace('http', 'HTTP')}${PATH}`] });
    expect(purged.status, JSON.stringify(purged.body)).toBe(200);
    // The URL's two schemes may be in one shard or in two, depending on the port.
    const { total } = purged.body.shards;
    expect(total).toBeOneOf([1, 2]);
    expect(purged.body).toMatchObject({ guarantee: 'committed', shards: { acked: total } });
    expect(purged.headers.get('roundel-bookmark')).toMatch(/^b1\./);
    await gives(PATH, 'fwd=');
  });

  it('by URL finds a response even if the URL is written without its percent-encoding', async () => {
    await fresh('/cache/600?q=%C3%A4');
    expect((await purge({ urls: [`${product.url}/cache/600?q=ä`] })).status).toBe(200);
    await gives('/cache/600?q=%C3%A4', 'fwd=');
  });

  it('of everything removes all responses', async () => {
    await fresh(PATH);
    await fresh(`${PATH}?n=2`);
    expect((await purge({ all: true })).body).toMatchObject({ shards: { acked: 2, total: 2 } });
    await gives(PATH, 'fwd=');
    await gives(`${PATH}?n=2`, 'fwd=');
  });

  it('by prefix removes what is below the prefix on every shard, and nothing else', async () => {
    const paths = [1, 2, 3, 4, 5, 6].map((n) => `${PATH}?below=${n}`);
    for (const path of paths) await fresh(path);
    expect((await purge({ prefixes: [`${product.url}/cach/`, `${product.url}/cache/600/`] })).status).toBe(
      200,
    );
    for (const path of paths) expect(await cacheStatus(path)).toContain('hit');
    const { body } = await purge({ prefixes: [`${product.url}/cache/`] });
    expect(body).toMatchObject({ shards: { acked: 2, total: 2 } });
    for (const path of paths) await gives(path, 'fwd=uri-miss');
  });

  it('that is soft leaves responses that the origin must validate before they are used', async () => {
    for (const selection of [{ urls: [`${product.url}${PATH}?soft`] }, { all: true }]) {
      await fresh(`${PATH}?soft`);
      expect((await purge({ ...selection, soft: true })).status).toBe(200);
      await gives(`${PATH}?soft`, 'fwd=stale');
    }
  });

  it('of a namespace empties that namespace only', async () => {
    for (const namespace of ['emptied', 'kept']) {
      for (let i = 0; i < 12; i++) await call(`/v1/kv/${namespace}/key-${i}`, { method: 'PUT', body: 'x' });
    }
    expect((await purge({ all: true })).status).toBe(200);
    expect((await call('/v1/kv/emptied/key-0')).status).toBe(200);
    const purged = await purge({ namespaces: ['emptied'] });
    expect([purged.status, purged.body.shards]).toEqual([200, { acked: 4, total: 4 }]);
    for (let i = 0; i < 12; i++) {
      expect((await call(`/v1/kv/emptied/key-${i}`)).status).toBe(404);
      expect((await call(`/v1/kv/kept/key-${i}`)).status).toBe(200);
    }
    expect((await call('/v1/kv/emptied/key-0', { method: 'PUT', body: 'y' })).status).toBe(201);
  });

  it('by tag removes the tagged responses on every shard, and those of a cache group only with its origin', async () => {
    const page = (n: number, header: string) =>
      `/respond?n=${n}&header=Cache-Control:max-age=600&header=${encodeURIComponent(header)}`;
    const tagged = [1, 2, 3, 4, 5, 6].map((n) => page(n, 'Roundel-Cache-Tag: shop, sale'));
    const grouped = page(7, 'Cache-Groups: "sale"');
    const other = page(8, 'Roundel-Cache-Tag: shopping');
    for (const path of [...tagged, grouped, other]) await fresh(path);
    expect((await purge({ tags: ['sale'] })).body).toMatchObject({ shards: { acked: 2, total: 2 } });
    for (const path of tagged) await gives(path, 'fwd=uri-miss');
    for (const path of [grouped, other]) expect(await cacheStatus(path)).toContain('hit');
    expect((await purge({ tags: [`${product.url} sale`] })).status).toBe(200);
    await gives(grouped, 'fwd=uri-miss');
    for (const path of tagged) await fresh(path);
    expect((await purge({ tags: ['shop'], soft: true })).status).toBe(200);
    for (const path of tagged) await gives(path, 'fwd=stale');
  });

  it('of cache groups follows if an origin requests it in its response to an unsafe request (RFC 9875)', async () => {
    const grouped = '/respond?g=1&header=Cache-Control:max-age=600&header=Cache-Groups:%22list%22';
    await fresh(grouped);
    const change = '/respond?header=Cache-Group-Invalidation:%22list%22';
    await (await fetch(`${product.url}${change}`)).arrayBuffer();
    expect(await cacheStatus(grouped)).toContain('hit');
    await (await fetch(`${product.url}${change}`, { method: 'POST', body: 'x' })).arrayBuffer();
    await gives(grouped, 'fwd=uri-miss');
  });

  it('by tag removes the tagged key-value entries of the named namespace only', async () => {
    const keys = [
      'tagged/a?tags=red,blue',
      'tagged/g?group=7&tags=blue',
      'tagged/b?tags=green',
      'beside/a?tags=blue',
    ];
    for (const key of keys) await call(`/v1/kv/${key}`, { method: 'PUT', body: 'x' });
    const purged = await purge({ namespaces: ['tagged'], keyTags: ['blue'] });
    expect(purged.body).toMatchObject({ matched: 2, shards: { total: 4 } });
    const reads = await Promise.all(keys.map((key) => call(`/v1/kv/${key.replace(/[?&]tags=.*/, '')}`)));
    expect(reads.map(({ status }) => status)).toEqual([404, 404, 200, 200]);
  });

  it('with the id of an earlier one returns its report, and is refused if it selects something else', async () => {
    const first = await purge({ all: true, purgeId: 'release-1' });
    expect(first.body.purgeId).toBe('release-1');
    const again = await purge({ all: true, purgeId: 'release-1' });
    expect([again.status, again.body.shards]).toEqual([200, first.body.shards]);
    const other = await purge({ urls: ['http://h.example/'], purgeId: 'release-1' });
    expect([other.status, expectProblem(other)]).toEqual([422, 'invalid']);
    expect(badFields(other)).toEqual(['purgeId']);
  });
});

describe('telemetry', () => {
  it('counts every request once', async () => {
    // No other test uses this route, because counts of earlier requests may still arrive.
    const requests = Array.from({ length: 120 }, (_, i) => fetch(`${product.url}/counted/${i}`));
    await Promise.all(requests.map(async (response) => (await response).arrayBuffer()));
    const stats = await waitUntil(async () => {
      const shown = await read<Stats>('/v1/stats');
      return (shown.totals.routes.counted?.requests ?? 0) >= 120 ? shown : null;
    });
    const { totals, seconds, durations } = stats;
    expect(totals.routes.counted).toMatchObject({ requests: 120, statuses: { '200': 120 } });
    const sum = (counts: Iterable<number>) => [...counts].reduce((total, count) => total + count, 0);
    expect(sum(Object.values(totals.cache))).toBe(totals.requests);
    expect(sum(Object.values(totals.routes).map(({ requests: count }) => count))).toBe(totals.requests);
    expect(sum(seconds.map(({ requests: count }) => count))).toBe(totals.requests);
    expect(Object.keys(totals.pools.web?.backends ?? {}).sort()).toEqual(['a', 'b']);
    expect(durations.pools.web?.p50Ms).toBeTypeOf('number');
  });

  it('counts the operations of shards and their cost, even without requests to the data plane', async () => {
    const shardsOf = async () => (await read<Stats>('/v1/stats')).shards;
    const before = await shardsOf();
    for (let i = 0; i < 5; i++) await call(`/v1/kv/ns/counted-${i}`, { method: 'PUT', body: 'x' });
    const { operations, objectCalls, rowsWritten, ...ratios } = await waitUntil(async () => {
      const shown = await shardsOf();
      return shown.operations >= before.operations + 5 ? shown : null;
    });
    // Each write causes one call to the primary, which then calls the two others.
    expect(objectCalls - before.objectCalls).toBeGreaterThan(5);
    expect(rowsWritten).toBeGreaterThan(before.rowsWritten);
    expect(ratios.objectCallsPerOperation).toBeCloseTo(objectCalls / operations, 2);
    expect(ratios.rowsWrittenPerOperation).toBeCloseTo(rowsWritten / operations, 2);
  });

  it('stores events, and returns them in pages', async () => {
    await put(withWeight(6));
    await put(document);
    interface Page {
      events: { id: number; at: number; time: string; type: string; subject: string; detail: object }[];
      cursor: string | null;
    }
    await waitUntil(async () =>
      (await read<Page>('/v1/events')).events.some(({ type }) => type === 'config-changed'),
    );
    const whole = await read<Page>('/v1/events?limit=1000');
    const newestFirst = (numbers: readonly number[]) => [...numbers].sort((a, b) => b - a);
    const times = whole.events.map(({ at }) => at);
    expect(times).toEqual(newestFirst(times));
    for (const { at, time } of whole.events) expect(Date.parse(time)).toBe(at);
    const ids = newestFirst(whole.events.map(({ id }) => id));
    const first = await read<Page>('/v1/events?limit=2');
    const second = await read<Page>(`/v1/events?limit=2&after=${first.cursor}`);
    const paged = [...first.events, ...second.events].map(({ id }) => id);
    expect(newestFirst(paged)).toEqual(ids.slice(0, 4));
  });
});

describe('openapi.json', () => {
  interface OpenApi {
    openapi: string;
    paths: Record<string, Record<string, { responses: object; security: object[] }>>;
    components: { schemas: Record<string, { properties: object }> };
  }

  it('describes exactly the calls that exist, with the schemas that validate them', async () => {
    const described = await read<OpenApi>('/openapi.json');
    expect(described.openapi).toMatch(/^3\.1\./);
    expect(Object.keys(described.components.schemas.Config?.properties ?? {}).sort()).toEqual([
      '$schema',
      'accessLog',
      'alerts',
      'backup',
      'cache',
      'l1',
      'pools',
      'redis',
      'routeDefaults',
      'routes',
      'shards',
      'staleness',
    ]);
    const calls = Object.entries(described.paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    );
    expect(calls.sort()).toEqual(
      [
        'GET /ready',
        'GET /openapi.json',
        'GET /v1/config',
        'PUT /v1/config',
        'PATCH /v1/config',
        'GET /v1/config/versions',
        'GET /v1/config/versions/{version}',
        'POST /v1/config/rollback',
        'GET /v1/pools',
        ...['GET', 'PUT', 'PATCH', 'DELETE'].map((method) => `${method} /v1/pools/{pool}`),
        ...['GET', 'PUT', 'PATCH', 'DELETE'].map((method) => `${method} /v1/pools/{pool}/backends/{backend}`),
        ...['drain', 'enable', 'disable'].map((verb) => `POST /v1/pools/{pool}/backends/{backend}/${verb}`),
        'GET /v1/health',
        'POST /v1/pools/{pool}/probe',
        'GET /v1/verify/{run}',
        'GET /v1/verify/{run}/pages/{page}',
        'POST /v1/verify/{run}/pools/{pool}/backends/{backend}',
        'POST /v1/explain',
        'POST /v1/explain/token',
        'GET /v1/explain',
        'GET /v1/explain/{id}',
        'POST /v1/purge',
        ...['purge_cache', 'invalidate_cache'].map(
          (name) => `POST /cloudflare/client/v4/zones/{zone}/${name}`,
        ),
        ...['POST', 'DELETE'].map((method) => `${method} /session`),
        'DELETE /cloudflare/client/v4/zones/{zone}/purge_cache',
        ...['purge_cache', 'invalidate_cache'].map(
          (call) => `POST /cloudflare/client/v4/zones/{zone}/environments/{environment}/${call}`,
        ),
        'GET /metrics',
        'POST /v1/alerts/test',
        'GET /v1/shards',
        ...['GET', 'DELETE'].map((method) => `${method} /v1/shards/job`),
        'POST /v1/shards/{shard}/members/{member}/lost',
        'POST /v1/shards/{shard}/rebirth',
        ...['GET', 'PUT', 'DELETE'].map((method) => `${method} /v1/kv/{namespace}/{key}`),
        'POST /v1/kv/{namespace}/{key}/increment',
        'POST /v1/kv/{namespace}/{key}/touch',
        ...['GET', 'PATCH'].map((method) => `${method} /v1/kv/{namespace}/{key}/entry`),
        ...['GET', 'POST'].map((method) => `${method} /v1/kv/{namespace}`),
        'POST /v1/kv/{namespace}/aggregate',
        'POST /v1/kv/{namespace}/import',
        'GET /v1/namespaces',
        'GET /v1/namespaces/{namespace}/groups',
        'GET /v1/export',
        'GET /v1/restores',
        'POST /v1/namespaces/{namespace}/restore',
        'PUT /v1/restores/{id}',
        ...['pairs', 'finish'].map((step) => `POST /v1/restores/{id}/${step}`),
        'GET /v1/backups/held',
        'PUT /v1/backups/held/{file}',
        'DELETE /v1/backups/held/{file}',
        'POST /v1/backups/restored',
        'GET /v1/events',
        'POST /v1/events',
        'GET /v1/stats',
        'GET /v1/tail',
        'GET /v1/traffic',
        'GET /v1/cache',
        'GET /v1/status',
      ].sort(),
    );
  });

  it('defines every schema that it refers to', async () => {
    const text = JSON.stringify(await read<OpenApi>('/openapi.json'));
    const { components } = JSON.parse(text) as OpenApi;
    for (const [, name = ''] of text.matchAll(/"#\/components\/schemas\/([^"]+)"/g)) {
      expect(components.schemas[name], name).toBeDefined();
    }
  });
});
