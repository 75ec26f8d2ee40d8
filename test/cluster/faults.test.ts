// What visitors see through HAProxy, and what the operator is told, when a server, the network or the bucket fails. The
// tests mostly wait for leases and checks, so each has a cluster of its own, and they run at the same time.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, it, type TestContext } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { seededRandom } from '../../core/random.ts';
import { configOfOrigins } from '../../local/start/choose-config.ts';
import { reservePort } from '../../tools/bench/harness/reserve-port.ts';
import { write } from '../../tools/bench/torture/cluster/probes.ts';
import { Cluster, SECRETS, type Server } from '../../tools/bench/torture/cluster/servers.ts';
import { type Site, startSite } from '../../tools/bench/torture/cluster/site.ts';
import { type Store, startStore } from '../../tools/bench/torture/cluster/store.ts';
import type { ApiError } from '../../worker/api/client.ts';
import { deleteObjects } from '../states/bucket-archive.ts';
import { startBrowser } from '../support/clients/browser.ts';
import { behindHaproxy, errorsAt, page, probe, roundel, SLOWLY } from '../support/cluster/cluster-checks.ts';
import { type Confirmed, checkPromise, PROMISE_MS, type Seen } from '../support/five-second-promise.ts';
import { startWebhookReceiver } from '../support/origins/webhook-receiver.ts';
import { programPath } from '../support/programs/program-path.ts';
import { FOR_RELEASE } from '../support/runner/tiers.ts';
import { outlast, waitUntil } from '../support/wait-until.ts';

const BOUND_MS = 5_000;

let store: Store;
let starting: Promise<unknown> = Promise.resolve();
beforeAll(async () => {
  store = await startStore(programPath('minio'));
});
afterAll(() => store?.stop());

/** The first server runs the objects, since it uses them before the second starts. */
async function startPair(
  name: string,
  { onTestFinished }: TestContext,
  configOf = (site: Site) => site.config,
) {
  const [site, webhook] = [await startSite(), await startWebhookReceiver()];
  const config: ConfigDocument = { ...configOf(site), alerts: [{ url: webhook.url }] };
  const bucket = `s3://roundel/${name}`;
  const cluster = new Cluster(store, { config }, bucket);
  onTestFinished(async () => {
    await cluster.close();
    site.close();
    webhook.close();
  });
  const [first, second] = cluster.servers;
  const warm = (server: Server, path: string) =>
    waitUntil(async () => /\bhit\b/.test((await page(server.running, path)).cacheStatus));
  // One cluster after another, so that the starts do not starve those that run.
  const started = starting.then(async () => {
    await cluster.start([first]);
    await warm(first, '/page/first');
    await waitUntil(() => write(first.running, 'first'));
    await waitUntil(() => first.running.api.purge({ urls: ['http://site.test/page/first'] }));
    await second.start();
  });
  starting = started.catch(() => {});
  await started;
  const servers = [first, second];
  for (const { running } of servers)
    await waitUntil(async () => (await running.api.status()).cluster?.servers.length === 2, SLOWLY);
  const alertsOf = (type: string, state: string): string[] =>
    webhook.received.flatMap(({ body }) => {
      const alert = JSON.parse(body);
      return alert.type === type && alert.state === state ? alert.subject : [];
    });
  const closing = (...paths: string[]): ConfigDocument => ({
    ...config,
    routes: [{ id: 'closed', match: { paths }, respond: { status: 403 } }, ...(config.routes ?? [])],
  });
  return { site, bucket, cluster, first, second, servers, warm, alertsOf, closing };
}

/** HAProxy takes the servers in turn. */
const statusesOf = async (front: { readonly url: string }, path: string) => [
  ...new Set(await Promise.all(Array.from({ length: 8 }, async () => (await page(front, path)).status))),
];

