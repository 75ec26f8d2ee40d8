// A namespace that another Worker binds, beside miniflare's stand-in for Workers KV: the same calls get the same answers. And
// a package that was written for Workers KV.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { seededRandom } from '../../core/random.ts';
import { type BoundWorker, startBoundWorker } from '../support/bound-worker.ts';

/** Carries out calls, since only a Worker has bindings. Values that JSON lacks are marked. */
const CODE = `
import { createStorage } from 'unstorage';
import cloudflareKv from 'unstorage/drivers/cloudflare-kv-binding';
const given = (value) => {
  const { $stream, $bytes, $large } = value ?? {};
  if ($stream !== undefined) return new Response($stream).body;
  if ($bytes !== undefined) return new Uint8Array($bytes);
  if ($large !== undefined) return 'x'.repeat($large);
  return value;
};
const told = async (value) => {
  if (value instanceof Map) return { map: await Promise.all([...value].map(told)) };
  if (value instanceof ArrayBuffer) return { bytes: [...new Uint8Array(value)] };
  if (value instanceof ReadableStream) return { stream: await new Response(value).text() };
  if (value === undefined) return { undefined: true };
  if (value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) return Promise.all(value.map(told));
  return Object.fromEntries(await Promise.all(Object.entries(value).map(async ([name, part]) => [name, await told(part)])));
};
export default {
  async fetch(request, env) {
    const { binding, method, args } = await request.json();
    const storage = createStorage({ driver: cloudflareKv({ binding: env.OURS, base: 'stored' }) });
    const target = { ...env, storage }[binding];
    try {
      return Response.json(await told(await target[method](...args.map(given))));
    } catch (error) {
      return Response.json({ error: error.message });
    }
  },
};`;

type Call = readonly [method: string, ...args: unknown[]];

let application: BoundWorker;
beforeAll(async () => {
  application = await startBoundWorker({ code: CODE, namespaces: { OURS: 'bound' }, standIns: ['THEIRS'] });
  await compare(['put', 'there', 'x']);
});
afterAll(() => application?.stop());

const ask = (binding: string, [method, ...args]: Call) => application.ask({ binding, method, args });

/** Of errors, the status is what code looks at. Instants may differ by the time between two calls. */
function comparable(answer: unknown): unknown {
  const { error, keys } = (answer ?? {}) as { error?: string; keys?: { expiration?: number }[] };
  if (error !== undefined) return { error: /failed: \d+/.exec(error)?.[0] ?? 'another' };
  if (keys === undefined) return answer;
  const withoutInstants = keys.map((key) => ({ ...key, expiration: key.expiration !== undefined }));
  return { ...(answer as object), keys: withoutInstants };
}

async function compare(call: Call): Promise<void> {
  const [ours, theirs] = await Promise.all([ask('OURS', call), ask('THEIRS', call)]);
  expect(
    comparable(ours),
    `${JSON.stringify(call)}: theirs ${JSON.stringify(theirs)}, ours ${JSON.stringify(ours)}`,
  ).toEqual(comparable(theirs));
}

it('answers as Workers KV does, whatever is asked', async () => {
  const random = seededRandom(5);
  const pick = <T>(...list: readonly T[]): T => list[Math.floor(random.next() * list.length)] as T;
  const key = () => pick('a', 'b/1', 'b/2', 'ä');
  const soon = Math.floor(Date.now() / 1_000) + 5_000;
  const calls: (() => Call)[] = [
    () => [
      'put',
      key(),
      pick<unknown>('x', 5, null, '{"a":1}', '', { $stream: 'flows' }, { $bytes: [0, 255, 10] }),
    ],
    () => [
      'put',
      key(),
      '"ü"',
      { metadata: pick<unknown>({ a: [1] }, 'text', null, 0), expirationTtl: 4_000 },
    ],
    () => ['put', key(), 'x', { expiration: soon }],
    () => ['get', key()],
    () => ['get', key(), pick<unknown>('text', 'arrayBuffer', 'stream', { type: 'text', cacheTtl: 60 })],
    () => ['get', [key(), key(), 'none']],
    () => ['getWithMetadata', key()],
    () => ['getWithMetadata', [key(), key()], 'text'],
    () => ['delete', key()],
    () => ['list', pick({}, { prefix: 'b/' }, { prefix: 'none' })],
  ];
  for (let i = 0; i < 120; i++) await compare(pick(...calls)());
});

it.each<[string, ...Call]>([
  ['an empty key', 'get', ''],
  ['the key "."', 'put', '.', 'x'],
  ['a key that is too long', 'put', 'x'.repeat(513), 'x'],
  ['a lifetime that is too short', 'put', 'a', 'x', { expirationTtl: 59 }],
  ['a lifetime that is no number', 'put', 'a', 'x', { expirationTtl: 'soon' }],
  ['an instant that is over', 'put', 'a', 'x', { expiration: 1 }],
  ['an unknown type', 'get', 'there', 'xml'],
  ['a type that several keys cannot have', 'get', ['there'], 'stream'],
  ['more keys than it reads at once', 'get', Array.from({ length: 101 }, (_, i) => `${i}`)],
  ['no keys', 'get', []],
  ['metadata that is too long', 'put', 'a', 'x', { metadata: 'x'.repeat(1_024) }],
  ['a value that is too long', 'put', 'a', { $large: 26_214_401 }],
  ['a copy that may hardly be kept', 'get', 'there', { cacheTtl: 1 }],
  ['more names than a page has', 'list', { limit: 1_001 }],
  ['no names', 'list', { limit: 0 }],
  ['a value that is no JSON', 'get', 'there', 'json'],
  ['a value that is none', 'put', 'a', { a: 1 }],
])('treats %s as Workers KV does', (_, ...call) => compare(call));

it('lists page by page, with the instant at which a pair ends', async () => {
  const expiration = Math.floor(Date.now() / 1_000) + 5_000;
  for (const name of ['p/1', 'p/2', 'p/3']) await ask('OURS', ['put', name, 'x', { expiration }]);
  const first = (await ask('OURS', ['list', { prefix: 'p/', limit: 2 }])) as { cursor: string };
  expect(first).toMatchObject({ keys: [{ name: 'p/1', expiration }, { name: 'p/2' }], list_complete: false });
  expect(await ask('OURS', ['list', { prefix: 'p/', cursor: first.cursor }])).toEqual({
    keys: [{ name: 'p/3', expiration }],
    list_complete: true,
    cacheStatus: null,
  });
});

it('reads several large values at once', async () => {
  for (const name of ['l/1', 'l/2']) await ask('OURS', ['put', name, { $large: 3_000_000 }]);
  const { map } = (await ask('OURS', ['get', ['l/1', 'l/2']])) as { map: [string, string][] };
  expect(map.map(([name, value]) => [name, value.length])).toEqual([
    ['l/1', 3_000_000],
    ['l/2', 3_000_000],
  ]);
});

it("runs unstorage's driver for Workers KV", async () => {
  await ask('storage', ['setItem', 'user:1', { name: 'Ann' }]);
  expect(await ask('storage', ['getItem', 'user:1'])).toEqual({ name: 'Ann' });
  expect(await ask('storage', ['getKeys', 'user'])).toEqual(['user:1']);
  await ask('storage', ['clear']);
  expect(await ask('storage', ['hasItem', 'user:1'])).toBe(false);
});

it('streams a large value to the other Worker', async () => {
  await ask('OURS', ['put', 'streamed', { $large: 3_000_000 }]);
  expect(await ask('OURS', ['get', 'streamed', 'stream'])).toHaveProperty('stream.length', 3_000_000);
});
