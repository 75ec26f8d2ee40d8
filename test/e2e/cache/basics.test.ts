// What is cached, how long it is served, and how explanations and counters report it, checked against the origins'
// ledgers.
import { describe, expect, it } from 'vitest';
import { cachedSite } from '../../support/cache/cached-site.ts';
import { problemOf } from '../../support/clients/request-edge.ts';
import { waitUntil } from '../../support/wait-until.ts';

const site = cachedSite();
const { request, requestSettled, countConcurrentFetches, origin, fetches, newPath } = site;

describe('a response with an explicit freshness lifetime', () => {
  it('is fetched once and then served from the shard, with its age', async () => {
    const path = newPath('fresh');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\nX-Own: 1\n\nhello' });
    const first = await request('cached.test', { path });
    expect(first.headers['cache-status']).toBe('Roundel; fwd=uri-miss; fwd-status=200; stored');
    expect(first.headers.age).toBeUndefined();
    expect(first.headers['roundel-backend']).toBe('web/a');
    // This follows the first request at once, so it may have to wait for the fill.
    const second = await request('cached.test', { path });
    expect(second.headers['cache-status']).toMatch(/^Roundel; hit; ttl=\d+(?:; collapsed)?$/);
    expect(second.headers.age).toMatch(/^\d+$/);
    expect(second.headers['x-own']).toBe('1');
    expect([second.status, second.body.toString()]).toEqual([200, 'hello']);
    expect(second.headers.via).toMatch(/^1\.1 /);
    expect(fetches()).toBe(1);
  });

  it('is found by every edge', async () => {
    const path = newPath('fresh');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\n\nhello' });
    await request('cached.test', { path }, 0);
    expect((await request('cached.test', { path }, 1)).headers['cache-status']).toMatch(/; hit/);
    expect(fetches()).toBe(1);
  });

  it('is served for HEAD and conditional requests', async () => {
    const path = newPath('fresh');
    origin().script({
      on: path,
      conditional: false,
      answer: '200\nCache-Control: max-age=600\nETag: "v1"\n\nhello',
    });
    await request('cached.test', { path });
    const head = await request('cached.test', { path, method: 'HEAD' });
    expect([head.status, head.headers['content-length'], head.body.length]).toEqual([200, '5', 0]);
    const same = await request('cached.test', { path, headers: { 'if-none-match': 'W/"v0", "v1"' } });
    expect([same.status, same.headers.etag, same.body.length]).toEqual([304, '"v1"', 0]);
    const other = await request('cached.test', { path, headers: { 'if-none-match': '"v0"' } });
    expect([other.status, other.body.toString()]).toEqual([200, 'hello']);
    expect(fetches()).toBe(1);
  });

  it('is refreshed by a matching HEAD, and made stale by one that does not match', async () => {
    const path = newPath('head');
    const script = (tag: string, more = '') =>
      `200\nCache-Control: max-age=600${more}\nETag: "${tag}"\n\nhello`;
    origin().script(
      { on: `GET ${path}`, times: 1, answer: script('v1', '\nAge: 600') },
      { on: `HEAD ${path}`, conditional: false, answer: script('v1', '\nX-Own: renewed') },
    );
    const no = { 'cache-control': 'no-cache' };
    await request('cached.test', { path });
    const head = () => request('cached.test', { path, method: 'HEAD', headers: no });
    await waitUntil(
      async () =>
        (await request('cached.test', { path, headers: { 'cache-control': 'only-if-cached, max-stale' } }))
          .status === 200,
    );
    // The client does not wait for the update, and on a busy machine it may fail.
    await waitUntil(async () => {
      await head();
      const again = await request('cached.test', { path, headers: { 'cache-control': 'only-if-cached' } });
      return (
        again.status === 200 && again.headers['x-own'] === 'renewed' && again.body.toString() === 'hello'
      );
    });
    expect(fetches(`GET ${path}`)).toBe(1);
    origin().reset();
    origin().script(
      { on: `HEAD ${path}`, conditional: false, answer: script('v2') },
      { on: `GET ${path}`, answer: script('v2') },
    );
    await waitUntil(async () => {
      await head();
      const again = await request('cached.test', { path, headers: { 'cache-control': 'only-if-cached' } });
      return again.status === 504;
    });
    expect((await request('cached.test', { path })).headers.etag).toBe('"v2"');
  });

  it('is fetched once for many concurrent requests', async () => {
    const path = newPath('fresh');
    origin().script({
      on: path,
      latency: { type: 'fixed', ms: 50 },
      answer: '200\nCache-Control: max-age=600\n\nhello',
    });
    const responses = await Promise.all(
      Array.from({ length: 40 }, (_, i) => request('cached.test', { path }, i % 2)),
    );
    expect(responses.every(({ status, body }) => status === 200 && body.toString() === 'hello')).toBe(true);
    expect(fetches()).toBe(1);
  });

  it.each([0, 65_536, 300_000, 600_000])('of %i bytes is returned intact', async (bytes) => {
    const path = newPath('fresh');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600', bodyBytes: bytes });
    const first = await request('cached.test', { path });
    const second = await request('cached.test', { path });
    expect(second.headers['cache-status']).toMatch(/; hit/);
    expect(second.headers['content-length']).toBe(String(bytes));
    expect(second.body.length).toBe(bytes);
    expect(second.body.equals(first.body)).toBe(true);
    expect(fetches()).toBe(1);
  });

  it('of unknown length is stored too', async () => {
    const path = newPath('fresh');
    origin().script({
      on: path,
      answer: '200\nCache-Control: max-age=600',
      bodyBytes: 100_000,
      framing: 'chunked',
    });
    await request('cached.test', { path });
    const second = await request('cached.test', { path });
    expect(second.headers['cache-status']).toMatch(/; hit/);
    expect(second.body.length).toBe(100_000);
  });

  it.each(['length', 'chunked'] as const)(
    'over the limit (%s) passes through and is not stored',
    async (framing) => {
      const path = newPath('big');
      origin().script({ on: path, answer: '200\nCache-Control: max-age=600', bodyBytes: 600_001, framing });
      for (let i = 0; i < 2; i++) {
        const { body, headers } = await request('cached.test', { path });
        expect(body.length).toBe(600_001);
        expect(headers['cache-status']).not.toMatch(/; hit/);
      }
      expect(fetches()).toBe(2);
    },
  );

  it('differs by the fields that Vary names', async () => {
    const path = newPath('vary');
    origin().script(
      { on: path, when: ['X-Kind: a'], answer: '200\nCache-Control: max-age=600\nVary: X-Kind\n\nkind a' },
      { on: path, answer: '200\nCache-Control: max-age=600\nVary: X-Kind\n\nother' },
    );
    const get = async (kind: string) =>
      (await request('cached.test', { path, headers: { 'x-kind': kind } })).body.toString();
    expect([await get('a'), await get('b'), await get('a'), await get('b')]).toEqual([
      'kind a',
      'other',
      'kind a',
      'other',
    ]);
    expect(fetches()).toBe(2);
  });

  it('keeps the query as part of its key, byte for byte', async () => {
    const path = newPath('query');
    origin().script({ on: `${path}*`, answer: '200\nCache-Control: max-age=600\n\nx' });
    for (const query of ['', '?', '?a', '?a=', '?%61', '?a'])
      await request('cached.test', { path: `${path}${query}` });
    expect(origin().ledger.requestLines().length).toBe(5);
  });
});

