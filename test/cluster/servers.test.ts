// What three servers share, what each keeps for itself, and what a planned stop costs their visitors. A test calls a
// server directly only to see that server's own behavior. The torture lab's scenario `cluster` checks the data under faults.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { NamespaceMirror } from '../../tools/bench/harness/namespace-mirror.ts';
import { startBalancer } from '../../tools/bench/torture/cluster/balancer.ts';
import { write } from '../../tools/bench/torture/cluster/probes.ts';
import { Cluster, type Server } from '../../tools/bench/torture/cluster/servers.ts';
import { type Site, startSite } from '../../tools/bench/torture/cluster/site.ts';
import { BUCKET, type Store, startStore } from '../../tools/bench/torture/cluster/store.ts';
import { requestEdge } from '../support/clients/request-edge.ts';
import { behindHaproxy, page, roundel, SLOWLY } from '../support/cluster/cluster-checks.ts';
import { startFileOrigin } from '../support/origins/file-origin.ts';
import { startLocalServer } from '../support/origins/local-server.ts';
import { programPath } from '../support/programs/program-path.ts';
import { FOR_RELEASE } from '../support/runner/tiers.ts';
import { LONG_TIMEOUTS, outlast, waitUntil } from '../support/wait-until.ts';

const BOUND_MS = 5_000;
const PROCESS_FILES = ['workerd.capnp', 'workerd.capnp.1', 'workerd.capnp.2'];

let store: Store;
let site: Site;
let config: ConfigDocument;
let cluster: Cluster;
let a: Server;
let b: Server;
let c: Server;

beforeAll(async () => {
  [store, site] = [await startStore(programPath('minio')), await startSite()];
  ({ config } = site);
  cluster = new Cluster(store, { config, processes: 3 });
  [a, b, c] = cluster.servers;
  await cluster.start();
});

afterAll(async () => {
  await cluster?.close();
  site?.close();
  await store?.stop();
});

async function addRoute(route: NonNullable<ConfigDocument['routes']>[number], pools = {}): Promise<void> {
  const next = { ...config, pools: { ...config.pools, ...pools }, routes: [route, ...(config.routes ?? [])] };
  await a.running.api.putConfig(next, { wait: true });
}

/** Every process of every server has the page in its memory afterwards, unless chance spares one. */
async function warm(path: string): Promise<void> {
  for (const { running } of cluster.servers) {
    await waitUntil(async () => /\bhit\b/.test((await page(running, path)).cacheStatus));
    for (let i = 0; i < 10; i++) await page(running, path);
  }
}

/** The isolate that serves a new connection. A request's ID starts with that of its isolate. */
async function isolateAt(socketPath: string): Promise<string> {
  const [response] = await once(get({ socketPath, path: '/isolate', agent: false }), 'response');
  expect(response.statusCode).toBe(200);
  return (await text(response)).split('-')[0] ?? '';
}

const problemsAt = async ({ running }: Server, kind: string) =>
  (await running.api.status()).problems.filter((problem) => problem.kind === kind).map(({ what }) => what);

it('starts with one replica of each shard, and lists its servers', async () => {
  expect((await b.running.api.shards()).map(({ members }) => members.length)).toEqual([1, 1]);
  await waitUntil(async () => (await b.running.api.status()).cluster?.servers.length === 3, SLOWLY);
  const { problems, cluster: seen } = await b.running.api.status();
  // A busy machine causes warnings.
  const errors = problems.filter(({ severity }) => severity === 'error');
  expect([errors, seen?.server, seen?.bucket]).toEqual([[], b.name, { url: BUCKET, isReachable: true }]);
  const { stdout } = await roundel(b, 'status');
  for (const { name } of cluster.servers) expect(stdout).toContain(name);
});

it('lets only the process with the objects join', () => {
  const joins = (file: string) => readFileSync(join(a.stateDir, file), 'utf8').includes('cluster = (');
  expect(PROCESS_FILES.map(joins)).toEqual([true, false, false]);
});