it.concurrent('holds a confirmed purge or access rule within 5 s, through faults in a seeded order', {
  timeout: 900_000,
}, async (context) => {
  const { expect } = context;
  const ofNewCluster = ({ url }: Site) => JSON.parse(configOfOrigins({ urls: [url] }, '', 'cluster').text);
  const { site, cluster, servers, warm, closing } = await startPair('promise', context, ofNewCluster);
  const { next } = seededRandom(Number(process.env.ROUNDEL_TEST_SEED ?? 1));
  const faults = (['pause', 'crash', 'partition', 'outage'] as const)
    .map((fault) => [next(), fault] as const)
    .sort(([a], [b]) => a - b);
  const [confirmations, seen, closed] = [[] as Confirmed[], [] as Seen[], [] as string[]];
  /** Purges one page and closes another. Returns whether each was confirmed. */
  async function change({ running }: Server, name: string) {
    const [purged, staff] = [`/page/${name}`, `/page/${name}-staff`];
    closed.push(staff);
    const confirm = (type: Confirmed['type'], path: string, call: Promise<unknown>) =>
      call.then(
        () => confirmations.push({ type, path, atMs: performance.now() }) > 0,
        () => false,
      );
    site.edition++;
    return Promise.all([
      confirm('purge', purged, running.api.purge({ urls: [`http://site.test${purged}`] })),
      confirm('password', staff, running.api.putConfig(closing(...closed), { wait: true })),
    ]);
  }

  for (const [, fault] of faults) {
    const holder = await waitUntil(() => cluster.holderOf('Directory', 'directory'));
    const [other = holder] = servers.filter((server) => server !== holder);
    const names = [`before-${fault}`, `in-${fault}`];
    const paths = names.flatMap((name) => [`/page/${name}`, `/page/${name}-staff`]);
    for (const server of servers) for (const path of paths) await warm(server, path);
    const old = `${site.edition}`;
    // The other server gets no visitor from now until the fault.
    await waitUntil(async () => (await change(holder, `before-${fault}`)).every(Boolean));
    if (fault === 'pause') other.signal('SIGSTOP');
    else if (fault === 'crash') await holder.kill();
    else if (fault === 'partition') cluster.cutFromPeers(holder);
    else cluster.cutFromStore(servers);
    if (fault === 'pause' || fault === 'partition') {
      // A frozen server may wake up cut off. One that is cut off confirms by refusing its visitors.
      const [, isRuleConfirmed] = await change(holder, `in-${fault}`);
      if (fault === 'pause') expect(isRuleConfirmed).toBe(false);
    }
    await outlast(PROMISE_MS);
    if (fault === 'pause') other.signal('SIGCONT');
    for (const { name: where, edge } of servers) {
      if (edge === null) continue;
      const visit = async (path: string, atMs = performance.now()) => {
        const { status, body } = await page(edge, path);
        seen.push({ path, atMs, where, status, isOld: body === old });
      };
      await Promise.all(paths.map((path) => visit(path)));
    }
    cluster.heal();
    if (fault === 'crash') await holder.start();
    for (const server of servers) await waitUntil(() => write(server.running, fault), SLOWLY);
  }
  const { checked, violations } = checkPromise(confirmations, seen);
  expect(violations).toEqual([]);
  expect(checked).toBeGreaterThanOrEqual(14);
});

it.concurrent('takes out only the server without the configuration when two lose each other', async (context) => {
  const { expect } = context;
  const { site, cluster, first, second, servers, warm, closing } = await startPair('partition', context);
  const front = await behindHaproxy(servers, context);
  await warm(second, '/page/cut');
  // As a firewall would. The first server still reaches the second, and so sees nothing wrong by itself.
  first.fromPeers.isCut = () => true;
  site.edition++;
  await first.running.api.purge({ urls: ['http://site.test/page/cut'] });
  await outlast(BOUND_MS);
  expect((await page(second.running, '/page/cut')).body).toBe(`${site.edition}`);
  await waitUntil(
    async () => (await errorsAt(first)).includes(`cannot be reached by ${second.name}`),
    SLOWLY,
  );

  cluster.cutFromPeers(first);
  await waitUntil(() => !front.isUp(second));
  expect(front.downsOf(second).at(-1)).toContain('code: 503');
  // It serves until it knows of a newer configuration.
  expect(await statusesOf(second.running, '/staff')).toEqual([200]);
  await waitUntil(() => first.running.api.putConfig(closing('/staff'), { wait: true }));
  expect([await statusesOf(front, '/staff'), await statusesOf(second.running, '/staff')]).toEqual([
    [403],
    [503],
  ]);
  await waitUntil(async () => (await errorsAt(second)).includes('fails its readiness probe'), SLOWLY);
  await waitUntil(async () => (await errorsAt(first)).includes(`${second.name} does not respond`), SLOWLY);
  expect(front.downsOf(first)).toEqual([]);

  cluster.heal();
  await waitUntil(() => front.isUp(second));
  expect(await statusesOf(front, '/staff')).toEqual([403]);
  await front.expectNoFailedPage();
});

it.concurrent(
  'leaves a server ready when the only one with the configuration is stopped',
  FOR_RELEASE,
  async (context) => {
    const { cluster, first, second, servers } = await startPair('last', context);
    const front = await behindHaproxy(servers, context);
    cluster.cutFromPeers(first);
    await waitUntil(() => !front.isUp(second));
    await first.stop();
    await waitUntil(() => front.isUp(second));
    await front.expectNoFailedPage();
  },
);