describe('where a URL is stored only on its second request', () => {
  const fresh = '200\nCache-Control: max-age=600\n\nhello';

  it('the second request stores it, at whichever edge', async () => {
    const path = newPath('second');
    origin().script({ on: path, answer: fresh });
    const statuses = [];
    for (const edge of [0, 1, 0, 1]) {
      statuses.push((await request('second.test', { path }, edge)).headers['cache-status']);
    }
    expect(statuses.slice(0, 2)).toEqual([
      'Roundel; fwd=uri-miss; fwd-status=200; detail=first-request',
      'Roundel; fwd=uri-miss; fwd-status=200; stored',
    ]);
    expect(statuses.slice(2)).toEqual([1, 2].map(() => expect.stringMatching(/; hit/)));
    expect(fetches()).toBe(2);
  });

  it('many concurrent requests cause two fetches', async () => {
    const path = newPath('second');
    origin().script({ on: path, latency: { type: 'fixed', ms: 50 }, answer: fresh });
    const responses = await Promise.all(
      Array.from({ length: 40 }, (_, i) => request('second.test', { path }, i % 2)),
    );
    expect(responses.every(({ status, body }) => status === 200 && body.toString() === 'hello')).toBe(true);
    expect(fetches()).toBe(2);
  });
});

describe('a response that may not be stored', () => {
  it.each([
    ['nothing about freshness', '200\n\nx'],
    ['private', '200\nCache-Control: private, max-age=600\n\nx'],
    ['no-store', '200\nCache-Control: No-Store, max-age=600\n\nx'],
    ['Vary: *', '200\nCache-Control: max-age=600\nVary: *\n\nx'],
    ['206', '206\nCache-Control: max-age=600\nContent-Range: bytes 0-0/9\n\nx'],
  ])('(%s) is fetched each time, with the reason in Cache-Status', async (_name, script) => {
    const path = newPath('unstored');
    origin().script({ on: path, answer: script });
    for (let i = 0; i < 2; i++) {
      const { headers } = await request('cached.test', { path });
      expect(headers['cache-status']).toMatch(/^Roundel; fwd=\S+; .*detail=/);
      expect(headers['cache-status']).not.toContain('stored;');
    }
    expect(fetches()).toBe(2);
  });

  it('because its request had credentials is not served to others', async () => {
    const path = newPath('secret');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\n\nmine' });
    await request('cached.test', { path, headers: { authorization: 'Basic x' } });
    await request('cached.test', { path });
    expect(fetches()).toBe(2);
  });

  it.each(['short-body', 'reset-mid-body', 'stall-mid-body'] as const)(
    'because it is incomplete (%s) is never served',
    async (fault) => {
      const path = newPath('half');
      origin().script({
        on: path,
        times: 1,
        fault,
        answer: '200\nCache-Control: max-age=600',
        bodyBytes: 90_000,
      });
      origin().script({ on: path, answer: '200\nCache-Control: max-age=600\n\nwhole' });
      await expect(request('impatient.test', { path })).rejects.toThrow();
      expect((await request('impatient.test', { path })).body.toString()).toBe('whole');
    },
  );

  it('because it was truncated at any chunk boundary is never served', { tags: 'slow' }, async () => {
    const cuts = [1, 16_384, 65_535, 65_536, 131_072, 262_144, 262_145, 1_048_575, 1_048_576, 2_097_152];
    const kinds = cuts.flatMap((cut) =>
      (['short-body', 'reset-mid-body'] as const).flatMap((fault) =>
        (['length', 'chunked'] as const).map((framing) => ({ cut, fault, framing })),
      ),
    );
    const script = '200\nCache-Control: max-age=600';
    await Promise.all(
      kinds.map(async ({ cut, fault, framing }) => {
        const path = newPath('cut');
        const broken = { fault, framing, faultAfterBytes: cut, bodyBytes: cut + 1 };
        // A short truncated response is retried automatically.
        origin().script({ on: path, times: 2, answer: script, ...broken });
        origin().script({ on: path, answer: `${script}\n\nwhole` });
        for (let i = 0; i < 3; i++) {
          const got = await request('keyed.test', { path }).catch(() => null);
          if (got?.status === 200) expect([path, got.body.toString()]).toEqual([path, 'whole']);
        }
      }),
    );
  });

  it('does not make concurrent requests wait', async () => {
    const path = newPath('unstored');
    origin().script({ on: path, answer: '200\nCache-Control: no-store\n\nx' });
    await request('cached.test', { path });
    expect(
      await countConcurrentFetches(path, () =>
        Array.from({ length: 20 }, () => request('cached.test', { path })),
      ),
    ).toBe(20);
  });
});

