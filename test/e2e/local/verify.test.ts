// `roundel verify` on plain workerd: it passes, changes nothing, and each check fails when its fault is there.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { BackendDocument, ConfigDocument } from '../../../core/config/schema/schema.ts';
import { PAGE_HEADERS, testPage, VERIFY_NAMESPACE } from '../../../core/support/formats/test-page.ts';
import { repository } from '../../../local/support/repository.ts';
import { verifyAt } from '../../support/local/verify-command.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { behindProxy, type ProxyFault, type ProxyResponse } from '../../support/origins/faulty-proxy.ts';
import { runAdmin } from '../../support/product/admin-in-process.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;

const configWith = (backends: BackendDocument[], cache = {}): ConfigDocument => ({
  pools: { web: { backends } },
  routes: [{ id: 'all', pool: 'web', cache: { enabled: true, ...cache } }],
  shards: { count: 2, cache: { count: 2 } },
  staleness: { boundMs: 1_000 },
});
const backendA = () => ({ id: 'a', url: product.origins[0]?.url ?? '' });

beforeAll(async () => {
  product = await startProduct({
    world: 'plain',
    entry: TEST_ENTRY,
    mocks: 2,
    env: { ROUNDEL_READ_TOKEN: 'read-token', ROUNDEL_PURGE_TOKEN: 'purge-token', ORIGIN_KEY: 'origin-key' },
    config: ([a]) => configWith([{ id: 'a', url: a?.url ?? '' }]),
  });
});
afterAll(() => product.stop());

const verify = (url = product.url) => verifyAt(url, product.adminToken);
const verifyBehind = (fault: ProxyFault) => behindProxy(product.url, fault, verify);
const testKeys = async () => (await product.api.keys(VERIFY_NAMESPACE)).keys;
const testPages = async () =>
  (await product.api.previewPurge({ prefixes: ['https://verify.roundel.invalid/'] })).matched;

async function withConfig(config: ConfigDocument, test: () => Promise<void>): Promise<void> {
  await product.configure(config);
  try {
    await test();
  } finally {
    await product.configure(configWith([backendA()]));
  }
}

describe('a working deployment', () => {
  it("tests a pool and its fallback with the route's headers, which their guard may ask for", async () => {
    const setHeaders = { 'X-Key': { secret: 'ORIGIN_KEY' }, 'X-Scheme': { template: '{scheme}' } };
    const routes = [{ id: 'all', pool: 'web', request: { setHeaders } }];
    const backends = [backendA()];
    const pools = { web: { backends, fallbackPool: 'spare' }, spare: { backends } };
    await withConfig({ ...configWith(backends), pools, routes }, async () => {
      product.origins[0]?.reset();
      await verify();
      const sent = product.origins[0]?.ledger
        .entries()
        .map(({ fields }) =>
          fields.flatMap(([name, value]) => (/^x-(key|scheme)$/i.test(name) ? value : [])).join(),
        );
      expect([...new Set(sent)]).toEqual(['origin-key,http']);
    });
  });

  it('passes every check, and keeps its configuration, keys, cached pages and metrics', async () => {
    const { api, origins } = product;
    const cachedPage = async () => {
      const response = await fetch(`${product.url}/cache/600`);
      await response.text();
      return response.headers.get('cache-status') ?? '';
    };
    await waitUntil(async () => (await cachedPage()).includes('; hit'));
    await api.text('/v1/kv/shop/cart', { method: 'PUT', body: 'apples' });
    const state = async () => [await api.history(), await api.entry('shop', 'cart').then(({ etag }) => etag)];
    const before = await state();
    origins[0]?.reset();

    const { passed, failed, notChecked, stdout } = await verify();

    expect([failed, notChecked], stdout).toEqual([[], []]);
    expect(passed).toEqual([
      ...['ready', 'bindings', 'kv-write', 'kv-compare-and-swap'],
      ...['cache-hit', 'cache-purge', 'range', 'cache-in-front', 'method PURGE', 'method BAN'],
      ...['shard 0', 'shard 1', 'shard 2', 'shard 3', 'backend web/a', 'cache-behind web/a', 'pool web'],
      ...['status', 'cleanup'],
    ]);
    const received = origins[0]?.ledger.entries() ?? [];
    expect(received.map(({ method }) => method)).toEqual(['GET', 'GET', 'GET', 'GET']);
    expect(JSON.stringify(received)).toContain('application/json');
    expect(JSON.stringify(received)).not.toContain(product.adminToken);
    expect(await state()).toEqual(before);
    expect([await testKeys(), await testPages()]).toEqual([[], 0]);
    expect(await cachedPage()).toContain('; hit');
    await fetch(`${product.url}/status/418`).then((response) => response.text());
    await waitUntil(async () => JSON.stringify((await api.stats()).totals).includes('418'));
    expect(JSON.stringify([await api.stats(), await api.cacheUse()])).not.toContain('verify');
  });

  it('gets a line for each check, and a remedy where one does not pass', async () => {
    const disabled = { ...backendA(), id: 'off', state: 'disabled' as const };
    await withConfig(configWith([backendA(), disabled]), async () => {
      const { status, stdout } = await runAdmin(
        'verify',
        '--url',
        product.url,
        '--token',
        product.adminToken,
      );
      expect(stdout).toMatch(/^pass +backend web\/a: /m);
      expect(stdout).toMatch(/^not checked +backend web\/off: .*\n +Remedy: .*enable web\/off/m);
      expect(stdout).toMatch(/\n19 passed, 0 failed, 2 not checked\n$/);
      expect(status).toBe(0);
    });
  });
});