// A purge and a drain send one request to each process, so they would miss a second isolate. From 1.20261229.1 on,
// workerd gives the process that joins a thread for each core by default, and each thread an isolate.
it('runs one isolate of the Worker in each process', async () => {
  await addRoute({ id: 'isolate', match: { paths: ['/isolate'] }, respond: { body: '{id}' } });
  for (const file of PROCESS_FILES) {
    // The process that joins serves no visitors, so only its own socket reaches it.
    const capnp = readFileSync(join(a.stateDir, file), 'utf8');
    const [, socketPath = ''] = /name = "own", address = "unix:([^"]+)"/.exec(capnp) ?? [];
    const isolates = new Set(await Promise.all(Array.from({ length: 100 }, () => isolateAt(socketPath))));
    expect([...isolates], file).toHaveLength(1);
  }
});

it('refuses `roundel restart`', async () => {
  expect((await roundel(a, 'restart')).stderr).toContain('in a cluster');
});

it('applies a strict purge everywhere before its response, and any other within the bound', async (context) => {
  const front = await startBalancer(cluster.servers, { program: programPath('haproxy') });
  context.onTestFinished(front.stop);
  // HAProxy takes the servers in turn.
  const editions = (path: string) =>
    Promise.all(Array.from({ length: 12 }, async () => Number((await page(front, path)).body)));
  const urls = ['http://site.test/page/purged'];
  await warm('/page/purged');
  site.edition++;
  expect(await editions('/page/purged')).toContain(site.edition - 1);
  await a.running.api.purge({ urls, guarantee: 'strict' });
  expect(new Set(await editions('/page/purged'))).toEqual(new Set([site.edition]));
  await warm('/page/purged');
  site.edition++;
  await b.running.api.purge({ urls });
  await outlast(BOUND_MS);
  expect(new Set(await editions('/page/purged'))).toEqual(new Set([site.edition]));
});

it.each([
  ['edge', [4, 4, 4]],
  ['global', [4, 0, 0]],
  [undefined, [4, 0, 0]],
] as const)('admits under a rate limit of the scope %s: %j', async (scope, admitted) => {
  const rateLimit = { requests: 4, windowSeconds: 3_600, scope };
  await addRoute({ id: scope ?? 'default', match: { paths: ['/limited'] }, pool: 'web', rateLimit });
  const counts: number[] = [];
  for (const { running } of cluster.servers) {
    const statuses: number[] = [];
    for (let i = 0; i < 12; i++) statuses.push((await page(running, '/limited')).status);
    counts.push(statuses.filter((status) => status === 200).length);
  }
  expect(counts).toEqual(admitted);
});

it('applies a new access rule on a server that has had no request until it is cut off', async () => {
  const holder = cluster.holderOf('Directory', 'directory') as Server;
  const [idle = b] = cluster.others(holder);
  const statuses = async () =>
    new Set(
      await Promise.all(Array.from({ length: 20 }, async () => (await page(idle.running, '/staff')).status)),
    );
  expect(await statuses()).toEqual(new Set([200]));
  const closed = { id: 'staff', match: { paths: ['/staff'] }, respond: { status: 403 } };
  await holder.running.api.putConfig({ ...config, routes: [closed, ...(config.routes ?? [])] });
  // Any request to that server would update it, so only time can pass.
  await outlast(3 * BOUND_MS);
  cluster.cutFromPeers(idle);
  onTestFinished(() => cluster.heal());
  expect(await statuses()).toEqual(new Set([403]));
});

it('fetches the slices that another server has, and then serves them from its own disk', async () => {
  const origin = await startFileOrigin();
  onTestFinished(origin.stop);
  const file = origin.add(12 * 2 ** 20);
  const cache = { enabled: true, maxSlicedBytes: 2 ** 30 };
  await addRoute(
    { id: 'files', pool: 'files', cache },
    { files: { backends: [{ id: 'a', url: origin.url }] } },
  );
  for (const { running } of cluster.servers) {
    const before = file.requests.length;
    await waitUntil(async () => {
      const fetches = file.requests.length;
      const response = await requestEdge(running.url, 'site.test', { path: file.path });
      if (!file.bytes.equals(response.body)) return 'wrong';
      return file.requests.length === fetches && 'stored';
    }).then((outcome) => expect(outcome).toBe('stored'));
    expect(file.requests.length).toBeGreaterThan(before);
  }
  await a.running.api.putConfig(config, { wait: true });
});