describe('a stored response that must be revalidated', () => {
  it('is revalidated with its validator', async () => {
    const path = newPath('stale');
    origin().script({ on: path, answer: '200\nCache-Control: max-age=30\nAge: 40\nETag: "v1"\n\nhello' });
    await requestSettled('cached.test', { path });
    const second = await request('cached.test', { path });
    expect(second.headers['cache-status']).toMatch(/^Roundel; fwd=\S+; fwd-status=304/);
    expect([second.status, second.body.toString()]).toEqual([200, 'hello']);
    expect(origin().ledger.wire({ fields: ['if-none-match'] })).toEqual([
      `GET ${path}`,
      `GET ${path}\nIf-None-Match: "v1"`,
    ]);
  });

  it('with a large body is intact during and after revalidation', async () => {
    const path = newPath('stale');
    const script = '200\nCache-Control: max-age=600\nETag: "v1"';
    origin().script(
      { on: path, times: 1, answer: script.replace('600', '30\nAge: 40'), bodyBytes: 600_000 },
      { on: path, answer: script, bodyBytes: 600_000 },
    );
    const first = await requestSettled('cached.test', { path });
    const confirmed = await requestSettled('cached.test', { path });
    expect(confirmed.headers['cache-status']).toContain('fwd-status=304; stored');
    const renewed = await request('cached.test', { path });
    expect(renewed.headers['cache-status']).toContain('; hit');
    for (const { body } of [confirmed, renewed]) expect(body.equals(first.body)).toBe(true);
    expect(fetches(path)).toBe(2);
  });

  it('is replaced when the origin has another', async () => {
    const path = newPath('stale');
    origin().script({
      on: path,
      times: 1,
      answer: '200\nCache-Control: max-age=30\nAge: 40\nETag: "v1"\n\nold',
    });
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\nETag: "v2"\n\nnew' });
    await requestSettled('cached.test', { path });
    expect((await requestSettled('cached.test', { path })).body.toString()).toBe('new');
    expect((await request('cached.test', { path })).headers['cache-status']).toMatch(/; hit/);
    expect(fetches()).toBe(2);
  });

  it('is not served without revalidation: 504 cannot-revalidate', async () => {
    const path = newPath('stale');
    origin().script({
      on: path,
      times: 1,
      answer: '200\nCache-Control: max-age=600, must-revalidate\nETag: "v1"\n\nold',
    });
    origin().script({ on: path, fault: 'reset' });
    await requestSettled('cached.test', { path });
    await site.product.api.purge({ urls: [`http://cached.test${path}`], soft: true, guarantee: 'strict' });
    expect(await problemOf(request('cached.test', { path }))).toMatchObject({
      status: 504,
      code: 'cannot-revalidate',
    });
  });

  it('is not served when the origin returns an error', async () => {
    const path = newPath('stale');
    origin().script({
      on: path,
      times: 1,
      answer: '200\nCache-Control: max-age=600, must-revalidate\n\nold',
    });
    origin().script({ on: path, answer: '500\n\nbroken' });
    await requestSettled('cached.test', { path });
    await site.product.api.purge({ urls: [`http://cached.test${path}`], soft: true, guarantee: 'strict' });
    const { status, headers } = await request('cached.test', { path });
    expect([status, headers['cache-status']]).toEqual([500, expect.stringContaining('fwd=stale')]);
  });
});

