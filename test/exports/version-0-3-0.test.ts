// Runs the Worker on miniflare, built from wrangler.toml as for a deployment, in front of a local origin.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { applyConfig } from 'roundel/testing';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { createTestHarness } from 'wrangler';

vi.setConfig({ hookTimeout: 120_000, testTimeout: 30_000 });

const token = 'test-token';
const secrets = { ROUNDEL_ADMIN_TOKEN: token, ROUNDEL_AFFINITY_SECRET: 'test-secret' };
const vars = { ROUNDEL_ADMIN_HOST: '' };
const worker = createTestHarness({ workers: [{ configPath: './wrangler.toml', secrets, vars }] });

let originRequests = 0;
const origin = createServer((_request, response) => {
  originRequests += 1;
  response.setHeader('Cache-Control', 'max-age=60').end('Hello from the origin');
});

let url: URL;
beforeAll(async () => {
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  ({ url } = await worker.listen());
});
afterAll(async () => {
  await worker.close();
  origin.close();
});

test('starts with the configuration in roundel.json', async () => {
  const headers = { Authorization: `Bearer ${token}` };
  const response = await worker.fetch('/_roundel/v1/config/versions/2', { headers });
  expect(await response.json()).toMatchObject({ createdBy: 'deployment' });
});

test('caches the responses of an origin', async () => {
  const { port } = origin.address() as AddressInfo;
  await applyConfig(
    { url, token },
    {
      pools: { web: { backends: [{ id: 'a', url: `http://127.0.0.1:${port}` }] } },
      routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
    },
  );
  const miss = await worker.fetch('/page');
  expect(await miss.text()).toBe('Hello from the origin');
  const hit = await worker.fetch('/page');
  expect(await hit.text()).toBe('Hello from the origin');
  expect(originRequests).toBe(1);
});
