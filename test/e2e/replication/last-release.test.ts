// The last release runs beside this one during an upgrade: in a restart, in a cluster, and within one shard.
// @module-tag registry
// @module-tag slow
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { repository } from '../../../local/support/repository.ts';
import { Cluster } from '../../../tools/bench/torture/cluster/servers.ts';
import { startSite } from '../../../tools/bench/torture/cluster/site.ts';
import { startStore } from '../../../tools/bench/torture/cluster/store.ts';
import { installLastRelease } from '../../../tools/package/last-release.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { behindHaproxy } from '../../support/cluster/cluster-checks.ts';
import { startService } from '../../support/local/service.ts';
import { mixedReleasesEntry } from '../../support/product/mixed-releases.ts';
import { startProduct } from '../../support/product/product.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { waitUntil } from '../../support/wait-until.ts';

let lastRelease: string;
beforeAll(() => {
  lastRelease = installLastRelease();
});

const redis = async (api: Pick<ApiClient, 'json'>, ...json: unknown[]) =>
  (await api.json<{ result: unknown }>('/redis/app', { method: 'POST', json })).result;

/** Repeats each step during `work`, and at least once before and after it. A step that throws fails the test. */
async function during(work: () => Promise<unknown>, ...steps: (() => Promise<unknown>)[]): Promise<void> {
  const runAll = () => Promise.all(steps.map((step) => step()));
  await runAll();
  let isOver = false;
  const repeating = steps.map(async (step) => {
    while (!isOver) await step();
  });
  await Promise.all([...repeating, work().finally(() => (isOver = true))]);
  await runAll();
}

/** A step that fails if an increment is lost or runs twice. */
function counting(api: Pick<ApiClient, 'json'>, key: string) {
  let count = 0;
  return async () => expect(await redis(api, 'INCR', key)).toBe(++count);
}

it.for([1, 3])(
  'a server with %i processes restarts into this release without a failure',
  async (processes, test) => {
    const folder = mkdtempSync(join(tmpdir(), 'roundel-upgrade-'));
    test.onTestFinished(() => rmSync(folder, { recursive: true }));
    const installed = join(folder, 'roundel');
    symlinkSync(lastRelease, installed);
    // As `npm start` does it.
    const compileCache = ['--import', join(installed, 'local/compile-cache.mjs')];
    const command = [process.execPath, ...compileCache, join(installed, 'local/start.ts')];
    const { api, call, cli } = await startService(test, { command, args: ['--processes', `${processes}`] });
    rmSync(installed);
    symlinkSync(repository, installed);
    let misses = 0;
    const served = async (path: string) => expect((await call(path)).status).toBe(200);
    await during(
      async () => expect((await cli(['restart'])).stdout).toContain(`serves, from ${resolve(repository)}.`),
      () => served('/page'),
      () => served(`/page?${misses++}`),
      counting(api, 'counter'),
    );
  },
);

it.for([
  'member-0',
  'member-[12]',
  'edge|member-1',
  'Directory|PurgeCoordinator|member-2',
  'edge|Telemetry|HealthMonitor|PurgeCoordinator|member-[01]',
])(
  'shards serve, recover a replica and resize while the last release runs %s',
  async (old, { onTestFinished }) => {
    const product = await startProduct({
      entry: mixedReleasesEntry(lastRelease),
      env: { ROUNDEL_TEST_OLD: old },
      mocks: 1,
      config: ([origin]) => ({
        pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }], health: { path: '/' } } },
        routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
        shards: { count: 1, replicas: 3, cache: { count: 1, replicas: 3 } },
      }),
    });
    onTestFinished(() => product.stop());
    const { api } = product;
    const replicas = async () => (await api.shards()).flatMap(({ members }) => members);
    const isSettled = async () => (await replicas()).every(({ state }) => state === 'normal');
    const isHit = async (path: string) => {
      const response = await fetch(product.url + path);
      await response.arrayBuffer();
      expect(response.status).toBe(200);
      return /\bhit\b/.test(response.headers.get('cache-status') ?? '');
    };
    const large = 'x'.repeat(900_000);
    await api.text('/v1/kv/app/large?hold=1&ttl=3600', { method: 'PUT', body: large });
    let misses = 0;
    await during(
      async () => {
        // Each replica in turn is rebuilt from the others, so a replica of each release is the primary for a while.
        for (const replica of [0, 1, 2]) {
          await waitUntil(isSettled);
          for (const { id } of await api.shards()) await api.declareLost(id, replica);
        }
        await waitUntil(isSettled);
        await api.patchConfig({ shards: { count: 2 } });
        await waitUntil(async () => (await api.shardJob()).job === null);
      },
      () => isHit(`/cache/600?${misses++}`),
      counting(api, 'a'),
      counting(api, 'b'),
    );
    await waitUntil(() => isHit('/cache/600'));
    await api.purge({ all: true });
    expect(await isHit('/cache/600')).toBe(false);
    expect(await api.text('/v1/kv/app/large')).toBe(large);
    const types = (await api.events({ limit: 1_000 })).events.map(({ type }) => type);
    expect(types).toContain('member-readmitted');
    expect(types).not.toContain('state-differs');
  },
);

it('a cluster is upgraded one server after another without a failed page', needs('minio'), async (test) => {
  const [store, site] = [await startStore(programPath('minio')), await startSite()];
  const cluster = new Cluster(store, { config: site.config, checkout: lastRelease });
  test.onTestFinished(async () => {
    await cluster.close();
    site.close();
    await store.stop();
  });
  await cluster.start();
  const balancer = await behindHaproxy(cluster.servers, test);
  let count = 0;
  const countAtEachServer = async () => {
    for (const { edge } of cluster.servers)
      if (edge) expect(await redis(edge.api, 'INCR', 'counter')).toBe(++count);
  };
  await countAtEachServer();
  // The servers before the last one get their configuration from a Directory of the last release.
  const last = cluster.holderOf('Directory', 'directory');
  if (!last) throw new Error('No server has the Directory');
  for (const server of [...cluster.others(last), last]) {
    await server.stop();
    await countAtEachServer();
    await server.start({ checkout: repository });
    await waitUntil(() => balancer.isUp(server));
    await countAtEachServer();
  }
  const parsed = parseConfig(site.config);
  const defaults = parsed.ok ? parsed.config.pools.web?.timeouts : null;
  for (const { edge } of cluster.servers) {
    const explain = async () => (await edge?.api.explain({ url: 'http://site.test/' }))?.plan?.timeouts;
    await waitUntil(async () => isDeepStrictEqual(await explain(), defaults));
  }
  await balancer.expectNoFailedPage();
});