describe('a stale response within stale-while-revalidate', () => {
  // It is stale on arrival, so the test need not wait.
  const stale = (body: string) =>
    `200\nCache-Control: max-age=30, stale-while-revalidate=600\nAge: 40\nETag: "${body}"\n\n${body}`;
  const fresh = (body: string) => `200\nCache-Control: max-age=600\nETag: "${body}"\n\n${body}`;

  it('is served at once, and one request across all edges revalidates it', async () => {
    const path = newPath('window');
    origin().script({ on: path, times: 1, answer: stale('old') });
    await request('cached.test', { path });
    origin().script({ on: path, answer: fresh('new') });
    const releaseRefresh = origin().hold();
    const responses = await Promise.all(
      Array.from({ length: 20 }, (_, i) => request('cached.test', { path }, i % 2)),
    );
    for (const { headers, body } of responses) {
      // Concurrent requests may share one lookup.
      expect(headers['cache-status']).toMatch(/^Roundel; hit; ttl=-\d+(; collapsed)?$/);
      expect(body.toString()).toBe('old');
    }
    releaseRefresh();
    const renewed = async () => (await request('cached.test', { path })).body.toString() === 'new';
    await waitUntil(renewed);
    expect(fetches(path)).toBe(2);
    expect(origin().ledger.wire({ on: path, fields: ['if-none-match'] })[1]).toContain('"old"');
  });

  it('is kept longer after a revalidation', async () => {
    const path = newPath('window');
    origin().script({ on: path, times: 1, answer: stale('same') });
    await request('cached.test', { path });
    origin().script({ on: path, answer: fresh('same') });
    await request('cached.test', { path });
    const renewed = async () =>
      /ttl=\d/.test(String((await request('cached.test', { path })).headers['cache-status']));
    await waitUntil(renewed);
    expect(fetches(path)).toBe(2);
  });

  it('stays while the origin fails', async () => {
    const path = newPath('window');
    origin().script({ on: path, times: 1, answer: stale('old') });
    await requestSettled('cached.test', { path });
    origin().script({ on: path, answer: '503\n\ndown' });
    expect((await requestSettled('cached.test', { path })).body.toString()).toBe('old');
    expect(fetches()).toBe(2);
    const again = await request('cached.test', { path });
    expect([again.status, again.body.toString()]).toEqual([200, 'old']);
  });
});

