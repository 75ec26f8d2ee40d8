// Makes the state that a release leaves behind: starts the release itself, uses it as its users would, stops it, and
// packs what its state folder, or with `--cluster` its bucket, keeps beside notes of what must be found in it for ever.
// README.md says how to run it.
import { execFile, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { parseArgs, promisify } from 'node:util';
import { reservePort } from '../../tools/bench/harness/reserve-port.ts';
import { SECRETS } from '../../tools/bench/torture/cluster/servers.ts';
import { BUCKET, startStore, storeVariables } from '../../tools/bench/torture/cluster/store.ts';
import { packBucket } from './bucket-archive.ts';
import { type HeldState, ORIGIN, type UnsafeResponse } from './held-state.ts';

const HOST = 'shop.test';
const RESOLVER_PORT = 7053;
/** About 68 years: a cache takes no more. */
const LONG = { 'Cache-Control': 'max-age=2147483648' };
const TTL_MAX_SECONDS = 3_153_600_000;
const DAY_MS = 86_400_000;
const ROUTE_TTL_MAX_SECONDS = 31_536_000;
/** The default of `staleness.configMs`, and a second more. */
const CONFIG_STALENESS_MS = 3_000;
const LARGE = 'Much of the same packs into little.\n'.repeat(70_000);
/** Two slices, the second one short. */
const FILM = Buffer.from('Every frame of this film is alike.\n'.repeat(130_000));

type Headers = Record<string, string>;
type Page = readonly [headers: Headers, body: string];

/** What the origin answers; a greeting depends on the language. */
const PAGES: Readonly<Record<string, Page>> = {
  '/well/ok': [{}, 'ok'],
  '/well/page': [{ ...LONG, 'Content-Type': 'text/plain', ETag: '"page-1"' }, 'The page'],
  '/well/greeting en': [{ ...LONG, Vary: 'Accept-Language' }, 'Good day'],
  '/well/greeting de': [{ ...LONG, Vary: 'Accept-Language' }, 'Guten Tag'],
  '/well/tagged': [{ ...LONG, 'Cache-Tag': 'product-7, list' }, 'Product 7'],
  '/well/listed': [{ ...LONG, 'Cache-Tag': 'list' }, 'All products'],
  '/well/large': [LONG, LARGE],
  '/well/removed': [{ ...LONG, 'Cache-Tag': 'old' }, 'Purged before the end'],
  '/a/any-agent': [{ ...LONG, Vary: 'User-Agent' }, 'The same for every browser'],
  '/a/split': [LONG, 'Split to pool a'],
  '/b/split': [LONG, 'Split to pool b'],
  '/a/switched': [LONG, 'From pool a'],
  '/b/switched': [LONG, 'From pool b'],
  '/a/account': [
    { 'Cache-Control': 'public, max-age=0, stale-if-error=2147483648', ETag: '"account-1"' },
    'The account of Alice',
  ],
  '/a/guest': [{}, 'The token of one guest'],
  '/a/stock': [{ ETag: '"stock-1"' }, 'The stock near one visitor'],
  '/a/basket': [{}, 'An empty basket'],
  '/a/picky': [LONG, 'Not acceptable'],
  '/a/report': [{ 'Last-Modified': 'Wed, 01 Jan 2020 00:00:00 GMT' }, 'The report of key 1'],
};

const { values: flags, positionals } = parseArgs({
  options: { cluster: { type: 'boolean' } },
  allowPositionals: true,
});
const [release, target] = positionals.map((path) => resolve(path));
if (!release || !target) throw new Error('Name a clone of the release and the folder to write to');
const token = 'state-maker';
const work = mkdtempSync(join(tmpdir(), 'roundel-state-'));

let isOriginUp = true;
const alerts: (NonNullable<HeldState['alert']> & { readonly state: string })[] = [];
const origin = createServer(async (request, response) => {
  if (request.url === '/alerts') {
    alerts.push((await json(request)) as (typeof alerts)[number]);
    response.writeHead(204).end();
    return;
  }
  if (isOriginUp && (request.url === '/a/film' || request.url === '/a/archive')) {
    const [, first = 0, end = FILM.length] = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? '') ?? [];
    const last = Math.min(Number(end), FILM.length - 1);
    const range = request.headers.range && { 'Content-Range': `bytes ${first}-${last}/${FILM.length}` };
    const body = FILM.subarray(Number(first), last + 1);
    const headers = {
      ...LONG,
      ...range,
      ETag: '"1"',
      'Accept-Ranges': 'bytes',
      'Content-Length': body.length,
    };
    // The archive's range comes with the wrong status.
    response.writeHead(range && request.url === '/a/film' ? 206 : 200, headers).end(body);
    return;
  }
  const language = request.headers['accept-language'];
  const page = isOriginUp ? PAGES[language ? `${request.url} ${language}` : `${request.url}`] : undefined;
  const status = request.url === '/a/picky' ? 406 : 200;
  response.writeHead(page ? status : 503, page?.[0]).end(page?.[1]);
});
await new Promise<void>((listening) => origin.listen(ORIGIN.port, ORIGIN.host, listening));

