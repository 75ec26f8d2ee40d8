// While a process gets its supervisor's heartbeats late, its timeouts count against no backend.
// @module-tag slow
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { startProduct } from '../support/product.ts';
import { waitUntil } from '../support/wait-until.ts';
import { requestEdge } from './request-edge.ts';

it('silent backends are blamed only once the process has caught up', async () => {
  let probes = 0;
  const origin = createServer(({ url }) => url === '/health' && probes++);
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => origin.close().closeAllConnections());
  const product = await startProduct({ env: { ROUNDEL_HEARTBEAT_KEY: 'key' } });
  onTestFinished(() => product.stop());
  const beat = async (lagMs: number) => {
    const headers = { 'Roundel-Heartbeat': 'key', 'Roundel-Sent-At': `${Date.now() - lagMs}` };
    await (await fetch(`${product.url}/_roundel/heartbeat`, { method: 'POST', headers })).text();
  };
  const get = async () => (await requestEdge(product.url, 'site.test', { path: '/' })).status;
  const blame = async () => {
    const { events } = (await (await product.admin('/v1/events')).json()) as { events: { type: string }[] };
    return ['backend-unhealthy', 'origin-timeout'].filter((type) => events.some((one) => one.type === type));
  };

  await beat(2_000);
  const url = `http://127.0.0.1:${(origin.address() as AddressInfo).port}`;
  const web = {
    backends: ['a', 'b'].map((id) => ({ id, url })),
    health: { path: '/health', intervalMs: 1_000, timeoutMs: 900, fall: 1 },
    timeouts: { firstByteMs: 200 },
  };
  await product.configure({ pools: { web }, routes: [{ id: 'all', pool: 'web' }] });
  await waitUntil(async () => (await get()) === 504 && probes > 6);
  expect(await blame()).toEqual([]);

  await waitUntil(async () => {
    await Promise.all([beat(0), get()]);
    return (await blame()).length === 2;
  });
});
