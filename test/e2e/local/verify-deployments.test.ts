// `roundel verify` against each kind of deployment: the Cloudflare emulation, miniflare, `npm start` and `wrangler dev`.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { repository } from '../../../local/support/repository.ts';
import { type RunningOrigin, startOrigin } from '../../../origin-mock/start-origin.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { verifyAt } from '../../support/local/verify-command.ts';
import { bundleOf } from '../../support/product/bundles.ts';
import { bundleOnMiniflare } from '../../support/product/on-miniflare.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const TOKEN = 'verify-token';
let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'roundel-verify-'));
});
afterEach(endAllStarts);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('on the Cloudflare emulation', () => {
  let product: Product;
  const configure = (...hosts: string[]) =>
    product.configure({
      pools: { web: { backends: hosts.map((host, n) => ({ id: `b${n}`, url: `http://${host}` })) } },
      routes: [{ id: 'all', pool: 'web' }],
    });

  beforeAll(async () => {
    product = await startProduct({ world: 'cloudflare', mocks: 1, network: { addressesAllowed: false } });
    const port = product.origins[0]?.port ?? 0;
    await product.network?.name('direct.example.com', { port });
    await product.network?.name('192.0.2.7', { port });
    await product.network?.name('own.example.com', { port, proxiedBy: 'own-zone' });
    await product.network?.name('other.example.net', { port, proxiedBy: 'other-zone' });
  });
  afterAll(() => product.stop());

  it('passes with backends by name, by address and in its own zone', async () => {
    await configure('direct.example.com', '192.0.2.7', 'own.example.com');
    const { failed, notChecked, detailOf, stdout } = await verifyAt(product.url, product.adminToken);
    // The emulation is a Node server, which does not know the method BAN.
    expect([failed, notChecked], stdout).toEqual([[], ['method BAN']]);
    expect(detailOf('backend web/b1')).toBe(detailOf('backend web/b0'));
  });

  it('passes with slices in a bucket', async () => {
    const routes = [{ id: 'all', pool: 'web', cache: { enabled: true, maxSlicedBytes: 2 ** 30 } }];
    await product.configure({
      pools: { web: { backends: [{ id: 'a', url: 'http://direct.example.com' }] } },
      routes,
    });
    const { failed, passed, stdout } = await verifyAt(product.url, product.adminToken);
    expect([failed, passed], stdout).toEqual([[], expect.arrayContaining(['slices'])]);
  });

  it("fails backends that Cloudflare cannot or may not reach, and one behind another zone's cache", async () => {
    await product.network?.name('worker.example.com', {
      port: product.origins[0]?.port ?? 0,
      fault: 'worker-in-zone',
    });
    await configure('missing.example.com', 'other.example.net', 'worker.example.com');
    const { failed, stdout } = await verifyAt(product.url, product.adminToken);
    expect(failed, stdout).toEqual(['backend web/b0', 'cache-behind web/b1', 'backend web/b2']);
  });
});

it('fails a bound Worker with a cache, and leaves one open whose hits may be static assets', async () => {
  const [cached, uncached, assets, denying] = await Promise.all([
    startOrigin({ scripts: [{ answer: ['200', 'Cache-Control: max-age=600'] }] }),
    startOrigin({ scripts: [{ answer: ['200', 'Cache-Control: no-store'] }] }),
    startOrigin({
      scripts: [{ answer: ['200', 'Cache-Control: max-age=600', 'ETag: "a"', 'CF-Cache-Status: HIT'] }],
    }),
    startOrigin({ scripts: [{ answer: ['401', 'CF-Cache-Status: MISS'] }] }),
  ]);
  const verifyBound = async (boundWorkersCache: boolean, bound: Readonly<Record<string, RunningOrigin>>) => {
    const backends = Object.keys(bound).map((id) => ({
      id,
      url: 'http://shop.test',
      binding: id.toUpperCase(),
    }));
    const product = await startProduct({
      world: 'cloudflare',
      network: { boundWorkersCache },
      services: Object.fromEntries(
        Object.entries(bound).map(([id, { port }]) => [id.toUpperCase(), `127.0.0.1:${port}`]),
      ),
      config: {
        pools: { web: { backends } },
        routes: [{ id: 'all', pool: 'web', forwardAuth: { pool: 'web', path: '/check' } }],
        staleness: { boundMs: 1_000 },
      },
    });
    return verifyAt(product.url, product.adminToken).finally(() => product.stop());
  };
  try {
    expect(await verifyBound(true, { cached, uncached })).toMatchObject({
      failed: ['cache-behind web/cached', 'cache-before-auth web/cached'],
      notChecked: ['method BAN'],
    });
    expect(await verifyBound(false, { assets, denying })).toMatchObject({
      failed: ['cache-before-auth web/assets', 'cache-before-auth web/denying'],
      notChecked: ['method BAN', 'cache-behind web/assets'],
    });
  } finally {
    await Promise.all([cached, uncached, assets, denying].map((origin) => origin.stop()));
  }
});