// A DNS server that answers every query with the origin's address.
const resolver = createTcpServer((socket) =>
  socket.once('data', (framed: Buffer) => {
    const question = framed.subarray(14, framed.indexOf(0, 14) + 5);
    const header = [...framed.subarray(2, 4), 0x85, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
    const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...ORIGIN.host.split('.').map(Number)];
    const reply = [...header, ...question, ...record];
    socket.end(Uint8Array.from([0, reply.length, ...reply]));
  }),
);
await new Promise<void>((listening) => resolver.listen(RESOLVER_PORT, ORIGIN.host, listening));

// Once there are verdicts, a hundred probes would have to speak against them.
const health = { path: '/ok', intervalMs: 3_600_000, fastIntervalMs: 3_600_000, rise: 1, fall: 1 };
const at = `http://${ORIGIN.host}:${ORIGIN.port}`;
const shop = {
  backends: [
    { id: 'well', url: `${at}/well` },
    { id: 'ill', url: `${at}/ill` },
  ],
  timeouts: { totalMs: 3_000, attemptMs: 2_000 },
  health,
};
const routes = [
  { id: 'shop', match: { hosts: [HOST] }, pool: 'shop', cache: { enabled: true, maxObjectBytes: 4_000_000 } },
];
const file = { pools: { shop }, routes };
writeFileSync(join(work, 'roundel.json'), JSON.stringify(file));

const store = flags.cluster ? await startStore() : null;
const start = [
  '--no-mocks',
  '--port',
  '0',
  '--state',
  join(work, 'state'),
  '--config',
  join(work, 'roundel.json'),
];
if (store) start.push('--cluster', BUCKET, '--cluster-address', `127.0.0.1:${await reservePort()}`);
const variables = store && { ...SECRETS, ...storeVariables(`127.0.0.1:${store.port}`) };
const product = spawn(process.execPath, [join(release, 'local/start.ts'), ...start], {
  cwd: release,
  env: { ...process.env, ...variables, ROUNDEL_ADMIN_TOKEN: token },
  stdio: ['ignore', 'pipe', 'inherit'],
});
const ended = new Promise((end) => product.once('exit', end));
const edge = await new Promise<URL>((started, failed) => {
  let text = '';
  product.stdout.on('data', (data) => {
    text += data;
    const url = /edge +(\S+)/.exec(text)?.[1];
    if (url && text.includes('Ctrl-C')) started(new URL(url));
  });
  void ended.then(() => failed(new Error('The release did not start')));
});

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
}

function ask(
  method: string,
  path: string,
  headers: Headers = {},
  body?: string | Uint8Array,
): Promise<Answer> {
  return new Promise((answered, failed) => {
    const { hostname, port } = edge;
    const options = { hostname, port, method, path, headers: { Host: HOST, ...headers }, agent: false };
    const request = httpRequest(options, (response) => {
      const parts: Buffer[] = [];
      response.on('data', (part) => parts.push(part));
      response.on('end', () => {
        const { statusCode: status = 0, headers: received } = response;
        answered({ status, headers: received, text: Buffer.concat(parts).toString() });
      });
    });
    request.on('error', failed);
    request.end(body);
  });
}

