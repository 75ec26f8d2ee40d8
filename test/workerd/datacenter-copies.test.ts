// What isolates leave in their data center's cache, and what they take from it: the real edge, shard and Cache API.
import { createExecutionContext } from 'cloudflare:test';
import { afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
// The Directory imports this while it blocks its calls, which ends after 30 s: too soon to compile it on a busy machine.
import '../../durable-objects/directory/config-rules.ts';
import { edgeOf } from '../../worker/isolate/compose.ts';
import { createRoundel, type Env } from '../../worker/library.ts';
import { waitUntil } from '../support/wait-until.ts';
import { scriptOrigins } from './scripted-origins.ts';
import { env as bindings } from './stubs.ts';

const env = bindings as Env;
const roundel = createRoundel({
  config: {
    shards: { count: 1, replicas: 1 },
    staleness: { boundMs: 60_000 },
    // Without memory, every request is like that of a neighbor.
    l1: { bytesMax: 0 },
    pools: { web: { backends: [{ id: 'a', url: 'http://a.example' }] } },
    routes: [{ id: 'site', pool: 'web', cache: { enabled: true } }],
  },
});

async function get(path: string, headers = {}): Promise<string> {
  const request = new Request(`http://shop.test/${path}`, { headers });
  const response = await roundel.fetch(request, env, createExecutionContext());
  return response.text();
}

function publish(): void {
  const headers = { 'cache-control': 'public, max-age=3600' };
  scriptOrigins({ 'a.example': () => new Response('page', { headers }) });
}

/** Requests the page until the data center has a copy. */
async function copyOf(path: string, headers = {}) {
  const keep = vi.spyOn(edgeOf(env).platformCache, 'keep');
  keep.mockClear();
  const [key, copy, seconds] = await waitUntil(async () => {
    await get(path, headers);
    return keep.mock.calls.find(([name]) => name.includes(encodeURI(path)));
  });
  await Promise.all(keep.mock.results.map(({ value }) => value));
  return { key, copy, seconds };
}

beforeAll(async () => {
  publish();
  await waitUntil(async () => (await get('')) === 'page');
});
beforeEach(publish);
afterEach(() => vi.restoreAllMocks());

it.each([
  ['this deployment', {}, 'copy'],
  ['a deleted deployment whose shards had the same names', { deployment: 'other' }, 'page'],
  ['a release that names no deployment', { deployment: undefined }, 'page'],
])('with a copy from %s (%j), a visitor gets the %s', async (name, source, expected) => {
  const { key, copy } = await copyOf(name);
  const left = { ...copy, ...source, body: new TextEncoder().encode('copy') };
  const find = vi.spyOn(edgeOf(env).platformCache, 'find');
  // On a busy machine a read of the cache may time out, and the request then overwrites the copy.
  let body = '';
  await waitUntil(async () => {
    await edgeOf(env).platformCache.keep(key, left, 3_600);
    body = await get(name);
    return new TextDecoder().decode((await find.mock.results.at(-1)?.value)?.body) === 'copy';
  });
  expect(body).toBe(expected);
});

it('does not describe the first visitor to the shard', async () => {
  const write = vi.spyOn(edgeOf(env).shards.cache, 'write');
  await copyOf('visited', { 'user-agent': 'Telltale' });
  const written = JSON.stringify(write.mock.calls);
  expect([written.includes('/visited'), written.includes('Telltale')]).toEqual([true, false]);
});

it.each([
  ['public', {}, false],
  ['signed?access_token=a', {}, true],
  ['keyed', { 'x-api-key': 'a' }, true],
])('keeps /%s with %j for only a minute: %s', async (path, headers, isShort) => {
  expect((await copyOf(path, headers)).seconds <= 60).toBe(isShort);
});
