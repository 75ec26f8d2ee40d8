// The features lab's rows on the cache: hits, misses and purges.
import assert from 'node:assert/strict';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { FILLERS, inBatches } from '../harness/kv-load.ts';
import { NO_MEMORY_TIER, sampleSite } from '../harness/sample-site.ts';
import { BARE, CONSTANT, type Feature, ROUNDEL, type Side, type Stage } from './feature.ts';
import { ETAG, type Exchange, hitting, page, type Server, send, serialOf } from './requests.ts';

const BODY = { input: 'bytes', small: 1_000, atOnce: 8 };
const FILLED = { input: 'entries', small: 500, quickSmall: 50, goals: CONSTANT };

/** As `start --origin` configures it. Most pages are never read, so crawl detection would stop storing them. */
function cacheOf(stage: Stage, key: string, settings = {}): Promise<EdgeProcess> {
  return stage.once(`cache ${key}`, async () => {
    const edge = await stage.edge(key, { origins: [await stage.origin()] });
    const { config } = await edge.api.config();
    await edge.configure({
      ...config,
      ...settings,
      ...sampleSite(await stage.origin()),
      routeDefaults: { cache: { purgeAllow: ['127.0.0.1'] } },
      cache: { ...config.cache, crawlThreshold: 0 },
    });
    return edge;
  });
}

/** Without a memory tier, so that every lookup shows what the shard has. */
const filled = (stage: Stage, entries: number) =>
  stage.once(`filled ${entries}`, async () => {
    const edge = await cacheOf(stage, `${entries}`, NO_MEMORY_TIER);
    await inBatches(
      entries,
      FILLERS,
      async ([n]) => void (await send(edge.url, page(`cached/${n}`, 100))),
      1,
    );
    return edge;
  });

async function caches(stage: Stage, worker?: 'keeping' | 'storing'): Promise<Server[]> {
  const { pid, urlOf } = await stage.bare();
  return [
    { ...(await cacheOf(stage, 'empty')), name: ROUNDEL },
    ...(worker ? [{ name: BARE, pid, url: urlOf(worker) }] : []),
    ...(await stage.nginx('cache', 'proxy_force_ranges on;')),
  ];
}

/** The bare Worker takes part only in a plain hit, because it knows neither conditions nor ranges. */
const hit = (name: string, how?: Partial<Exchange>): Feature => ({
  name,
  ...BODY,
  async sides(stage, size) {
    const stored = page('cached/hit', size);
    const servers = await caches(stage, how ? undefined : 'keeping');
    return Promise.all(servers.map((server) => hitting(server, stored, { ...stored, ...how })));
  },
});

/** Each operation purges one page, which has its own tag and its own folder. */
const purge = (
  name: string,
  run: (edge: EdgeProcess, tag: string, path: string) => Promise<unknown>,
): Feature => ({
  name,
  ...FILLED,
  async sides(stage, size) {
    const edge = await filled(stage, size);
    const pageOf = (n: number) => page(`cached/${name}-${n}`, 100);
    const serials: unknown[] = [];
    const side: Side = {
      name: ROUNDEL,
      pid: edge.pid,
      async prepare(n) {
        serials[n] = await serialOf(edge.url, pageOf(n));
        assert.equal(await serialOf(edge.url, pageOf(n)), serials[n], 'the page is not cached');
      },
      run: (n) => run(edge, `${name}-${n}`, pageOf(n).path),
      verify: async (n) =>
        assert.notEqual(await serialOf(edge.url, pageOf(n)), serials[n], 'a purged page is served'),
    };
    return [side];
  },
});

export const CACHING: readonly Feature[] = [
  hit('hit'),
  hit('hit-head', { method: 'HEAD', bytes: 0 }),
  hit('hit-range', { headers: { range: 'bytes=100-199' }, status: 206, bytes: 100 }),
  {
    name: 'hit-304',
    ...BODY,
    async sides(stage, size) {
      const stored = page('cached/hit', size);
      const unchanged = { ...stored, headers: { 'if-none-match': ETAG }, status: 304, bytes: 0 };
      const servers = await caches(stage);
      for (const { url } of servers) await send(url, stored);
      return servers.map(({ name, pid, url }) => ({ name, pid, run: () => send(url, unchanged) }));
    },
  },
  {
    name: 'miss',
    ...BODY,
    sides: async (stage, size) =>
      (await caches(stage, 'storing')).map(({ name, pid, url }): Side => {
        const pageOf = (n: number) => page(`cached/miss-${n}`, size);
        const serials: unknown[] = [];
        return {
          name,
          pid,
          async run(n) {
            serials[n] = await serialOf(url, pageOf(n));
          },
          verify: async (n) =>
            assert.equal(await serialOf(url, pageOf(n)), serials[n], 'the page is not cached'),
        };
      }),
  },
  {
    name: 'hit-in-shard',
    ...FILLED,
    atOnce: 8,
    sides: async (stage, size) => [
      await hitting({ ...(await filled(stage, size)), name: ROUNDEL }, page('cached/hit')),
    ],
  },
  purge('purge-url', ({ api, url }, _, path) => api.purge({ urls: [url + path] })),
  purge('purge-tag', ({ api }, tag) => api.purge({ tags: [tag] })),
  purge('purge-prefix', ({ api, url }, tag) => api.purge({ prefixes: [`${url}/cached/${tag}/`] })),
  purge('purge-method', ({ url }, tag) => send(url, { path: '/', method: 'PURGE', headers: { xkey: tag } })),
];
