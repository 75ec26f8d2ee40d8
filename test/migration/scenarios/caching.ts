// Scenarios for the rows about the cache: what is stored, for how long, under which key, and purges.
import { expect } from 'vitest';
import { outlast, waitUntil } from '../../support/wait-until.ts';
import type { Scenario } from '../scenario.ts';
import type { Reply, Site, SiteRequest } from '../site.ts';

const CACHEABLE = '200\nCache-Control: max-age=3600';
const WITH_COOKIE = { headers: { cookie: 'session=1' } };
const OFFICE = { from: '10.1.2.3' };

/** Scripts the origins' response for a path, and requests it until it is a hit. */
function store(site: Site, path: string, script: string, request: SiteRequest = {}): Promise<Reply> {
  site.script(path, script);
  return site.hit({ path, ...request });
}

async function expectPassed(
  site: Site,
  path: string,
  script: string,
  request: SiteRequest = {},
): Promise<void> {
  site.script(path, script);
  expect(await site.isPassed({ path, ...request }), path).toBe(true);
}

/** Only the edge reports its TTL. The remaining TTL and the age add up to the total, apart from rounding. */
function expectTtl(site: Site, { headers }: Reply, seconds: number): void {
  if (!site.edge) return;
  const left = Number(/ttl=(-?\d+)/.exec(String(headers['cache-status']))?.[1]);
  expect(Math.abs(left + Number(headers.age) - seconds)).toBeLessThanOrEqual(2);
}

/** Leaves a stale response with the body "old" in the cache. */
async function storeStale(site: Site, directive: string): Promise<void> {
  await store(site, '/page', `200\nCache-Control: ${directive}=2\n\nold`);
  // nginx counts in whole seconds.
  await outlast(3_100);
}

/** `purge` must remove the first of two stored responses, and only if it comes from the office. */
const purging = (
  rows: readonly string[],
  purge: SiteRequest,
  more?: (site: Site) => Promise<void>,
): Scenario => ({
  rows,
  async run(site) {
    const isStored = async (path: string) => {
      // On a busy machine a lookup can time out, and the bypass says nothing about what is stored.
      const { reached } = await waitUntil(async () => {
        const reply = await site.send({ path });
        return String(reply.headers['cache-status']).includes('shard-unavailable') ? null : reply;
      });
      return reached.length === 0;
    };
    // The rows run at the same time in one edge, so only the row that purges a tag may use that tag.
    await store(site, '/blog/1', `${CACHEABLE}\nxkey: ${purge.headers?.['xkey-purge'] ?? 'post-2'}`);
    await store(site, '/shop/1', `${CACHEABLE}\nxkey: item-1`);
    expect(await site.statuses({ ...purge, from: '192.0.2.1' })).toEqual([site.edge ? 401 : 405]);
    expect(await isStored('/blog/1')).toBe(true);
    expect(await site.statuses({ ...purge, ...OFFICE })).toEqual([200]);
    expect([await isStored('/blog/1'), await isStored('/shop/1')]).toEqual([false, true]);
    await more?.(site);
  },
});