describe('the key of a route', () => {
  it('leaves out what the route names, and forwards it all the same', async () => {
    const path = newPath('keyed');
    origin().script({ on: `${path}*`, answer: '200\nCache-Control: max-age=600\n\nhello' });
    await request('keyed.test', { path: `${path}?a=1&utm=x` });
    const second = await request('keyed.test', { path: `${path}?utm=y&a=1` });
    const keyed = `http://keyed.test${path}?a=1`;
    expect(second.headers['cache-status']).toMatch(
      /^Roundel; hit; ttl=\d+(?:; collapsed)?; key="h\d+:(.*)"$/,
    );
    expect(second.headers['cache-status']).toContain(keyed);
    expect(origin().ledger.requestLines({ on: `${path}*` })[0]).toContain(`${path}?a=1&utm=x`);
    await request('keyed.test', { path: `${path}?a=2` });
    expect(fetches(`${path}*`)).toBe(2);
  });

  it('includes a header, and a purge of the URL removes the responses for all its values', async () => {
    const path = newPath('keyed');
    origin().script({ on: `${path}*`, answer: '200\nCache-Control: max-age=600\n\nhello' });
    const inCurrency = (currency: string) =>
      request('keyed.test', { path: `${path}?utm=1`, headers: { 'x-currency': currency } });
    for (const currency of ['eur', 'usd', 'eur', 'usd']) await inCurrency(currency);
    expect(fetches(`${path}*`)).toBe(2);
    const json = { urls: [`http://keyed.test${path}?utm=2`] };
    expect((await site.product.admin('/v1/purge', { method: 'POST', json })).status).toBe(200);
    for (const currency of ['eur', 'usd']) await inCurrency(currency);
    expect(fetches(`${path}*`)).toBe(4);
  });
});

describe('explain', () => {
  it('predicts what would happen, without side effects', async () => {
    const path = newPath('explained');
    const explain = async (method = 'GET') => {
      const json = { url: `http://cached.test${path}`, method, headers: {}, clientIp: '192.0.2.1' };
      const response = await site.product.admin('/v1/explain', { method: 'POST', json });
      expect(response.status).toBe(200);
      return response.json();
    };
    expect(await explain()).toMatchObject({
      route: 'cached',
      pool: 'web',
      slot: expect.any(Number),
      shard: expect.any(Number),
      cache: { decision: 'uri-miss', reason: expect.any(String) },
      candidates: [{ backend: 'a', order: 1, accepted: true, reason: 'healthy' }],
      chosen: 'a',
    });
    expect(await explain('POST')).toMatchObject({ cache: { decision: 'method' } });
    expect(fetches()).toBe(0);
    // No lease was taken: the next request stores.
    origin().script({ on: path, answer: '200\nCache-Control: max-age=600\n\nhello' });
    expect((await request('cached.test', { path })).headers['cache-status']).toContain('stored');
    await waitUntil(
      async () => ((await explain()) as { cache: { decision: string } }).cache.decision === 'hit',
    );
  });
});

describe('the counters', () => {
  it('count each request once', async () => {
    const counted = async () => {
      const stats = (await (await site.product.admin('/v1/stats')).json()) as {
        totals: { routes: Record<string, { requests: number }> };
      };
      return stats.totals.routes.counted?.requests ?? 0;
    };
    // A batch of counts that came twice, or not at all, would show in the second sum.
    for (const expected of [25, 50]) {
      await Promise.all(Array.from({ length: 25 }, () => request('counted.test')));
      await waitUntil(async () => (await counted()) === expected);
    }
  });
});