async function admin(method: string, path: string, body?: unknown, headers: Headers = {}): Promise<Answer> {
  const sent = body === undefined || body instanceof Uint8Array ? body : JSON.stringify(body);
  const all = { Authorization: `Bearer ${token}`, ...headers };
  const answer = await ask(method, `/_roundel/v1/${path}`, all, sent);
  if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
  return answer;
}

/** Until `isSo`; nothing here is in a hurry. */
async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 300; tries++) {
    if (await isSo()) return;
    await new Promise((later) => setTimeout(later, 100));
  }
  throw new Error(`In vain: ${what}`);
}

const verdictsOf = async (pool: string) =>
  JSON.parse((await admin('GET', 'health')).text).pools[pool].backends;

// Configurations, each a version.
const world = {
  backends: [{ id: 'only', url: `${at}/inner`, hostHeader: 'inner.test' }],
  health: { ...health, vantages: ['enam', 'sam', 'weur'] },
};
await until('verdicts of the shop', async () => {
  const { well, ill } = await verdictsOf('shop');
  return well.state === 'healthy' && ill.state === 'unhealthy';
});
await admin('PATCH', 'config', {
  pools: { shop: { health: { rise: 100, fall: 100 } }, world },
  alerts: [{ url: `${at}/alerts` }],
});
await until('a verdict of the world', async () => (await verdictsOf('world')).only.state === 'unhealthy');
// These are the defaults, so nothing is resharded.
const regions = store ? ['enam'] : ['enam', 'wnam', 'weur'];
await admin('PATCH', 'config', { shards: { count: 1, replicas: regions.length, regions } });
// The problem log must record the unhealthy backend before the drain ends that problem.
await new Promise((later) => setTimeout(later, 30_000));
await admin('POST', 'pools/shop/backends/ill/drain');
await admin('PATCH', 'config', { shards: null });
const hashPassword = [join(release, 'local/hash-password.ts')];
const hash = execFileSync(process.execPath, hashPassword, { input: 'sesame', encoding: 'utf8' }).trim();
const staff = {
  id: 'staff',
  match: { hosts: ['staff.test'], cookies: { guest: null } },
  deny: ['192.0.2.0/24'],
  rateLimit: { requests: 2, windowSeconds: 3_600, scope: 'global' },
  basicAuth: { users: { staff: hash } },
  respond: { body: 'Inside {path}' },
  errorPages: { '4xx': { body: 'Refused with {status}' } },
};
await admin('PATCH', 'config', { routes: [...routes, staff] });

// Routes of their own for responses that depend on their pool or on a credential.
const poolAt = (path: string) => ({
  backends: [{ id: 'only', url: `${at}${path}` }],
  strategy: { key: ['header:X-Group'] },
  timeouts: shop.timeouts,
});
const routeOf = (id: string, settings: object = {}) => ({
  id,
  match: { hosts: [HOST], paths: [`/${id}`] },
  pool: 'a',
  cache: { enabled: true },
  ...settings,
});
const routesWith = (switchedPool: string) => [
  routeOf('switched', { pool: switchedPool }),
  routeOf('account'),
  routeOf('report', { cache: { enabled: true, defaultTtlSeconds: ROUTE_TTL_MAX_SECONDS } }),
  routeOf('split', { split: [{ pool: 'b', weight: 50 }] }),
  routeOf('archive'),
  ...['guest', 'stock'].map((id) =>
    routeOf(id, { cache: { enabled: true, staleWhileRevalidateSeconds: ROUTE_TTL_MAX_SECONDS } }),
  ),
  routeOf('basket', {
    cache: { enabled: true, sessionCookies: ['@common'], defaultTtlSeconds: ROUTE_TTL_MAX_SECONDS },
  }),
  routeOf('picky'),
  routeOf('film', { cache: { enabled: true, maxSlicedBytes: 100_000_000 } }),
  routeOf('alias', { pool: 'shop', rewrite: { paths: ['/page'] } }),
  routeOf('private', {
    forwardAuth: {
      pool: 'b',
      path: '/check',
      copyHeaders: ['Remote-User'],
      setHeaders: { 'X-Original-URL': { template: '{url}' } },
    },
  }),
  routeOf('any-agent', {
    cache: {
      enabled: true,
      ignoreVary: ['User-Agent'],
      sessionCookies: ['@common', 'member'],
      graceSeconds: 60,
    },
  }),
  ...routes,
  staff,
];
const named = {
  discovery: { type: 'dns', name: 'app', port: ORIGIN.port, resolvers: [`${ORIGIN.host}:${RESOLVER_PORT}`] },
};
const registered = {
  discovery: { type: 'kv', namespace: 'backends', urls: [at] },
  health: { ...health, path: '/well/ok', detectMissing: true },
};
const tuned = {
  backends: [
    { id: 'primary', url: `${at}/a` },
    { id: 'standby', url: `${at}/b`, priority: 1 },
  ],
  fallbackPool: 'b',
  retry: { attemptsMax: 1, waitMs: 2_000, statuses: [404] },
  retryBudget: { exemptStatuses: [404] },
  outlier: { maxEjectedRatio: 0.1 },
};
const outlastConfigStaleness = () => new Promise((later) => setTimeout(later, CONFIG_STALENESS_MS));
const isHit = ({ status, headers }: Answer) =>
  status === 200 && `${headers['cache-status']}`.includes('; hit');