it.concurrent(
  'serves through the backup lines when HAProxy reaches no ready server',
  FOR_RELEASE,
  async (context) => {
    const { cluster, first, second } = await startPair('fail-open', context);
    const front = await behindHaproxy([second], context, { failsOpen: true });
    const withoutBackups = await behindHaproxy([second], context);
    cluster.cutFromPeers(first);
    await waitUntil(() => !front.isUp(second) && !withoutBackups.isUp(second));
    context.expect(await statusesOf(withoutBackups, '/page/new')).toEqual([503]);
    context.expect(await statusesOf(front, '/page/new')).toEqual([200]);
    await front.expectNoFailedPage();
  },
);

it.concurrent(
  'names a dead server until it returns, also under another address',
  FOR_RELEASE,
  async (context) => {
    const { expect, onTestFinished } = context;
    const { first, second, servers, alertsOf } = await startPair('takeover', context);
    const { name } = first;
    await first.kill();
    const front = await behindHaproxy(servers, context);
    await waitUntil(async () => (await errorsAt(second)).includes(`${name} does not`), SLOWLY);
    const gauge = `roundel_cluster_peer_up{server="${second.name}",peer="${name}"} 0`;
    await waitUntil(async () => (await second.running.api.metrics()).includes(gauge), SLOWLY);
    await waitUntil(() => alertsOf('server-unreachable', 'began').includes(name));
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const tab = await browser.newPage();
    tab.setDefaultTimeout(120_000);
    await tab.goto(second.running.dashboardUrl);
    await tab.getByLabel('Token').fill(SECRETS.ROUNDEL_ADMIN_TOKEN);
    await tab.getByRole('button', { name: 'Sign in', exact: true }).click();
    await tab.getByText(`Server ${name} is unreachable`).first().waitFor();
    await tab.getByText(/^ ?Bucket s3:\S+ is reachable/).waitFor();
    await browser.close();

    const moved = `127.0.0.1:${await reservePort()}`;
    await first.start({ args: ['--cluster-address', moved, '--cluster-advertise', moved] });
    const listed = async () =>
      (await second.running.api.status()).cluster?.servers.map(({ address }) => address);
    await waitUntil(async () => (await listed())?.includes(name) === false, SLOWLY);
    await waitUntil(async () => !(await errorsAt(second)).includes(name), SLOWLY);
    expect(await listed()).toHaveLength(2);
    // The survivor has passed its probe throughout the takeover.
    expect(front.downsOf(second)).toEqual([]);
    await front.expectNoFailedPage();
  },
);

it.concurrent('stays ready without the bucket, unless another server has it', async (context) => {
  const { expect } = context;
  const { bucket, cluster, first, second, servers, alertsOf } = await startPair('outage', context);
  const front = await behindHaproxy(servers, context);
  // The servers exit at different times, and the stack traces that follow push the line out of `stderr()` within seconds.
  const exits = servers.map(({ running }) => running.watchStderr('workerd exited'));
  cluster.cutFromStore(servers);
  await waitUntil(() => exits.every((hasExited) => hasExited()));
  for (const { name, running } of servers) {
    await waitUntil(() => alertsOf('bucket-unreachable', 'began').includes(`bucket@${name}`));
    expect((await running.api.status()).summary).toContain(`${name} cannot reach the bucket ${bucket}`);
    const gauge = `roundel_cluster_bucket_up{server="${name}"} 0`;
    await waitUntil(async () => (await running.api.metrics()).includes(gauge), SLOWLY);
  }
  expect(await statusesOf(front, '/page/new')).toEqual([200]);
  expect(servers.flatMap(front.downsOf)).toEqual([]);

  first.toStore.isCut = () => false;
  await waitUntil(() => !front.isUp(second));
  expect(front.downsOf(second).at(-1)).toContain('code: 503');
  await front.expectNoFailedPage();

  // A new process could get no configuration, and would leave its connections waiting.
  const isWaiting = second.running.watchStderr('starts when it can get the configuration');
  second.crashVisitorProcess();
  await waitUntil(isWaiting);
  expect((await page(second.running, '/page/new')).body).toContain('ECONNREFUSED');

  cluster.heal();
  await waitUntil(() => front.isUp(second));
  for (const server of servers) await waitUntil(() => write(server.running, 'again'), SLOWLY);
  await waitUntil(() => alertsOf('bucket-unreachable', 'ended').includes(`bucket@${first.name}`));
  await waitUntil(async () => !(await errorsAt(first)).includes('the bucket'), SLOWLY);
  // The crash has made the second server forget which alerts it had sent.
  expect(
    alertsOf('bucket-unreachable', 'began').filter((one) => one === `bucket@${first.name}`),
  ).toHaveLength(1);
  expect(front.downsOf(first)).toEqual([]);
});