describe('the endpoints', () => {
  it.each([
    ['GET', '/v1/verify/run'],
    ['GET', '/v1/verify/run/pages/a.css'],
    ['POST', '/v1/verify/run/pools/web/backends/a'],
  ])('require the admin token: %s %s', async (method, path) => {
    const statusWith = async (token: string) => {
      const response = await product.admin(path, { method, headers: { authorization: `Bearer ${token}` } });
      await response.text();
      return response.status;
    };
    const tokens = ['', 'read-token', 'purge-token', product.adminToken];
    expect(await Promise.all(tokens.map(statusWith))).toEqual([401, 403, 403, 200]);
    await product.api.purge({ tags: ['roundel-verify-run'] });
  });

  it('serve the test page to requests that share its fetch', async () => {
    let round = 0;
    const statuses = new Set<number>();
    await waitUntil(async () => {
      const path = `/v1/verify/run/pages/${round++}.css`;
      const responses = await Promise.all(Array.from({ length: 10 }, () => product.admin(path)));
      await Promise.all(responses.map((response) => response.text()));
      for (const { status } of responses) statuses.add(status);
      return responses.some(({ ok, headers }) => !ok || headers.get('cache-status')?.includes('collapsed'));
    });
    await product.api.purge({ tags: ['roundel-verify-run'] });
    expect([...statuses]).toEqual([200]);
  });

  it.each([
    ['GET', '/v1/verify/a%2Cb', 422],
    ['GET', '/v1/verify/run/pages/a%2Cb', 422],
    ['POST', '/v1/verify/run/pools/web/backends/none', 404],
    ['POST', '/v1/verify/run/pools/constructor/backends/a', 404],
  ])('refuse %s %s with %i', async (method, path, status) => {
    await expect(product.api.text(path, { method })).rejects.toMatchObject({ status });
  });
});

const plain = (status: number, body = ''): ProxyResponse => ({ status, headers: {}, body });
const withoutHeader =
  (name: string): ProxyFault =>
  (request, forward) =>
    forward({ ...request, headers: { ...request.headers, [name]: undefined } });
const withETag =
  (change: (etag: string) => string | undefined): ProxyFault =>
  async (request, forward) => {
    const response = await forward(request);
    const { etag } = response.headers;
    const isCompressed = etag !== undefined && request.headers['accept-encoding']?.includes('gzip');
    return isCompressed ? { ...response, headers: { ...response.headers, etag: change(etag) } } : response;
  };