/** Has the release store the response of pool a. */
async function storeUnsafe(
  path: string,
  headers: Headers,
  keptMs: number,
  expected = PAGES[`/a${path}`]?.[1],
): Promise<UnsafeResponse> {
  const keptUntilAt = Date.now() + keptMs;
  const { text: body } = await ask('GET', path, headers);
  if (body !== expected) throw new Error(`GET ${path}: ${body}`);
  return { path, headers, body, keptUntilAt };
}

await admin('PUT', 'kv/backends/only', Buffer.from(at));
await admin('PATCH', 'config', {
  pools: { a: poolAt('/a'), b: poolAt('/b'), named, registered, tuned },
  staleness: { keepWarm: true },
  routes: routesWith('a'),
});
const discoveredId = `${ORIGIN.host}-${ORIGIN.port}`;
await until('the discovered backends', async () => {
  const [ofName, ofKey] = [await verdictsOf('named'), await verdictsOf('registered')];
  return discoveredId in ofName && ofKey[discoveredId]?.state === 'healthy';
});
await outlastConfigStaleness();
const otherPool = await storeUnsafe('/switched', {}, 2 ** 31 * 1_000);
await outlastConfigStaleness();
await admin('PATCH', 'config', {
  pools: { registered: { health: { rise: 100, fall: 100 } } },
  routes: routesWith('b'),
});
await outlastConfigStaleness();
for (const customer of [1, 2]) await ask('GET', '/basket', { Cookie: `basket=${customer}` });
const unsafe = {
  otherPool,
  noTtl: await storeUnsafe('/guest', {}, 30 * DAY_MS),
  onlyValidator: await storeUnsafe('/stock', {}, 30 * DAY_MS),
  withoutCookies: await storeUnsafe('/basket', { Cookie: 'basket=3' }, ROUTE_TTL_MAX_SECONDS * 1_000),
  notAcceptable: await storeUnsafe('/picky', { Accept: 'a/b' }, 2 ** 31 * 1_000),
  neverFresh: await storeUnsafe('/account', { Cookie: 'session=alice' }, 30 * DAY_MS),
  apiKey: await storeUnsafe('/report', { 'X-API-Key': 'key-1' }, ROUTE_TTL_MAX_SECONDS * 1_000),
  fragment: await storeUnsafe(
    '/archive',
    { Range: 'bytes=10-20' },
    2 ** 31 * 1_000,
    `${FILM.subarray(10, 21)}`,
  ),
};

