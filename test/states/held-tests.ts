// The tests that look for everything that a stored state holds, for single servers and for clusters alike.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { FILE_COMPARE_FIELD, FILE_DIGEST_FIELD } from '../../core/config/file-headers.ts';
import type { Stats } from '../../core/control-plane/api/telemetry.ts';
import { documentDigest } from '../../local/start/config/adopt-config.ts';
import { repository } from '../../local/support/repository.ts';
import { requestEdge } from '../support/clients/request-edge.ts';
import { startWebhookReceiver } from '../support/origins/webhook-receiver.ts';
import { adminCalls } from '../support/product/admin-calls.ts';
import type { Product } from '../support/product/product.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type HeldState, ORIGIN } from './held-state.ts';

export const STATES = join(repository, 'test/states');
const folders = readdirSync(STATES, { withFileTypes: true }).flatMap((entry) =>
  entry.isDirectory() ? entry.name : [],
);
export const CLUSTERS = folders.filter((name) => name.endsWith('-cluster'));
export const SINGLE_SERVERS = folders.filter((name) => !CLUSTERS.includes(name));

export function heldBy(release: string): HeldState {
  return JSON.parse(readFileSync(join(STATES, release, 'held.json'), 'utf8'));
}

/**
 * Answers with 502 at the origins' address. On a slow machine the first lookup of a discovery times out. A refused probe
 * would then remove the discovered backend, and its stored health with it. A probe that gets 502 does not.
 */
async function occupyOriginAddress(): Promise<AsyncDisposable> {
  const server = createServer((_, response) => response.writeHead(502, { connection: 'close' }).end());
  await waitUntil(() =>
    once(server.listen(ORIGIN), 'listening').then(
      () => true,
      // Another run has the address for a moment. A system without this address refuses no connection to it.
      ({ code }) => code !== 'EADDRINUSE',
    ),
  );
  return { [Symbol.asyncDispose]: async () => void server.close() };
}

/**
 * `start` starts the product on that state. The order matters: the later tests change what the earlier ones read.
 */
