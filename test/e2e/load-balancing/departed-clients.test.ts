// What becomes of a waiting request whose client leaves. A wait that timed out would be logged with a 5xx.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startOrigin } from '../../../origin-mock/start-origin.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const WAIT_MS = 60_000;
const ON_LINUX = onlyIf(process.platform === 'linux', 'needs Linux');
const SORRY = { id: 'sorry', match: { paths: ['/sorry'] }, respond: { status: 200, body: 'sorry' } };
let product: Product;
let sites = 0;

beforeAll(async () => {
  const config = { shards: { count: 1, replicas: 1 } } as const;
  product = await startProduct({ world: 'plain', config, env: { ROUNDEL_ACCESS_LOG: 'all' } });
});
afterAll(() => product?.stop());

async function app(port?: number) {
  const scripts = [{ on: '* /p/*', answer: '200\nCache-Control: max-age=3600\n\nserved' }];
  const origin = await startOrigin({ name: 'a', port: port ?? (await reservePort()), scripts });
  onTestFinished(() => origin.stop());
  return origin;
}

async function send(line: string) {
  const client = await openRaw(product.url);
  onTestFinished(() => client.destroy());
  const rest = line.startsWith('POST') ? 'Content-Length: 1\r\n\r\nx' : '\r\n';
  client.send(`${line} HTTP/1.1\r\nHost: site${sites}.test\r\n${rest}`);
  // A round trip through the edge lets it read the request.
  await product.api.health();
  return client;
}

const logged = (count: number, field = 'status') =>
  waitUntil(() => {
    const lines = product.log
      .join('\n')
      .split('\n')
      .filter((line) => line.includes(`"site${sites}.test"`));
    return lines.length >= count ? lines.map((line) => JSON.parse(line)[field]) : null;
  });

describe.each(['in the queue', 'for a restart'])('a request that waits %s', (wait) => {
  /** Makes requests wait until the returned function is called, which returns the backend. */
  async function block(route: (pool: string) => object = () => ({})) {
    const origin = await app();
    const pool = `web${++sites}`;
    const isQueue = wait === 'in the queue';
    const settings = {
      backends: [{ id: 'a', url: origin.url, ...(isQueue && { maxInFlight: 1 }) }],
      queue: { max: 10, timeoutMs: WAIT_MS },
      retry: { waitMs: WAIT_MS },
      timeouts: { totalMs: WAIT_MS },
    };
    await product.configure({
      pools: { [pool]: settings },
      routes: [SORRY, { id: pool, pool, ...route(pool) }],
    });
    if (!isQueue) return origin.stop().then(() => () => app(origin.port));
    const release = origin.hold({ on: '/held' });
    await send('GET /held');
    await waitUntil(() => origin.ledger.entries({ on: '/held' }).length > 0);
    return async () => {
      release();
      return origin;
    };
  }

  it.each(['close', 'reset'])('is not sent after a %s', ON_LINUX, async (how) => {
    const unblock = await block();
    const leaving = [await send('GET /p/left'), await send('POST /p/left')];
    const stays = await send('POST /p/stays');
    for (const client of leaving) client[how === 'close' ? 'destroy' : 'reset']();
    // At a reset, the runtime may end the request before it is logged.
    if (how === 'close') expect(await logged(2)).toEqual([499, 499]);
    await product.api.health();
    const { ledger } = await unblock();
    await stays.until('served');
    await outlast(500);
    expect(ledger.requestLines({ on: '* /p/*' })).toEqual(['POST /p/stays']);
    expect(product.log.join()).not.toContain('different request');
  });

  it('is logged with the time that it took', async () => {
    const unblock = await block();
    const sentAt = Date.now();
    const client = await send('GET /p/stays');
    await unblock();
    await client.until('served');
    // In the queue, the request that it waited for is logged too.
    const durationMs = Math.min(...(await logged(wait === 'in the queue' ? 2 : 1, 'durationMs')));
    expect(durationMs).toBeGreaterThanOrEqual(0);
    // The runtime's clock may lag, since it advances only with I/O.
    expect(durationMs).toBeLessThan(Date.now() - sentAt + WAIT_MS);
  });

  it('counts as aborted if it was waiting for the auth service', ON_LINUX, async () => {
    await block((pool) => ({ forwardAuth: { pool, path: '/held' } }));
    (await send('POST /p/left')).destroy();
    expect(await logged(1)).toEqual([499]);
  });

  it('gets no fallback page, which would count as a failure', ON_LINUX, async () => {
    await block(() => ({ rewrite: { paths: ['/sorry'], onStatus: [502, 503] } }));
    (await send('GET /p/left')).destroy();
    expect(await logged(1)).toEqual([499]);
  });

  it('goes on if others may share its response', ON_LINUX, async () => {
    const unblock = await block(() => ({ cache: { enabled: true } }));
    (await send('GET /p/shared')).destroy();
    const follower = await send('GET /p/shared');
    (await send('POST /p/left')).destroy();
    await logged(1);
    const { ledger } = await unblock();
    await follower.until('served');
    expect((await logged(3)).filter((status) => status === 499)).toHaveLength(1);
    expect(ledger.requestLines({ on: '* /p/*' })).toContain('GET /p/shared');
  });
});