// Cached responses, each asked for until it comes from the cache.
const cached: HeldState['cached'][number][] = [];
const responses: readonly [path: string, headers?: Headers][] = [
  ['/page'],
  ['/greeting', { 'Accept-Language': 'en' }],
  ['/greeting', { 'Accept-Language': 'de' }],
  ['/tagged'],
  ['/listed'],
  ['/large'],
  ['/removed'],
];
for (const [path, headers = {}] of responses) {
  await until(`a hit of ${path}`, async () => isHit(await ask('GET', path, headers)));
  const language = headers['Accept-Language'];
  const [, body = ''] = PAGES[language ? `/well${path} ${language}` : `/well${path}`] ?? [];
  if (path !== '/removed')
    cached.push({ path, headers, body: path === '/large' ? null : body, bytes: body.length });
}
// One user for each pool of the split.
const splitBodies = new Set<string>();
for (let user = 0; splitBodies.size < 2; user++) {
  const headers = { 'X-Group': `user-${user}` };
  await until('a hit of /split', async () => isHit(await ask('GET', '/split', headers)));
  const { text: body } = await ask('GET', '/split', headers);
  if (!splitBodies.has(body)) cached.push({ path: '/split', headers, body, bytes: body.length });
  splitBodies.add(body);
}
await until('a hit of /any-agent', async () =>
  isHit(await ask('GET', '/any-agent', { 'User-Agent': 'one' })),
);
const [, forAll = ''] = PAGES['/a/any-agent'] ?? [];
cached.push({ path: '/any-agent', headers: { 'User-Agent': 'another' }, body: forAll, bytes: forAll.length });
await until('a hit of /film', async () => isHit(await ask('GET', '/film')));
await admin('POST', 'purge', { tags: ['old'] });
// A shard stores its list of changes in two parts once that has more than 256 entries.
for (const batch of [1, 2, 3]) {
  await admin('POST', 'purge', { tags: Array.from({ length: 100 }, (_, i) => `unused-${batch}-${i}`) });
}

// Only what the release serves to an anonymous client, without its origin, is recorded as unsafe.
isOriginUp = false;
const served: [string, UnsafeResponse][] = [];
for (const [name, response] of Object.entries(unsafe)) {
  if ((await ask('GET', response.path)).text === response.body) served.push([name, response]);
}
if ((await ask('GET', '/film')).text !== `${FILM}`) throw new Error('A slice of the film is not stored');
isOriginUp = true;

// Key-value data.
const binary = Uint8Array.from({ length: 256 }, (_, i) => i);
const pairs: readonly [key: string, value: Uint8Array, type: string, query?: string][] = [
  ['text', Buffer.from('Grüße'), 'text/plain; charset=utf-8'],
  ['binary', binary, 'application/octet-stream'],
  ['with%2Fslash', Buffer.from('{"a":1}'), 'application/json'],
  ['long-lived', Buffer.from('a century'), 'text/plain', `?ttl=${TTL_MAX_SECONDS}`],
  ['tagged', Buffer.from('by tag'), 'text/plain', '?tags=red,blue'],
];
const kv: HeldState['kv'][number][] = [];
for (const [key, value, type, query = ''] of pairs) {
  const { headers } = await admin('PUT', `kv/notes/${key}${query}`, value, { 'Content-Type': type });
  kv.push({ key, type, base64: Buffer.from(value).toString('base64'), etag: `${headers.etag}` });
}
await admin('PUT', 'kv/notes/short-lived?ttl=1', Buffer.from('a second'));
await admin('PUT', 'kv/notes/deleted', Buffer.from('gone'));
await admin('DELETE', 'kv/notes/deleted');
const lock = await admin('PUT', `kv/jobs/report?ttl=${TTL_MAX_SECONDS}&hold=1`, Buffer.from('worker 3'), {
  'If-None-Match': '*',
});
await admin('PUT', 'kv/jobs/cart?group=user-7', Buffer.from('in a group'), { 'Content-Type': 'text/plain' });