it('reshards', async () => {
  await waitUntil(() => write(a.running, 'moved'));
  await b.running.api.patchConfig({ shards: { count: 2, cache: { count: 1 } } });
  await waitUntil(async () => (await c.running.api.shardJob()).job === null, SLOWLY);
  expect((await c.running.api.shards()).map(({ members }) => members.length)).toEqual([1, 1, 1]);
  expect(await c.running.api.text('/v1/kv/probes/moved')).toBe('moved');
});

it('fails no page at a stop, finishes a request in flight, and keeps a watch on another server right', async (context) => {
  const held = await startLocalServer(() => {});
  onTestFinished(held.stop);
  const pool = { backends: [{ id: 'a', url: held.url }], timeouts: LONG_TIMEOUTS };
  await addRoute({ id: 'held', match: { paths: ['/held'] }, pool: 'held' }, { held: pool });
  for (const key of ['before', ...'abcdefgh']) await waitUntil(() => write(a.running, key));
  const primary = (await a.running.api.shards()).find(({ holds }) => holds === 'pairs')?.primary ?? '';
  const victim = cluster.holderOf('ShardReplica', primary) as Server;
  const [other = a] = cluster.others(victim);
  const mirror = new NamespaceMirror({ namespace: 'probes', target: () => other.running.api });
  const following = mirror.follow();
  await waitUntil(() => mirror.etags.has('before'));
  const { running } = victim;
  const arrival = once(held.server, 'request');
  const front = await behindHaproxy(cluster.servers, context, { pauseMs: 5 });
  const visiting = requestEdge(running.url, 'site.test', { path: '/held' });
  const [, response] = await arrival;
  const stopping = victim.stop();
  await waitUntil(() => running.stderr().includes('draining'));
  await waitUntil(() => !front.isUp(victim));
  expect(front.downsOf(victim)).toEqual([expect.stringContaining('code: 503')]);
  response.end('late');
  expect(`${(await visiting).body}`).toBe('late');
  await stopping;
  await waitUntil(() => write(other.running, 'after'));
  await waitUntil(() => mirror.etags.has('after'));
  mirror.stop();
  await following;
  await waitUntil(async () => (await other.running.api.status()).cluster?.servers.length === 2, SLOWLY);
  expect(await problemsAt(other, 'server-unreachable')).toEqual([]);
  await victim.start();
  await waitUntil(() => front.isUp(victim));
  await front.expectNoFailedPage();
});

it(
  'undoes no reload when a server returns with an old file, or gets SIGUSR2',
  FOR_RELEASE,
  async (context) => {
    const front = await behindHaproxy(cluster.servers, context, { pauseMs: 5 });
    const routes = [
      { id: 'closed', match: { paths: ['/secret'] }, respond: { status: 403 } },
      ...(config.routes ?? []),
    ];
    writeFileSync(join(a.stateDir, 'config.json'), JSON.stringify({ ...config, routes }));
    await roundel(a, 'reload');
    expect((await page(c.running, '/secret')).status).toBe(403);
    const { version } = await a.running.api.config();
    await c.stop();
    await c.start();
    expect(c.running.stderr()).toContain('the running configuration differs from');
    process.kill(c.running.pid, 'SIGUSR2');
    await waitUntil(() => /SIGUSR2|reloaded/.test(c.running.stderr()));
    expect([(await a.running.api.config()).version, (await page(c.running, '/secret')).status]).toEqual([
      version,
      403,
    ]);
    await front.expectNoFailedPage();
  },
);