export function testsOfHeldState(
  held: HeldState,
  start: () => Promise<unknown>,
  product: () => Pick<Product, 'url' | 'api' | 'admin'>,
  { isResized = false, isCluster = false },
): void {
  /** No probe passes, and it takes a hundred to fail a healthy backend, so these statuses can only be the stored ones. */
  let pools: Record<string, { backends: object }>;
  const { call, read, currentVersion } = adminCalls(product);

  beforeAll(async () => {
    await using _origin = await occupyOriginAddress();
    await start();
    ({ pools } = await read<{ pools: typeof pools }>('/v1/health'));
  });

  const cacheStatus = async (path: string, headers: Readonly<Record<string, string>> = {}) =>
    `${(await requestEdge(product().url, held.host, { path, headers })).headers['cache-status']}`;

  it('contains every version of the configuration', async () => {
    expect(await read('/v1/config')).toEqual(held.configs[0]);
    const { versions } = await read<{ versions: unknown[] }>('/v1/config/versions');
    expect(versions).toMatchObject(held.configs.map(({ config: _, ...summary }) => summary));
    for (const config of held.configs) {
      expect(await read(`/v1/config/versions/${config.version}`)).toEqual(config);
    }
  });

  if (held.file) {
    it('remembers its configuration file, so that only an edited one would undo the later versions', async () => {
      const compare = async (json: unknown) => {
        const headers = {
          [FILE_DIGEST_FIELD]: documentDigest(JSON.stringify(json)),
          [FILE_COMPARE_FIELD]: '1',
        };
        return (await call('/v1/config', { method: 'PUT', headers, json })).body;
      };
      expect(await compare(held.file)).toEqual({ file: 'unchanged' });
      // The record of an earlier release could not tell this for content that has run before.
      expect(await compare(held.configs[1]?.config)).toEqual({ file: 'changed' });
    });
  }

  it('contains its original shards', async () => {
    const { shards } = await read<{ shards: { holds: string; members: unknown[] }[] }>('/v1/shards');
    expect(shards.map(({ holds, members: replicas }) => `${replicas.length} ${holds}`)).toEqual(
      held.format2?.shards ?? Array(4).fill('3 both'),
    );
  });

  it('contains the health statuses of its backends', () => {
    expect(pools.shop?.backends).toMatchObject({ well: { state: 'healthy' }, ill: { state: 'unhealthy' } });
    expect(pools.world?.backends).toMatchObject({ only: { state: 'unhealthy' } });
  });

  it('reports the problem that was open', async () => {
    const { problems } = await read<{ problems: { subject: string }[] }>('/v1/status');
    expect(problems.map(({ subject }) => subject)).toContain('world/only');
  });

  it('contains the counters, which go on from their old values', async () => {
    const { since, totals, shards } = await read<Stats>('/v1/stats');
    expect(since).toBeLessThan(held.configs[0]?.createdAt ?? 0);
    expect(totals.routes.shop?.requests).toBeGreaterThanOrEqual(held.cached.length);
    expect(shards.operations).toBeGreaterThanOrEqual(held.kv.length);
  });

  it('contains the cached responses, and none that was purged', async () => {
    for (const { path, headers, body, bytes } of held.cached) {
      const response = await requestEdge(product().url, held.host, { path, headers });
      // X-User is a credential, and the response is not public. From format 4 on, the entry shows that it may be personal.
      if (held.format4 && 'X-User' in headers) {
        // The origin is down. On a busy machine, the last attempt before the pool's `totalMs` times out.
        expect(response.status, path).toBeOneOf([502, 504]);
        continue;
      }
      expect([path, response.status, response.body.length]).toEqual([path, 200, bytes]);
      expect(response.headers['cache-status']).toMatch(/^Roundel; hit; ttl=\d+/);
      if (body !== null) expect(response.body.toString()).toBe(body);
    }
    expect(await cacheStatus('/removed')).not.toContain('hit');
  });

  if (held.format4) {
    const { sliced, rewritten, forwardAuthPath, discoveredId } = held.format4;

    // A cluster keeps its slices on the servers' disks, and not in the bucket.
    if (!isCluster)
      it('contains every slice of a large file', async () => {
        const { status, body } = await requestEdge(product().url, held.host, { path: sliced.path });
        expect([status, createHash('sha256').update(body).digest('hex')]).toEqual([200, sliced.sha256]);
      });

    it('applies its rewrite and its forward auth', async () => {
      const get = (path: string) => requestEdge(product().url, held.host, { path });
      expect(`${(await get(rewritten.path)).body}`).toBe(rewritten.body);
      expect(`${(await get(forwardAuthPath)).body}`).toContain('auth-unavailable');
    });

    // The resolver is gone, so only the stored list can name the backend of the first pool.
    it('contains the discovered backends and their health', () => {
      expect(Object.keys(pools.named?.backends ?? {})).toEqual([discoveredId]);
      expect(pools.registered?.backends).toMatchObject({
        [discoveredId]: { state: 'healthy', reason: '1 health check passed' },
      });
    });
  }

  // The release itself served each of these to an anonymous client while the origin was down.
  for (const [name, { path, body }] of Object.entries(held.unsafe ?? {})) {
    it(`does not serve its unsafe response ${name}`, async () => {
      for (const headers of [{}, { 'Cache-Control': 'max-stale' }]) {
        const response = await requestEdge(product().url, held.host, { path, headers });
        expect(response.status).toBeGreaterThanOrEqual(502);
        expect(response.body.toString()).not.toBe(body);
      }
    });
  }

  if (isResized) {
    it('is resharded only on request', async () => {
      expect((await product().api.shardJob()).job).toBeNull();
      // Its origins are down, which may pause a gradual move of the cache.
      await product().api.patchConfig({
        shards: {
          count: 3,
          replicas: 1,
          regions: ['weur'],
          cache: { count: 1, replicas: 1, region: 'weur', warmSeconds: 0 },
        },
      });
      await waitUntil(async () => (await product().api.shardJob()).job === null, { pollMs: 100 });
      const shards = (await product().api.shards()).map(
        ({ holds, members: replicas }) => `${replicas.length} ${holds}`,
      );
      expect(shards).toEqual(['1 pairs', '1 pairs', '1 pairs', '1 responses']);
    });
  }

  it('contains every key-value entry with its ETag, and none that was deleted or has expired', async () => {
    for (const { key, type, base64, etag } of held.kv) {
      const response = await product().admin(`/v1/kv/notes/${key}`);
      const value = Buffer.from(await response.arrayBuffer()).toString('base64');
      const { headers } = response;
      expect([key, value, headers.get('etag'), headers.get('content-type')]).toEqual([
        key,
        base64,
        etag,
        type,
      ]);
    }
    const { keys } = await read<{ keys: { key: string; etag: string }[] }>('/v1/kv/notes');
    const expected = held.kv.map(({ key, etag }) => [decodeURIComponent(key), etag]);
    expect(
      keys
        .filter(({ key }) => key !== 'counter')
        .map(({ key, etag }) => [key, etag])
        .sort(),
    ).toEqual(expected.sort());
    const headers = { 'Roundel-Bookmark': held.bookmark };
    expect((await call('/v1/kv/notes/counter?consistency=session', { headers })).body).toBe(
      `${held.counter}`,
    );
  });

  if (held.format2) {
    const { redis, lock, authorization } = held.format2;

    it('contains Redis data of every type', async () => {
      const { body } = await call('/redis/redis/pipeline', { method: 'POST', json: redis.commands });
      expect(body).toEqual(redis.replies);
    });

    it('contains the entries of a group', async () => {
      expect((await call('/v1/kv/jobs/cart?group=user-7')).body).toBe('in a group');
      expect((await call('/v1/kv/jobs/cart')).status).toBe(404);
    });

    it('contains a held lock, which its owner can release', async () => {
      const take = () =>
        call('/v1/kv/jobs/report?ttl=60&hold=1', { method: 'PUT', headers: { 'If-None-Match': '*' } });
      expect((await take()).status).toBe(412);
      await call('/v1/kv/jobs/other', { method: 'PUT', body: 'the first write of the new code' });
      const renewal = await call('/v1/kv/jobs/report/touch', { method: 'POST', json: { ttl: 600 } });
      expect(Number(renewal.headers.get('roundel-fence'))).toBe(lock.fence);
      await call('/v1/kv/jobs/report', { method: 'DELETE', headers: { 'If-Match': lock.etag } });
      expect(Number((await take()).headers.get('roundel-fence'))).toBeGreaterThan(lock.fence);
    });

    it('applies its site rules', async () => {
      const bodyFor = async (headers = {}) =>
        `${(await requestEdge(product().url, 'staff.test', { path: '/a', headers })).body}`;
      // A cluster runs the product itself, so no request can seem to come from the denied network.
      const { rules } = await product().api.explain({ url: 'http://staff.test/a', clientIp: '192.0.2.1' });
      expect(rules).toMatchObject([{ rule: 'addresses', passes: false }]);
      expect(await bodyFor({ authorization })).toBe('Inside /a');
      expect(await bodyFor()).toBe('Refused with 401');
      expect(await bodyFor({ authorization })).toBe('Refused with 429');
    });
  }

  it('accepts writes that depend on its stored values', async () => {
    const increment = await call('/v1/kv/notes/counter/increment', { method: 'POST', json: { by: 1 } });
    expect(increment.body).toEqual({ value: held.counter + 1 });
    for (const { key, etag } of held.kv) {
      const write = (ifMatch: string) =>
        call(`/v1/kv/notes/${key}`, { method: 'PUT', body: 'new', headers: { 'If-Match': ifMatch } });
      expect([key, (await write('"other"')).status, (await write(etag)).status]).toEqual([key, 412, 204]);
    }
  });

  it('has locks, whose fences grow', async () => {
    const take = () =>
      call('/v1/kv/notes/lock?ttl=60&hold=1', { method: 'PUT', headers: { 'If-None-Match': '*' } });
    const fences: number[] = [];
    for (let i = 0; i < 2; i++) {
      const { status, headers } = await take();
      expect([status, (await take()).status]).toEqual([201, 412]);
      fences.push(Number(headers.get('roundel-fence')));
      await call('/v1/kv/notes/lock', { method: 'DELETE' });
    }
    expect(fences[1]).toBeGreaterThan(fences[0] ?? Number.NaN);
  });

  // Its responses are gone with their shards, and the rest does not depend on shards.
  if (isResized) return;

  it('can be purged by the tags that it contains', async () => {
    const { status } = await call('/v1/purge', { method: 'POST', json: { tags: ['list'] } });
    expect(status).toBe(200);
    for (const path of ['/tagged', '/listed']) expect(await cacheStatus(path)).not.toContain('hit');
    expect(await cacheStatus('/page')).toContain('hit');
  });

  if (held.alert) {
    it('tells a new receiver of the alert that was open', async () => {
      const webhook = await startWebhookReceiver();
      onTestFinished(webhook.close);
      await product().api.patchConfig({ alerts: [{ url: webhook.url }] });
      const alert = await waitUntil(() =>
        webhook.received
          .map(({ body }) => JSON.parse(body))
          .find(({ subject }) => subject === held.alert?.subject),
      );
      expect(alert).toMatchObject({ ...held.alert, state: 'began' });
    });
  }

  it('can be rolled back to each of its versions, and accepts each of its documents again', async () => {
    for (const { version, config } of held.configs) {
      const rollback = await call('/v1/config/rollback', { method: 'POST', json: { version } });
      expect([version, rollback.status]).toEqual([version, 200]);
      const put = await call('/v1/config', { method: 'PUT', json: config });
      expect([version, put.status]).toEqual([version, 200]);
      expect((await read<{ config: unknown }>('/v1/config')).config).toEqual(config);
    }
    expect(await currentVersion()).toBeGreaterThan(held.configs[0]?.version ?? Number.NaN);
  });
}
