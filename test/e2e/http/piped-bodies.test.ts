// With `idleMs: 0`, bodies that are not stored have no idle timeout. All else holds as for other bodies.

import type { ServerResponse } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Stats } from '../../../core/control-plane/api/telemetry.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const BODY = Buffer.from(Array.from({ length: 1_000_000 }, (_, i) => i % 251));
const BEGINNING = 1_000;
const KINDS = [
  { pool: 'fetch', framing: 'length', bytes: BODY.length },
  { pool: 'fetch', framing: 'chunked', bytes: BODY.length },
  { pool: 'fetch', framing: 'length', bytes: 20_000 },
  { pool: 'fetch', framing: 'length', bytes: 200_000 },
  { pool: 'socket', framing: 'length', bytes: BODY.length },
  { pool: 'socket', framing: 'chunked', bytes: BODY.length },
].map((kind, i) => ({ ...kind, name: `${kind.pool}-${i}` }));

/** Responses that have started, by path. */
const begun = new Map<string, ServerResponse>();
const origin = useOrigin((request, response) => {
  const [, backend = '', framing, bytes, what] = (request.url ?? '').split('/');
  // The home page works for a visitor and fails a retest, which would otherwise show that only one URL is broken.
  if (request.url?.endsWith('/'))
    return void response.writeHead(request.headers['x-visitor'] ? 200 : 500).end();
  const length = framing === 'length' ? { 'content-length': bytes } : {};
  request.resume().on('end', () => {
    response
      .writeHead(200, { ...length, backend, 'cache-control': 'max-age=600' })
      .write(BODY.subarray(0, BEGINNING));
    begun.set(`${request.headers['x-forwarded-host']}/${framing}/${bytes}/${what}`, response);
  });
});
let product: Product;

beforeAll(async () => {
  const { url } = origin;
  const poolOf = (passHost: boolean) => ({
    backends: ['a', 'b'].map((id) => ({ id, url: `${url}/${id}` })),
    strategy: { type: 'first-available' as const },
    outlier: { consecutiveLocalErrors: 1, maxEjectedRatio: 0.5, deviation: 0 },
    timeouts: { idleMs: 0 },
    passHost,
  });
  const pools = Object.fromEntries([
    ...KINDS.map(({ name, pool }) => [name, poolOf(pool === 'socket')] as const),
    ['cached', poolOf(false)] as const,
  ]);
  const routes = Object.keys(pools).map((id) => ({
    id,
    match: { hosts: [`${id}.test`] },
    pool: id,
    cache: { enabled: id === 'cached' },
  }));
  product = await startProduct({ config: { pools, routes } });
  for (const { name } of KINDS)
    await requestEdge(product.url, `${name}.test`, { path: '/', headers: { 'x-visitor': '1' } });
});
afterAll(() => product?.stop());

async function inFlight(pool: string): Promise<number> {
  const stats = (await (await product.admin('/v1/stats')).json()) as Stats;
  return Object.values(stats.inFlight[pool] ?? {}).reduce((sum, count) => sum + count, 0);
}

/** Resolves when the client has the beginning of the body, and the origin holds back the rest. */
async function begin(pool: string, path: string, body?: string | string[]) {
  let hasBytes = false;
  const onBytes = () => {
    hasBytes = true;
  };
  const sent = body === undefined ? {} : { method: 'POST', body };
  const received = requestEdge(product.url, `${pool}.test`, { path, onBytes, ...sent });
  received.catch(() => {});
  await waitUntil(() => hasBytes);
  return { received, response: await waitUntil(() => begun.get(`${pool}.test${path}`)) };
}

describe.each(KINDS)('$bytes bytes by $pool, framed by $framing', ({ name, framing, bytes }) => {
  const pathOf = (what: string) => `/${framing}/${bytes}/${what}`;
  const complete = async (what: string) => {
    const { received, response } = await begin(name, pathOf(what));
    response.end(BODY.subarray(BEGINNING, bytes));
    return (await received).headers.backend;
  };

  it('arrive intact, and count as in flight until then', async () => {
    const { received, response } = await begin(name, pathOf('whole'));
    await waitUntil(async () => (await inFlight(name)) === 1);
    response.end(BODY.subarray(BEGINNING, bytes));
    const { body, headers } = await received;
    expect(body.equals(BODY.subarray(0, bytes))).toBe(true);
    expect(headers['content-length']).toBe(framing === 'length' ? String(bytes) : undefined);
    await waitUntil(async () => (await inFlight(name)) === 0);
  });

  it.each(['silent', 'sending'])(
    'release a %s origin when the client disconnects, and count no failure',
    async (how) => {
      const client = await openRaw(product.url);
      client.send(`GET ${pathOf(how)} HTTP/1.1\r\nHost: ${name}.test\r\n\r\n`);
      await client.until(BODY.toString('latin1', 0, 251));
      const response = await waitUntil(() => begun.get(`${name}.test${pathOf(how)}`));
      if (how === 'sending') response.write(BODY.subarray(BEGINNING, bytes - 1));
      client.reset();
      await waitUntil(() => response.closed);
      expect(await complete(`after-${how}`)).toBe('a');
    },
  );

  it('are aborted when the origin truncates them, which counts against it', async () => {
    const { received, response } = await begin(name, pathOf('cut'));
    response.destroy();
    await expect(received).rejects.toThrow('aborted');
    await waitUntil(async () => (await product.api.health()).pools[name]?.backends.a?.ejectedUntil);
    expect(await complete('after-cut')).toBe('b');
    await waitUntil(async () => (await inFlight(name)) === 0);
  });
});

it.each([
  ['short', 'x'.repeat(5_000)],
  ['chunked', ['x', 'y']],
])('a %s upload has no idle timeout', async (kind, body) => {
  const { received, response } = await begin('cached', `/chunked/0/${kind}`, body);
  response.end();
  expect((await received).status).toBe(200);
});

it('a body that may be stored has time, and is stored', async () => {
  const path = `/length/${BODY.length}/stored`;
  const { received, response } = await begin('cached', path);
  response.end(BODY.subarray(BEGINNING));
  expect((await received).body.equals(BODY)).toBe(true);
  const again = await requestEdge(product.url, 'cached.test', { path });
  expect(again.headers['cache-status']).toMatch(/hit|collapsed/);
  expect(again.body.equals(BODY)).toBe(true);
});
