// Entries in the zone's cache as other Workers see them, and what becomes of those that they change.
import { expect, it } from 'vitest';
import { SealedCache, type SealedCacheDependencies } from '../../../worker/isolate/sealed-cache.ts';
import { waitUntil } from '../../support/wait-until.ts';

const USER = { url: 'http://shop.test:8443/page', cf: { colo: 'AMS' } };
const VALUE = { password: 'open sesame' };

function zone() {
  const entries = new Map<string, Buffer>();
  const cache = {
    match: async (url: string) => (entries.has(url) ? new Response(entries.get(url)) : undefined),
    put: async (url: string, response: Response) =>
      entries.set(url, Buffer.from(await response.arrayBuffer())),
  };
  const parts = { open: async () => cache, prefix: '/_roundel', secret: 'token', deployment: () => 'one' };
  return {
    entries,
    sealed: (own: Partial<SealedCacheDependencies> = {}) => new SealedCache({ ...parts, ...own }),
  };
}

/** A read gives up after 50 ms, which a busy machine may take. */
const readBack = (cache: SealedCache) => waitUntil(() => cache.read(USER, 'snapshot'));

it('another isolate reads the value; the entry shows nothing of it', async () => {
  const { entries, sealed } = zone();
  await sealed().write(USER, 'snapshot', VALUE, 1_000);
  expect(await readBack(sealed())).toEqual(VALUE);
  expect([...entries].map(([url, bytes]) => [url, bytes.includes(VALUE.password)])).toEqual([
    [expect.stringMatching(/^https:\/\/shop\.test\/_roundel\/sealed\/[0-9a-f]{64}$/), false],
  ]);
});

it.each([
  ['secret', { secret: 'other' }, USER, 'snapshot'],
  ['deployment', { deployment: () => 'two' }, USER, 'snapshot'],
  ['data center', {}, { ...USER, cf: { colo: 'NRT' } }, 'snapshot'],
  ['name', {}, USER, 'check'],
])('an entry of another %s lies elsewhere, and is refused if it is moved', async (_, parts, user, name) => {
  const { entries, sealed } = zone();
  const own = sealed();
  await own.write(USER, 'snapshot', VALUE, 1_000);
  await sealed(parts).write(user, name, { password: 'other' }, 1_000);
  expect([entries.size, await readBack(own)]).toEqual([2, VALUE]);
  const [url = ''] = entries.keys();
  entries.set(url, [...entries.values()][1] as Buffer);
  expect(await own.read(USER, 'snapshot')).toBeNull();
});

it('an entry that is changed, cut or plain text is refused', async () => {
  const { entries, sealed } = zone();
  const own = sealed();
  await own.write(USER, 'snapshot', VALUE, 1_000);
  expect(await readBack(own)).toEqual(VALUE);
  const [url, bytes] = [...entries][0] as [string, Buffer];
  const flipped = Buffer.from(bytes.map((byte, i) => (i === 26 ? byte ^ 1 : byte)));
  for (const changed of [
    flipped,
    bytes.subarray(0, -1),
    Buffer.alloc(0),
    Buffer.from(JSON.stringify(VALUE)),
  ]) {
    entries.set(url, changed);
    expect(await own.read(USER, 'snapshot')).toBeNull();
  }
});

it('nothing is stored without a secret, or outside Cloudflare', async () => {
  const { entries, sealed } = zone();
  await sealed({ secret: undefined }).write(USER, 'snapshot', VALUE, 1_000);
  await sealed().write({ url: USER.url }, 'snapshot', VALUE, 1_000);
  expect(entries.size).toBe(0);
});