export const CACHING: readonly Scenario[] = [
  {
    rows: ['`proxy_cache pages;`'],
    async run(site) {
      await store(site, '/page', CACHEABLE);
      expect((await site.send({ headers: { 'cache-control': 'no-cache' } })).reached).toEqual([]);
      await expectPassed(site, '/private', `${CACHEABLE}, private`);
      await expectPassed(site, '/sets-cookie', `${CACHEABLE}\nSet-Cookie: a=1`);
      await expectPassed(site, '/modified', '200\nLast-Modified: Wed, 01 Jan 2020 00:00:00 GMT');
      const authorized = { headers: { authorization: 'Bearer a' } };
      await (site.edge ? expectPassed : store)(site, '/authorized', CACHEABLE, authorized);
      await store(site, '/public', `${CACHEABLE}, public`, authorized);
    },
  },
  {
    rows: ['proxy_cache_valid'],
    async run(site) {
      expectTtl(site, await store(site, '/found', '200'), 600);
      expectTtl(site, await store(site, '/missing', '404'), 60);
      await expectPassed(site, '/failed', '500');
      await (site.edge ? expectPassed : store)(site, '/with-cookie', '200', WITH_COOKIE);
    },
  },
  {
    rows: ['default_ttl'],
    async run(site) {
      expectTtl(site, await store(site, '/stated', CACHEABLE), 3_600);
      expectTtl(site, await store(site, '/missing', '404'), 5);
      expectTtl(site, await store(site, '/page', '200'), 120);
      expect(await site.isPassed(WITH_COOKIE)).toBe(true);
      await expectPassed(site, '/with-cookie', '200', WITH_COOKIE);
    },
  },
  {
    rows: ['set beresp.ttl'],
    async run(site) {
      expectTtl(site, await store(site, '/none', '200'), 60);
      expectTtl(site, await store(site, '/zero', '200\nCache-Control: max-age=0'), 60);
      expectTtl(site, await store(site, '/long', CACHEABLE), 60);
      await expectPassed(site, '/private', '200\nCache-Control: private');
      await expectPassed(site, '/no-store', '200\nCache-Control: no-store');
      await (site.edge ? expectPassed : store)(site, '/missing', '404\nCache-Control: max-age=0');
    },
  },
  {
    rows: ['proxy_cache_bypass'],
    async run(site) {
      await expectPassed(site, '/page', `${CACHEABLE}\n\npersonal`, WITH_COOKIE);
      expect((await store(site, '/page', `${CACHEABLE}\n\nshared`)).body).toBe('shared');
      expect(await site.isPassed(WITH_COOKIE)).toBe(true);
    },
  },
  {
    rows: ['return (pass)'],
    async run(site) {
      await expectPassed(site, '/cart/1', CACHEABLE);
      await store(site, '/page', CACHEABLE);
    },
  },
  {
    rows: ['proxy_cache_background_update', 'set beresp.grace'],
    beside: [],
    async run(site) {
      await storeStale(site, 'max-age');
      site.script('/page', `${CACHEABLE}\n\nnew`);
      const release = site.origins.b.hold();
      expect((await site.send()).body).toBe('old');
      release();
      await waitUntil(async () => (await site.send()).body === 'new');
    },
  },
  {
    rows: ['proxy_cache_use_stale error'],
    beside: [],
    async run(site) {
      await storeStale(site, 's-maxage');
      site.script('/page', '503');
      expect(await site.send()).toMatchObject({ status: 200, body: 'old', reached: [{ status: 503 }] });
      site.script('/page', '500');
      expect(await site.statuses({})).toEqual([site.edge ? 200 : 500]);
    },
  },
  {
    rows: ['$upstream_cache_status'],
    async run(site) {
      site.script('/page', CACHEABLE);
      const results = [await site.send(), await site.hit()].map(({ headers }) => headers['x-cache']);
      expect(results).toEqual(site.edge ? ['uri-miss', 'hit'] : ['MISS', 'HIT']);
    },
  },
  {
    rows: ['hash_data'],
    async run(site) {
      for (const currency of ['EUR', 'USD']) {
        const request = { headers: { 'x-currency': currency } };
        expect((await store(site, '/page', `${CACHEABLE}\n\n${currency}`, request)).body).toBe(currency);
      }
    },
  },
  {
    rows: ['std.querysort'],
    async run(site) {
      site.script('/page', CACHEABLE);
      const path = '/page?b=2&a=1';
      expect((await site.forwarded({ path })).target).toBe(site.edge ? path : '/page?a=1&b=2');
      await site.hit({ path });
      expect((await site.send({ path: '/page?a=1&b=2' })).reached).toEqual([]);
    },
  },
  {
    rows: ['unset beresp.http.Set-Cookie'],
    async run(site) {
      site.script('/page', `${CACHEABLE}\nSet-Cookie: a=1\nX-Other: 1`);
      for (const { headers } of [await site.send(), await site.hit()]) {
        expect([headers['set-cookie'], headers['x-other']]).toEqual([undefined, '1']);
      }
    },
  },
  purging(['acl purge'], { method: 'PURGE', path: '/blog/1' }),
  purging(['xkey.purge'], { method: 'PURGE', path: '/', headers: { 'xkey-purge': 'post-1' } }),
  {
    plainOnly: 'the network emulation refuses the method BAN',
    ...purging(['BAN /blog/'], { method: 'BAN', path: '/blog/.*' }, async (site) => {
      expect(await site.statuses({ method: 'BAN', path: '/.*/1', ...OFFICE })).toEqual([
        site.edge ? 422 : 200,
      ]);
    }),
  },
];