/** Waits until a read and a lock are refused because of the loss. Until then, neither may miss the key. */
async function expectKeysLost({ running }: Server, expect: TestContext['expect']) {
  const outcomes = new Set<string>();
  const send = (init: object) =>
    running.api.text('/v1/kv/probes/first', init).then(
      () => 'accepted',
      (error: ApiError) =>
        error.message.includes('majority-lost') ? `${error.status} lost` : `${error.status}`,
    );
  const lock = { method: 'PUT', body: 'new', headers: { 'if-none-match': '*' } };
  await waitUntil(async () => {
    const both = [await send({}), await send(lock)];
    outcomes.add(`read ${both[0]}`).add(`lock ${both[1]}`);
    return both.every((outcome) => outcome === '503 lost');
  }, SLOWLY);
  expect([outcomes.has('read 404'), outcomes.has('lock accepted')]).toEqual([false, false]);
}

it.concurrent('keeps its routes when the store returns empty, until a restore', async (context) => {
  const { expect } = context;
  const { cluster, first, second, servers, alertsOf, closing } = await startPair('emptied', context);
  const file = join(first.stateDir, 'export.jsonl.gz');
  await first.running.api.putConfig(closing('/restored'), { wait: true });
  await roundel(first, 'export', file);
  await first.running.api.putConfig(closing('/staff'), { wait: true });
  const front = await behindHaproxy(servers, context);
  const exits = servers.map(({ running }) => running.watchStderr('workerd exited'));
  // Unlike a cut link, this delivers no write of the old servers later.
  for (const { toStore } of servers) toStore.refuse();
  await waitUntil(() => exits.every((hasExited) => hasExited()));
  await deleteObjects(store, 'emptied/');
  for (const { toStore } of servers) toStore.target = store.port;
  for (const server of servers)
    await waitUntil(async () => (await errorsAt(server)).includes('including the configuration'), SLOWLY);
  expect(await statusesOf(front, '/staff')).toEqual([403]);
  await waitUntil(() => alertsOf('bucket-data-lost', 'began').length > 0);
  await expect(first.running.api.patchConfig({ routes: [] })).rejects.toThrow('lost the configuration');

  for (const server of servers) await expectKeysLost(server, expect);

  // Its file is old, and must not replace the routes that the others have.
  const [, , third] = cluster.servers;
  await third.start();
  expect([await probe(third), await statusesOf(front, '/staff')]).toEqual([503, [403]]);

  expect((await roundel(second, 'restore', file)).stdout).toContain('Restored 1 key');
  for (const server of cluster.servers) {
    await waitUntil(async () => (await page(server.running, '/restored')).status === 403);
    await waitUntil(async () => !(await errorsAt(server)).includes('has lost'), SLOWLY);
    expect([await probe(server), await server.running.api.text('/v1/kv/probes/first')]).toEqual([
      200,
      'first',
    ]);
  }
  expect(servers.flatMap(front.downsOf)).toEqual([]);
  await front.expectNoFailedPage();
});

it.concurrent(
  'keeps its routes under a lifecycle rule, and applies a reload on all servers',
  FOR_RELEASE,
  async (context) => {
    const { expect } = context;
    const { second, servers, closing } = await startPair('expired', context);
    const front = await behindHaproxy(servers, context);
    // The leases and the objects' latest writes are too new for the rule.
    await deleteObjects(store, 'expired/', (key) => !/\/(nodes|log)\//.test(key));
    for (const server of servers)
      await waitUntil(async () => (await errorsAt(server)).includes('has lost'), SLOWLY);
    // The first server may still run the Directory that the bucket has forgotten.
    await waitUntil(async () => (await second.running.api.config()).version > 1_000, SLOWLY);
    writeFileSync(join(second.stateDir, 'config.json'), JSON.stringify(closing('/staff')));
    await waitUntil(async () => (await roundel(second, 'reload')).stdout.includes('is in use'), SLOWLY);
    for (const { running } of servers)
      await waitUntil(async () => (await page(running, '/staff')).status === 403);
    // A reload brings back no key, and only a reset says that they may read as missing.
    await expectKeysLost(second, expect);
    const shards = await second.running.api.shards();
    for (const { id } of shards.filter(({ holds }) => holds !== 'responses'))
      await roundel(second, 'shards', 'rebirth', `${id}`, '--lose-data');
    await waitUntil(() => write(second.running, 'again'), SLOWLY);
    expect(servers.flatMap(front.downsOf)).toEqual([]);
    await front.expectNoFailedPage();
  },
);