describe('on miniflare', () => {
  async function verifyWithout(binding: string, document?: ConfigDocument) {
    const config = join(folder, `${binding}.toml`);
    const whole = readFileSync(join(repository, 'wrangler.toml'), 'utf8');
    writeFileSync(config, whole.replace(`name = "${binding}"`, 'name = "MISSPELLED"'));
    const worker = await bundleOnMiniflare(
      await bundleOf(undefined),
      config,
      { ROUNDEL_ADMIN_TOKEN: TOKEN },
      [],
    );
    try {
      const api = new ApiClient({ baseUrl: `${worker.url}/_roundel`, token: TOKEN, fetch });
      if (document) {
        await api.putConfig(document);
        await waitUntil(async () => (await api.explain({ url: worker.url })).configVersion > 1);
      }
      return await verifyAt(worker.url, TOKEN);
    } finally {
      await worker.stop();
    }
  }

  it('names the missing bucket for slices', async () => {
    const routes = [{ id: 'all', pool: 'web', cache: { enabled: true, maxSlicedBytes: 2 ** 30 } }];
    const { failed, detailOf } = await verifyWithout('ROUNDEL_SLICES', {
      pools: { web: { backends: [] } },
      routes,
    });
    expect(failed).toEqual(['bindings', 'slices', 'pool web', 'status']);
    expect(detailOf('bindings')).toContain('slices');
  });

  it('names a missing binding that no request needs yet', async () => {
    const { failed, notChecked, detailOf, stdout } = await verifyWithout('HEALTH_MONITOR');
    expect([failed, notChecked], stdout).toEqual([
      ['bindings', 'status'],
      ['backend', 'cache-behind'],
    ]);
    expect(detailOf('bindings')).toContain('HEALTH_MONITOR');
  });

  it('passes nothing without the Directory', async () => {
    const { failed, passed, detailOf, stdout } = await verifyWithout('DIRECTORY');
    expect([failed, passed], stdout).toEqual([['ready', 'bindings', 'status'], ['cleanup']]);
    expect(detailOf('bindings')).toContain('DIRECTORY');
  });
});

it('fails the slices if their store keeps none', async () => {
  const routes = [{ id: 'all', pool: 'web', cache: { enabled: true, maxSlicedBytes: 2 ** 30 } }];
  const product = await startProduct({
    world: 'plain',
    mocks: 1,
    config: ([origin]) => ({
      pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
      routes,
      cache: { slicesBytesMax: 0 },
    }),
  });
  const { failed, stdout } = await verifyAt(product.url, product.adminToken).finally(() => product.stop());
  expect(failed, stdout).toEqual(['slices']);
});

it('names a home region that is ignored', async () => {
  const product = await startProduct({ world: 'plain', env: { ROUNDEL_HOME: 'europe' } });
  const { failed, detailOf } = await verifyAt(product.url, product.adminToken).finally(() => product.stop());
  expect([failed, detailOf('bindings')]).toEqual([
    ['bindings', 'status'],
    expect.stringContaining('ROUNDEL_HOME'),
  ]);
});

it('names the secrets and the backup destination that a deployment has lost', { tags: 'slow' }, async () => {
  const stateDir = join(folder, 'lost');
  const before = await startProduct({
    world: 'plain',
    stateDir,
    backupsFolder: join(folder, 'backups'),
    env: {
      ORIGIN_KEY: 'origin-key',
      ROUNDEL_AFFINITY_SECRET: 'a long secret that signs the affinity cookies',
    },
    config: {
      pools: { web: { backends: [], affinity: { type: 'cookie' } } },
      routes: [{ id: 'all', pool: 'web', request: { setHeaders: { 'X-Key': { secret: 'ORIGIN_KEY' } } } }],
      backup: {},
    },
  });
  expect((await verifyAt(before.url, before.adminToken).finally(() => before.stop())).failed).toEqual([
    'pool web',
    'status',
  ]);
  const after = await startProduct({ world: 'plain', stateDir });
  const { failed, detailOf } = await verifyAt(after.url, after.adminToken).finally(() => after.stop());
  expect(failed).toEqual(['bindings', 'pool web', 'status']);
  expect(detailOf('bindings')).toMatch(/ORIGIN_KEY.*ROUNDEL_AFFINITY_SECRET.*backups/);
});

it('passes against `npm start`', FOR_RELEASE, async () => {
  const { url, token } = await runStart({
    args: ['--port', '0', '--mock-port', '0', '--state', join(folder, 'state')],
  }).ready();
  const { failed, notChecked, stdout } = await verifyAt(url, token);
  expect([failed, notChecked], stdout).toEqual([[], []]);
});

it('passes against `wrangler dev`', FOR_RELEASE, async () => {
  const port = await reservePort();
  // This file replaces a developer's own .dev.vars.
  const variables = join(folder, 'variables');
  writeFileSync(variables, `ROUNDEL_ADMIN_TOKEN=${TOKEN}\n`);
  const dev = runStart({
    command: [process.execPath, 'local/dev.ts'],
    args: [
      ...['--port', String(port), '--inspector-port', '0'],
      ...['--persist-to', join(folder, 'dev'), '--env-file', variables],
    ],
    env: { ROUNDEL_ADMIN_TOKEN: TOKEN },
  });
  await waitUntil(() => dev.stdout().includes('Ready on') || dev.child.exitCode !== null);
  expect(dev.child.exitCode, dev.stderr()).toBeNull();
  const url = `http://127.0.0.1:${port}`;
  const api = new ApiClient({ baseUrl: `${url}/_roundel`, token: TOKEN, fetch });
  const origin = await startOrigin();
  try {
    await api.putConfig({
      pools: { web: { backends: [{ id: 'a', url: origin.url }] } },
      routes: [{ id: 'all', pool: 'web' }],
    });
    await waitUntil(async () => (await api.explain({ url })).configVersion > 1);
    const { failed, notChecked, stdout } = await verifyAt(url, TOKEN);
    expect([failed, notChecked], stdout).toEqual([[], []]);
  } finally {
    await origin.stop();
  }
});