async function redis(...lines: string[]): Promise<{ commands: string[][]; replies: unknown }> {
  const commands = lines.map((line) => line.split(' '));
  const headers = { Authorization: `Bearer ${token}` };
  const { status, text } = await ask(
    'POST',
    '/_roundel/redis/redis/pipeline',
    headers,
    JSON.stringify(commands),
  );
  if (status !== 200 || text.includes('"error"')) throw new Error(`Redis commands failed: ${status} ${text}`);
  return { commands, replies: JSON.parse(text) };
}
await redis(
  `SET string Grüße EX ${TTL_MAX_SECONDS}`,
  'INCRBYFLOAT float 0.25',
  'HSET hash a 1 b two',
  'SADD set x y',
  'RPUSH list c a b',
  'ZADD sorted 2.5 high -1 low',
);
const redisReads = await redis(
  'GET string',
  'GET float',
  'HGETALL hash',
  'SMISMEMBER set x y z',
  'LRANGE list 0 -1',
  'ZRANGE sorted 0 -1 WITHSCORES',
  'TYPE sorted',
  'DBSIZE',
);

await admin('POST', 'kv/notes/counter/increment', { by: 40 });
const { headers: last } = await admin('POST', 'kv/notes/counter/increment', { by: 2 });

const { versions } = JSON.parse((await admin('GET', 'config/versions')).text) as {
  versions: { version: number }[];
};
const configs: HeldState['configs'][number][] = [];
for (const { version } of versions) {
  configs.push(JSON.parse((await admin('GET', `config/versions/${version}`)).text));
}
const { shards } = JSON.parse((await admin('GET', 'shards')).text) as {
  shards: { holds: string; members: unknown[] }[];
};
// Counters are stored some seconds after the requests.
await until('the counters', async () => {
  const stats = JSON.parse((await admin('GET', 'stats')).text);
  return stats.totals.routes.shop?.requests >= cached.length && stats.shards.operations >= kv.length;
});
await until('an open and a past problem', async () => {
  const { problems, history } = JSON.parse((await admin('GET', 'status')).text);
  return problems.length > 0 && history.length > 0;
});
const worldAlert = () => alerts.findLast(({ subject }) => subject.startsWith('world'));
await until('an open alert', async () => worldAlert()?.state === 'began');
const { type = '', subject = '', since } = worldAlert() ?? {};
const held: HeldState = {
  host: HOST,
  configs,
  cached,
  kv,
  counter: 42,
  bookmark: `${last['roundel-bookmark']}`,
  format2: {
    shards: shards.map(({ holds, members }) => `${members.length} ${holds}`),
    redis: redisReads,
    lock: { etag: `${lock.headers.etag}`, fence: Number(lock.headers['roundel-fence']) },
    authorization: `Basic ${btoa('staff:sesame')}`,
  },
  format4: {
    sliced: { path: '/film', sha256: createHash('sha256').update(FILM).digest('hex') },
    rewritten: { path: '/alias', body: 'The page' },
    forwardAuthPath: '/private',
    discoveredId,
  },
  file,
  alert: { type, subject, since },
  unsafe: Object.fromEntries(served),
};

mkdirSync(target, { recursive: true });
// A synchronous call would block the resolver and the origin, which run in this process.
if (!store)
  await promisify(execFile)(
    process.execPath,
    [join(release, 'local/cli.ts'), 'export', join(target, 'export.jsonl.gz')],
    {
      env: { ...process.env, ROUNDEL_URL: edge.origin, ROUNDEL_TOKEN: token },
    },
  );
// After a failed lookup a backend is held for an hour, so the state would pass its tests only for that long.
await until('a successful lookup', async () => {
  const { named, registered } = JSON.parse((await admin('GET', 'health')).text).pools;
  return named.discovery.lastError === null && registered.discovery.lastError === null;
});

product.kill('SIGINT');
await ended;
resolver.close();
origin.close();
origin.closeAllConnections();
writeFileSync(join(target, 'held.json'), `${JSON.stringify(held, null, 2)}\n`);
if (store) {
  await packBucket(store, join(target, 'bucket.tar.gz'));
  await store.stop();
} else {
  // Not the token, nor what names paths of this machine.
  execFileSync('tar', ['-C', join(work, 'state'), '-czf', join(target, 'state.tar.gz'), 'objects', 'slices']);
}
rmSync(work, { recursive: true });
