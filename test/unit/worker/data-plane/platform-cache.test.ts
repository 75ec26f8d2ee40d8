// Copies in the data center's cache, and how long an isolate may use a copy that another one has left.
import { describe, expect, it } from 'vitest';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { seededRandom } from '../../../../core/random.ts';
import { GroupFreshness } from '../../../../core/replication/client/group-freshness.ts';
import { httpEntryKey } from '../../../../core/sharding/entry-key.ts';
import { BUFFER_BYTES_MAX, MemoryBudget } from '../../../../core/support/limits/memory-budget.ts';
import { PlatformCache, type RuntimeCache } from '../../../../worker/isolate/platform-cache.ts';

describe('GroupFreshness', () => {
  it('lets a copy be used while a reply that was read no later is valid', () => {
    const contacts = new GroupFreshness();
    expect(contacts.usableUntil('g', 9)).toBe(Number.NEGATIVE_INFINITY);
    contacts.record('g', 5, 1_000);
    contacts.record('g', 8, 2_000);
    expect([4, 5, 7, 8, 9].map((op) => contacts.usableUntil('g', op))).toEqual([
      Number.NEGATIVE_INFINITY,
      1_000,
      1_000,
      2_000,
      2_000,
    ]);
    expect(contacts.usableUntil('other', 9)).toBe(Number.NEGATIVE_INFINITY);
    expect([contacts.hasAny('g', 1_999), contacts.hasAny('g', 2_000), contacts.hasAny('x', 0)]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('uses a later reply from the same or an older position for its whole time', () => {
    const contacts = new GroupFreshness();
    contacts.record('g', 5, 1_000);
    contacts.record('g', 5, 3_000);
    contacts.record('g', 7, 2_000);
    expect([5, 7].map((op) => contacts.usableUntil('g', op))).toEqual([3_000, 3_000]);
  });

  it('never allows more than the contacts prove, and little less, in any order', () => {
    const random = seededRandom(7);
    const contacts = new GroupFreshness();
    const all: { op: number; until: number }[] = [];
    for (let i = 0; i < 2_000; i++) {
      const until = i * 5 + Math.floor(random.next() * 300);
      const op = Math.floor((i * 5 + random.next() * 400) / 3);
      all.push({ op, until });
      contacts.record('g', op, until);
      const queriedOp = Math.floor(op - 500 + random.next() * 700);
      const known = Math.max(...all.filter((one) => one.op <= queriedOp).map((one) => one.until), -1);
      const usableUntil = contacts.usableUntil('g', queriedOp);
      expect(usableUntil).toBeLessThanOrEqual(known);
      // A recent contact, with a staleness bound of five seconds.
      if (known > i * 5 && queriedOp > op - 100) expect(known - usableUntil).toBeLessThan(1_000);
    }
  });

  it('keeps a limited number of contacts', () => {
    const contacts = new GroupFreshness();
    for (let i = 0; i < 3_000; i++) contacts.record(`g${i}`, 1, 1_000);
    const known = Array.from({ length: 3_000 }, (_, i) => contacts.hasAny(`g${i}`, 0)).filter(Boolean);
    expect(known.length).toBeLessThanOrEqual(1_024);
  });
});

describe('PlatformCache', () => {
  const stored: StoredResponse = {
    status: 200,
    fields: [['x-own', 'ü']],
    vary: [],
    keyParts: [],
    requestedAt: 1,
    receivedAt: 2,
    dateAt: 2,
    bornAt: 2,
    freshUntilAt: 1e15,
    neverStale: false,
    servesAuthorized: false,
    staleWhileRevalidateSeconds: null,
    staleIfErrorSeconds: null,
  };
  const copy = {
    stored,
    body: Uint8Array.of(0, 255, 7),
    groupId: 'g',
    place: { view: 2, op: 4 },
    appliedT: 9,
    boundMs: 5_000,
  };
  const [A, B] = ['http://a.test/x', 'http://b.test/x'].map(httpEntryKey) as [string, string];
  let nowMs = 0;
  const over = (cache: RuntimeCache, prefix = '/_roundel', budget = new MemoryBudget(() => 0)) =>
    // No request gives up, however slow the machine is.
    new PlatformCache({
      open: async () => cache,
      now: () => nowMs,
      prefix,
      reserve: (bytes) => budget.reserve(bytes),
    });
  const inMemory = (prefix?: string) => {
    const entries = new Map<string, Response>();
    const calls: string[] = [];
    const cache: RuntimeCache = {
      async match(name) {
        calls.push('match');
        return entries.get(name)?.clone();
      },
      async put(name, response) {
        calls.push('put');
        entries.set(name, response);
      },
    };
    const budget = new MemoryBudget(() => 0);
    return { entries, calls, budget, cache: over(cache, prefix, budget) };
  };

  it('ends a notice on time, although the cache keeps it', async () => {
    const { cache } = inMemory();
    nowMs = 10_000;
    await cache.leaveNotice(A, 'stale', 'two\nlines', 2);
    const found = [];
    // The first two readers have a clock that is behind.
    for (nowMs of [9_799, 9_800, 11_999, 12_000]) found.push(await cache.findNotice(A, 'stale'));
    expect(found).toEqual([null, 'two\nlines', 'two\nlines', null]);
  });

  it('finds the copy that was left', async () => {
    const { cache } = inMemory();
    expect(await cache.find(A)).toBeNull();
    await cache.keep(A, copy, 60);
    expect(await cache.find(A)).toEqual(copy);
    expect(await cache.find(B)).toBeNull();
  });

  it.each([
    ['http://a.test/x?y', 'https://a.test'],
    ['https://a.test:8443/', 'https://a.test'],
    ['http://[2001:db8::1]:8080/', 'https://[2001:db8::1]'],
  ])('names the copy of %s under its own host and the control plane’s path', async (url, origin) => {
    const { cache, entries } = inMemory('/ops');
    await cache.keep(httpEntryKey(url), copy, 60);
    const [name = ''] = entries.keys();
    expect(name.slice(0, -64)).toBe(`${origin}/ops/copies/`);
    expect(name.slice(-64)).toMatch(/^[0-9a-f]{64}$/);
  });

  it('moves a large copy only if the memory budget has capacity, and a small one always', async () => {
    const { cache, budget, calls } = inMemory();
    const large = { ...copy, body: new Uint8Array(300_000) };
    const taken = budget.open();
    taken.resize(BUFFER_BYTES_MAX, true);
    await cache.keep(A, large, 60);
    await cache.keep(B, copy, 60);
    expect([calls, await cache.find(B)]).toEqual([['put', 'match'], copy]);
    taken.resize(0);
    await cache.keep(A, large, 60);
    expect((await cache.find(A))?.body).toHaveLength(300_000);
    expect(budget.reservedBytes).toBe(0);
    taken.resize(BUFFER_BYTES_MAX, true);
    expect(await cache.find(A)).toBeNull();
  });

  it('keeps the names of chunks apart from the responses that have a body', async () => {
    const { cache, entries } = inMemory();
    const chunked = { ...copy, body: { type: 'chunks', hashes: ['a', 'b'], bytes: 1_048_577 } } as const;
    await cache.keep(A, chunked, 60);
    await cache.keep(B, copy, 60);
    expect(await cache.find(A)).toEqual(chunked);
    const keyOf = async (entry: Response) =>
      JSON.parse(/\{"\w+":.*\}/s.exec(await entry.text())?.[0] ?? '').key;
    expect(await Promise.all([...entries.values()].map(keyOf))).toEqual([undefined, B]);
  });

  it('ignores a copy that lacks bytes, or names of chunks', async () => {
    const { cache, entries } = inMemory();
    await cache.keep(A, copy, 60);
    for (const [name, entry] of entries)
      entries.set(name, new Response((await entry.arrayBuffer()).slice(0, -1)));
    await cache.keep(B, { ...copy, body: { type: 'chunks', hashes: ['a'], bytes: 1_048_577 } }, 60);
    expect([await cache.find(A), await cache.find(B)]).toEqual([null, null]);
  });

  it('stores a chunk once for concurrent requests, as it was at the call, and only with free memory', async () => {
    const { cache, budget, calls } = inMemory();
    const bytes = Uint8Array.of(1, 2);
    const kept = [cache.keepChunk(A, 'h', bytes), cache.keepChunk(A, 'h', bytes)];
    bytes.fill(0);
    await Promise.all(kept);
    expect([calls, budget.reservedBytes]).toEqual([['put'], 0]);
    expect([...Buffer.from(await new Response(await cache.findChunk(A, 'h')).arrayBuffer())]).toEqual([1, 2]);
    budget.open().resize(BUFFER_BYTES_MAX, true);
    await cache.keepChunk(A, 'other', bytes);
    expect(await cache.findChunk(A, 'other')).toBeNull();
  });

  it('counts chunks as missing, and stays in use, if a request has made too many calls', async () => {
    let callsLeft = 1;
    const call = async () => {
      if (callsLeft-- <= 0) throw new Error('Too many subrequests.');
      return undefined;
    };
    const cache = over({ match: call, put: call });
    await cache.findChunk(A, 'h');
    await cache.keepChunk(A, 'h', Uint8Array.of(1));
    expect([await cache.findChunk(A, 'h'), callsLeft, cache.isAvailable]).toEqual([null, -2, true]);
  });

  it('finds nothing for a host that cannot be in a URL', async () => {
    const { cache, calls } = inMemory();
    const odd = httpEntryKey('http://1.2.3.999/');
    await cache.keep(odd, copy, 60);
    expect([await cache.find(odd), calls, cache.isAvailable]).toEqual([null, [], true]);
  });

  it('is queried once for concurrent requests, and stores one copy', async () => {
    const { cache, calls } = inMemory();
    await Promise.all(Array.from({ length: 100 }, () => cache.keep(A, copy, 60)));
    expect(calls).toEqual(['put']);
    const found = await Promise.all(Array.from({ length: 200 }, () => cache.find(A)));
    expect(found.every((one) => one?.groupId === 'g')).toBe(true);
    expect(calls).toEqual(['put', 'match']);
    await cache.find(A);
    expect(calls).toEqual(['put', 'match', 'match']);
  });

  it('ignores copies of another key, or written by other code', async () => {
    const { cache, entries } = inMemory();
    await cache.keep(A, copy, 60);
    await cache.keep(B, copy, 60);
    const [a = '', b = ''] = [...entries.keys()];
    entries.set(a, entries.get(b) ?? new Response());
    expect(await cache.find(A)).toBeNull();
    for (const text of ['', '\0\0\0\u0005hello', '\u007f\u007f\u007f\u007fx']) {
      entries.set(a, new Response(text));
      expect(await cache.find(A)).toBeNull();
    }
    expect(cache.isAvailable).toBe(true);
  });

  it.each(['open', 'match'] as const)(
    'is queried ever more rarely if there is no such cache (%s throws)',
    async (what) => {
      let calls = 0;
      const none = (): Promise<never> => {
        calls++;
        return Promise.reject(new Error('No Cache was configured'));
      };
      const open = what === 'open' ? none : async () => ({ match: none, put: none });
      let nowMs = 0;
      const cache = new PlatformCache({ open, now: () => nowMs, prefix: '', reserve: () => null });
      for (; nowMs < 100_000; nowMs += 500) expect(await cache.findChunk(A, 'h')).toBeNull();
      expect([calls, cache.isAvailable]).toEqual([7, false]);
    },
  );

  it('stays in use after its first call has failed', async () => {
    let kept: Response | undefined;
    const cache = over({
      match: async () => kept ?? Promise.reject(new Error('internal error')),
      async put(_, response) {
        kept = response;
      },
    });
    expect(await cache.find(A)).toBeNull();
    await cache.keep(A, copy, 60);
    expect(await cache.find(A)).toEqual(copy);
  });

  it('is not awaited if it hangs', async () => {
    const hanging = { match: () => new Promise<never>(() => {}), put: async () => {} };
    expect(await over(hanging).find(A)).toBeNull();
  });
});
