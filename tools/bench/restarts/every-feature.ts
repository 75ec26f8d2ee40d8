// The soak lab's configuration, which turns every feature on, and visits that use them. All sets of URLs and keys are
// bounded, so whatever keeps growing is the product's doing.
import { pbkdf2Sync } from 'node:crypto';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Random } from '../../../core/random.ts';
import { kvPath } from '../../../worker/api/client.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { type FileOrigin, MIB } from '../large-files/file-origin.ts';
import { readFile } from '../large-files/read-file.ts';
import { connect } from '../torture/redis-client.ts';
import { fetchPage, openWebSocket, WrongBody } from './site.ts';

const FILE_BYTES = 32 * MIB;
const SALT = 'sixteen bytes...';
const unpadded = (bytes: Buffer) => bytes.toString('base64').replace(/=+$/, '');
const PASSWORD_HASH = `$pbkdf2-sha256$100000$${unpadded(Buffer.from(SALT))}$${unpadded(pbkdf2Sync('soak', SALT, 100_000, 32, 'sha256'))}`;

export function everyFeature(site: string, files: string): ConfigDocument {
  const backends = ['a', 'b'].map((id) => ({ id, url: site }));
  const route = (id: string, rules: object) => ({
    id,
    match: { paths: [`/${id}/*`] },
    pool: 'web',
    ...rules,
  });
  return {
    pools: {
      web: {
        backends,
        health: { path: '/health' },
        hedge: { enabled: true },
        circuitBreaker: { enabled: true },
      },
      sticky: { backends, passHost: true, affinity: { type: 'cookie' }, strategy: { type: 'maglev' } },
      found: { discovery: { type: 'kv', namespace: 'backends', urls: [site] }, fallbackPool: 'web' },
      files: { backends: [{ id: 'a', url: files }] },
    },
    routes: [
      route('cached', { cache: { enabled: true }, cors: { origins: ['*'] }, explain: { sampleRatio: 0.1 } }),
      route('files', { pool: 'files', cache: { enabled: true, maxSlicedBytes: FILE_BYTES } }),
      route('split', { split: [{ pool: 'sticky', weight: 50 }], mirror: { pool: 'web' } }),
      route('found', { pool: 'found', rateLimit: { requests: 1e6, scope: 'global' } }),
      route('password', { basicAuth: { users: { soak: PASSWORD_HASH } }, allow: ['127.0.0.1'] }),
      route('signed-in', { forwardAuth: { pool: 'web', path: '/auth' }, rateLimit: { requests: 1e6 } }),
      { id: 'rewritten', match: { paths: ['/rewritten/*'] }, rewrite: { paths: ['/cached/0'] } },
      { id: 'rest', pool: 'web' },
    ],
    // The log of a cache shard grows to 64 MiB by design. That of a single one gets there in the first half hour.
    shards: { count: 2, cache: { count: 1 } },
    // Both are smaller than what the visitors request, so that they evict.
    l1: { bytesMax: 4 * MIB },
    cache: { shardBytesMax: 2 * MIB, slicesBytesMax: FILE_BYTES - 4 * MIB },
    alerts: [{ url: `${site}/alerts` }],
    backup: { everyHours: 0.05, keep: 2 },
  } as ConfigDocument;
}

/** Returns a function that makes a random visit. It rejects if that fails or gets a wrong result. */
export function visitor(edge: EdgeProcess, site: string, files: FileOrigin, random: Random) {
  const { url, api } = edge;
  const below = (count: number) => Math.floor(random.next() * count);
  const page = (folder: string, headers = {}) => fetchPage(`${url}/${folder}/${below(50)}`, { headers });
  const version = files.publish('/files/video', FILE_BYTES);
  const visits: [weight: number, visit: () => Promise<unknown>][] = [
    [50, () => fetchPage(`${url}/cached/${Math.floor(1_000 * random.next() ** 4)}`)],
    [10, () => fetchPage(`${url}/upload`, { method: 'POST' }, 'x'.repeat(below(100_000) + 1))],
    [20, () => page(['plain', 'events', 'split', 'found', 'signed-in'][below(5)] ?? '')],
    [4, () => page('password', { Authorization: `Basic ${btoa('soak:soak')}` })],
    [4, () => fetchPage(`${url}/rewritten/${below(50)}`, {}, '', '/cached/0')],
    [2, async () => (await openWebSocket(url)).close()],
    [
      2,
      async () => {
        const range = { first: below(FILE_BYTES - MIB), bytes: 1 + below(MIB) };
        const { outcome } = await readFile(url, files, {
          path: '/files/video',
          range,
          versionOf: () => version,
        });
        if (outcome !== 'complete') throw new (outcome === 'wrong' ? WrongBody : Error)('a range of a file');
      },
    ],
    [
      2,
      async () => {
        const redis = await connect(edge);
        const script = "redis.call('HSET', KEYS[1], 'f', ARGV[1]) return redis.call('HGET', KEYS[1], 'f')";
        const value = `${random.next()}`;
        if (
          (await redis.eval(script, 1, `key-${below(50)}`, value).finally(() => redis.disconnect())) !== value
        )
          throw new WrongBody('a Redis script');
      },
    ],
    [
      2,
      () => {
        const ops = ['a', 'b', 'c'].map((key) => ({
          op: 'put',
          key: `${key}${below(50)}`,
          value: 'x',
          ttl: 60,
        }));
        return api.json(kvPath('transactions'), { method: 'POST', json: { atomic: true, ops } });
      },
    ],
    [
      2,
      async () =>
        (
          await api.request(kvPath('backends', 'a'), { method: 'PUT', body: site, query: { ttl: 60 } })
        ).text(),
    ],
    [1, () => api.purge({ tags: [`tag-${below(10)}`] })],
    [
      1,
      async () =>
        (await api.request(['/metrics', '/v1/status', '/v1/traffic', '/v1/cache'][below(4)] ?? '')).text(),
    ],
  ];
  const all = visits.flatMap(([weight, visit]) => Array<typeof visit>(weight).fill(visit));
  return async () => all[below(all.length)]?.();
}