function sharedCache(): ProxyFault {
  const stored = new Map<string, ProxyResponse>();
  return async (request, forward) => {
    const response = stored.get(request.path) ?? (await forward(request));
    if (response.headers['cache-control']?.includes('public')) stored.set(request.path, response);
    return response;
  };
}

describe('behind a proxy', () => {
  const FAULTS: readonly [string, readonly string[], ProxyFault][] = [
    [
      'fails the readiness probe',
      ['ready'],
      (request, forward) => (request.path.endsWith('/ready') ? plain(503) : forward(request)),
    ],
    [
      'drops a write',
      ['kv-write'],
      (request, forward) =>
        request.method === 'PUT' && request.path.includes('-write?') ? plain(204) : forward(request),
    ],
    ['marks ETags as Apache does', ['kv-compare-and-swap'], withETag((etag) => etag.replace(/"$/, '-gzip"'))],
    ['removes ETags', ['kv-compare-and-swap'], withETag(() => undefined)],
    ['removes If-Match', ['kv-compare-and-swap'], withoutHeader('if-match')],
    [
      'drops a purge',
      ['cache-purge'],
      (request, forward) => (request.body.includes('strict') ? plain(200, '{}') : forward(request)),
    ],
    ['removes Range', ['range'], withoutHeader('range')],
    [
      'has ranges cut from the compressed copy',
      ['range'],
      (request, forward) =>
        forward(
          request.headers.range
            ? { ...request, headers: { ...request.headers, 'accept-encoding': 'br, gzip' } }
            : request,
        ),
    ],
    [
      'sends a range from the wrong offset',
      ['range'],
      async (request, forward) => {
        const response = await forward(request);
        return response.status === 206
          ? { ...response, body: testPage().slice(0, response.body.length) }
          : response;
      },
    ],
    ['caches', ['cache-in-front'], sharedCache()],
  ];

  for (const [index, [what, checks, fault]] of FAULTS.entries()) {
    const isFirstOfCheck = index === FAULTS.findIndex(([, others]) => others[0] === checks[0]);
    it(`that ${what}, fails ${checks.join(', ')}`, isFirstOfCheck ? {} : FOR_RELEASE, async () => {
      const { failed, stdout } = await verifyBehind(fault);
      expect(failed, stdout).toEqual(checks);
      expect([await testKeys(), await testPages()]).toEqual([[], 0]);
    });
  }

  it('that caches every page, does not take its hits for those of Roundel', async () => {
    const cache = sharedCache();
    const { failed, notChecked } = await verifyBehind((request, forward) =>
      cache({ ...request, path: request.path.replace(/\.css\b.*/, '.css?public=1') }, forward),
    );
    expect(failed).toEqual(['cache-in-front']);
    expect(notChecked).toEqual(expect.arrayContaining(['cache-hit', 'cache-purge', 'range']));
  });

  it('that removes the headers of test pages, leaves the cache unchecked', async () => {
    const { failed, notChecked } = await verifyBehind(async (request, forward) => {
      const response = await forward(request);
      return { ...response, headers: { ...response.headers, [PAGE_HEADERS.fetch]: undefined } };
    });
    expect(failed).toEqual([]);
    expect(notChecked).toEqual(expect.arrayContaining(['cache-hit', 'cache-purge', 'cache-in-front']));
  });

  it('that refuses PURGE and BAN, fails only if a route accepts them', async () => {
    // A Node server refuses BAN by itself.
    const fault: ProxyFault = (request, forward) =>
      request.method === 'PURGE' ? plain(405) : forward(request);
    const methods = ['method PURGE', 'method BAN'];
    expect(await verifyBehind(fault)).toMatchObject({ failed: [], notChecked: methods });
    await withConfig(configWith([backendA()], { purgeMethod: true }), async () => {
      expect((await verifyBehind(fault)).failed).toEqual(methods);
    });
  });

  it('that refuses the cleanup, reports that, and leaves only data with a TTL', async () => {
    const { failed } = await verifyBehind((request, forward) =>
      request.method === 'DELETE' || (request.path.endsWith('/purge') && !request.body.includes('strict'))
        ? plain(403)
        : forward(request),
    );
    expect(failed).toEqual(['cleanup']);
    const keys = await testKeys();
    expect([keys.length, await testPages()]).toEqual([4, expect.toSatisfy((count: number) => count > 0)]);
    for (const { key } of keys) {
      const read = await product.admin(`/v1/kv/${VERIFY_NAMESPACE}/${key}`, { method: 'HEAD' });
      expect(Number(read.headers.get('roundel-expires-in') ?? Number.NaN)).toBeLessThanOrEqual(120);
    }
    await product.api.purge({ namespaces: [VERIFY_NAMESPACE] });
    await product.api.purge({ prefixes: ['https://verify.roundel.invalid/'] });
  });

  it('that hangs, fails that check and finishes the others', FOR_RELEASE, async () => {
    const { failed, passed } = await verifyBehind((request, forward) =>
      request.path.endsWith('/ready') ? new Promise(() => {}) : forward(request),
    );
    expect(failed).toEqual(['ready']);
    expect(passed).toContain('cleanup');
  });
});

describe('a backend', () => {
  it('fails if it responds but is unhealthy', async () => {
    const health = { path: '/status/404', intervalMs: 1_000, fall: 1 };
    await withConfig({ ...configWith([]), pools: { web: { backends: [backendA()], health } } }, async () => {
      await waitUntil(async () => (await product.api.text('/v1/verify/run')).includes('"isUnhealthy":true'));
      expect((await verify()).failed).toEqual(['backend web/a', 'pool web', 'status']);
    });
  });

  it('fails if it passes its health check, but answers pages with 500', async () => {
    const [, b] = product.origins;
    b?.script({ on: '/up', answer: '200' }, { answer: '500' });
    const web = { backends: [backendA(), { id: 'b', url: b?.url ?? '' }], health: { path: '/up' } };
    await withConfig({ ...configWith([]), pools: { web } }, async () => {
      expect((await verify()).failed).toEqual(['backend web/b']);
    });
  });

  it('passes if it answers "/" with 500, but no route sends it that path', async () => {
    const [, b] = product.origins;
    b?.reset();
    b?.script({ on: '/', answer: '500' }, { answer: '200' });
    const pool = { backends: [{ id: 'b', url: b?.url ?? '' }], health: { path: '/up' } };
    const routes = [
      { id: 'api', match: { paths: ['/api/*'] }, pool: 'api' },
      { id: 'app', match: { paths: ['/app/*'] }, pool: 'app', request: { stripPathPrefix: '/app' } },
    ];
    await withConfig({ ...configWith([]), pools: { api: pool, app: pool }, routes }, async () => {
      expect((await verify()).failed).toEqual(['backend app/b', 'pool app']);
    });
  });

  it('gets the path of its health check and its Host header', async () => {
    const [a] = product.origins;
    const config = configWith([{ id: 'a', url: `${a?.url}/base`, hostHeader: 'shop.test' }]);
    const health = { path: '/healthz?key=hidden' };
    await withConfig(
      { ...config, pools: { web: { ...config.pools?.web, health } } } as ConfigDocument,
      async () => {
        a?.reset();
        a?.script({ on: '/base/healthz', when: ['Host: shop.test'], answer: '204' });
        const { detailOf } = await verify();
        expect(detailOf('backend web/a')).toMatch(/^GET \/base\/healthz: 204 .* 204 /);
      },
    );
  });
});

describe('the site', () => {
  it('fails without routes, unless it only stores keys', async () => {
    await withConfig({ ...configWith([]), pools: {}, routes: [] }, async () => {
      await product.api.text('/v1/kv/shop/cart', { method: 'PUT', body: 'apples' });
      expect((await verify()).failed).toEqual([]);
      await product.api.purge({ namespaces: ['shop'] });
      expect((await verify()).failed).toEqual(['status']);
    });
  });

  it('fails for each pool that is used and has no backend', async () => {
    const pools = {
      web: { backends: [{ ...backendA(), state: 'disabled' as const }], fallbackPool: 'spare' },
      spare: { backends: [] },
      unused: { backends: [] },
      canary: { backends: [] },
      shadow: { backends: [] },
    };
    const routes = [
      { id: 'all', pool: 'web', split: [{ pool: 'canary', weight: 5 }], mirror: { pool: 'shadow' } },
    ];
    await withConfig({ ...configWith([]), pools, routes }, async () => {
      const { failed, notChecked } = await verify();
      expect(failed).toEqual(['pool web', 'pool spare', 'pool canary', 'status']);
      expect(notChecked).toEqual(expect.arrayContaining(['pool unused', 'pool shadow']));
    });
  });

  it('passes with slices, and fails if a proxy removes Range', async () => {
    const config = configWith([backendA()], { maxSlicedBytes: 2 ** 30 });
    await withConfig(config, async () => {
      expect(await verify()).toMatchObject({ failed: [], passed: expect.arrayContaining(['slices']) });
      expect((await verifyBehind(withoutHeader('range'))).failed).toEqual(['range', 'slices']);
    });
  });

  it('fails if discovery finds nothing, although a configured backend serves', async () => {
    const discovery = {
      type: 'kv' as const,
      namespace: 'registry',
      urls: ['http://127.0.0.1:*'],
      intervalMs: 1_000,
    };
    await withConfig(
      { ...configWith([]), pools: { web: { backends: [backendA()], discovery } } },
      async () => {
        expect((await verify()).failed).toEqual(['discovery web']);
        product.origins[1]?.reset();
        await product.api.text('/v1/kv/registry/b', { method: 'PUT', body: product.origins[1]?.url ?? '' });
        await waitUntil(async () => (await product.api.health()).pools.web?.discovery?.emptySince === null);
        expect(await verify()).toMatchObject({
          failed: [],
          passed: expect.arrayContaining(['discovery web']),
        });
      },
    );
  });

  it.each([
    ['401\nX-Cache: HIT', ['cache-before-auth auth/b']],
    ['401\nCF-Cache-Status: MISS', ['cache-before-auth auth/b']],
    ['401\nCF-Cache-Status: BYPASS\nCache-Control: no-store', []],
  ])('with an auth service that answers %j fails %j', async (answer, checks) => {
    const [, b] = product.origins;
    b?.reset();
    b?.script({ on: '/check', answer });
    const pools = { web: { backends: [backendA()] }, auth: { backends: [{ id: 'b', url: b?.url ?? '' }] } };
    const routes = [{ id: 'all', pool: 'web', forwardAuth: { pool: 'auth', path: '/check' } }];
    await withConfig({ ...configWith([]), pools, routes }, async () => {
      expect(await verify()).toMatchObject({ failed: checks, notChecked: [] });
    });
  });
});

describe('the command', () => {
  it('prints results while another check still waits', async () => {
    const { promise: isPrinted, resolve } = Promise.withResolvers<void>();
    const hold: ProxyFault = async (request, forward) => {
      if (request.path.includes('/backends/')) await isPrinted;
      return forward(request);
    };
    await behindProxy(product.url, hold, async (url) => {
      const args = ['verify', '--url', url, '--token', product.adminToken];
      const child = spawn(process.execPath, [join(repository, 'local/cli.ts'), ...args]);
      child.stdout.on('data', () => resolve());
      expect(await once(child, 'exit')).toEqual([0, null]);
    });
  });

  it.each([
    ['wrong', 'unauthorized'],
    ['read-token', 'forbidden'],
  ])('ends with one error for the token %s', async (token, code) => {
    const { status, stdout } = await runAdmin('verify', '--json', '--url', product.url, '--token', token);
    expect([status, JSON.parse(stdout)]).toEqual([1, { error: { code, message: expect.any(String) } }]);
  });

  it('ends with one error if nothing listens, or nothing responds within --timeout', async () => {
    const errorAt = async (url: string) =>
      JSON.parse((await runAdmin('verify', '--json', '--timeout', '1', '--url', url, '--token', 't')).stdout)
        .error;
    const hang: ProxyFault = (request, forward) =>
      request.headers.authorization ? new Promise(() => {}) : forward(request);
    expect(await errorAt(await closedUrl())).toMatchObject({ code: 'unreachable' });
    expect(await behindProxy(product.url, hang, errorAt)).toMatchObject({ code: 'unreachable' });
  });

  it('cleans up after Ctrl-C', async () => {
    const hang: ProxyFault = (request, forward) =>
      request.path.endsWith('/ready') ? new Promise(() => {}) : forward(request);
    await behindProxy(product.url, hang, async (url) => {
      const args = ['verify', '--json', '--url', url, '--token', product.adminToken];
      const child = spawn(process.execPath, [join(repository, 'local/cli.ts'), ...args]);
      const [printed, ended] = [text(child.stdout), once(child, 'exit')];
      await waitUntil(async () => (await testKeys()).length === 4 && ((await testPages()) ?? 0) > 0);
      child.kill('SIGINT');
      expect(await ended).toEqual([1, null]);
      const { ok, checks } = JSON.parse(await printed);
      expect([ok, checks[0].result, checks.at(-1).result]).toEqual([false, 'not-checked', 'pass']);
      expect([await testKeys(), await testPages()]).toEqual([[], 0]);
    });
  });
});

// Late, since the loop's errors stay in the status for a minute.
describe('a broken backend', () => {
  it('fails if it is down, returns 5xx to JSON clients, lacks its binding or leads back to the edge', async () => {
    const [, b] = product.origins;
    b?.reset();
    b?.script({ when: ['Accept: application/json'], answer: '503' });
    const backends = [
      backendA(),
      { id: 'down', url: await closedUrl() },
      { id: 'json', url: b?.url ?? '' },
      { id: 'unbound', url: b?.url ?? '', binding: 'SHOP' },
      { id: 'loop', url: product.url },
    ];
    await withConfig(configWith(backends), async () => {
      const { failed, notChecked, detailOf } = await verify();
      expect(failed).toEqual([
        'bindings',
        ...['down', 'json', 'unbound', 'loop'].map((id) => `backend web/${id}`),
        'status',
      ]);
      expect(notChecked).toEqual(['cache-behind web/down', 'cache-behind web/unbound']);
      expect(detailOf('bindings')).toContain('SHOP');
    });
  });
});

// Last, since the shards take a while to recover.
describe('with unreachable objects', () => {
  const cutOff = async (binding: string, names: readonly string[]) => {
    for (const name of names) await product.faults('POST', { binding, name, fault: { type: 'unreachable' } });
  };

  it('fails the shard that lacks a replica, and the bindings without Telemetry', async () => {
    await verify();
    const backup = (await product.api.shards())[1]?.members.find(({ role }) => role === 'backup')?.id ?? '';
    await cutOff('SHARD_REPLICA', [backup]);
    await cutOff('TELEMETRY', ['telemetry']);
    const { failed, detailOf } = await verify().finally(() => product.faults('DELETE'));
    expect(failed).toEqual(['bindings', 'shard 1']);
    expect(detailOf('shard 1')).toContain(backup);
  });

  it('fails a dead key-value shard, dead cache shards and the cache', { tags: 'slow' }, async () => {
    const shards = (await product.api.shards()).filter(({ id }) => id !== 0);
    await cutOff(
      'SHARD_REPLICA',
      shards.flatMap(({ members: replicas }) => replicas.map(({ id }) => id)),
    );
    const { failed, passed, notChecked, stdout } = await verify().finally(() => product.faults('DELETE'));
    expect(failed, stdout).toEqual(expect.arrayContaining(['cache-hit', 'shard 1', 'shard 2', 'shard 3']));
    expect(notChecked).toEqual(expect.arrayContaining(['cache-purge', 'range']));
    expect(passed).toContain('shard 0');
  });
});
