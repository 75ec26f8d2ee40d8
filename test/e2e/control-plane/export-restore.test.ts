// `roundel export` and `roundel restore` between real deployments. The commands go through a proxy, at which a test acts
// between two of their requests.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { packWrites } from '../../../core/control-plane/backup/write-batch.ts';
import { messageOf } from '../../../core/events/event.ts';
import { repository } from '../../../local/support/repository.ts';
import { kvPath } from '../../../worker/api/client.ts';
import type { HeldState } from '../../states/held-state.ts';
import { openEvents } from '../../support/clients/event-stream.ts';
import { listen } from '../../support/origins/local-server.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type Product, type ProductOptions, startProduct } from '../../support/product/product.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-export-'));
const products: Product[] = [];
afterEach(() => Promise.all(products.splice(0).map((product) => product.stop())));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function start(options: ProductOptions = {}): Promise<Product> {
  const product = await startProduct(options);
  products.push(product);
  return product;
}

/** Runs before a request is passed on. 'cut': the response is lost. A Response is sent instead of the edge's. */
type Between = (url: string, command: ChildProcess) => Promise<unknown> | unknown;

async function roundel(product: Product, args: readonly string[], between: Between = () => {}) {
  const proxy = createServer(async (incoming, outgoing) => {
    const { url = '', method, headers } = incoming;
    const order = await between(url, child);
    if (order instanceof Response) {
      outgoing.writeHead(order.status, Object.fromEntries(order.headers)).end(await order.bytes());
      return;
    }
    const passed = request(`${product.url}${url}`, { method, headers, agent: false }, (response) => {
      if (order === 'cut') response.resume().on('end', () => outgoing.destroy());
      else response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers));
    });
    incoming.pipe(passed.on('error', () => outgoing.destroy()));
  });
  const url = await listen(proxy);
  const env = { ...process.env, INIT_CWD: folder, ROUNDEL_URL: url, ROUNDEL_TOKEN: product.adminToken };
  const child = spawn(process.execPath, [join(repository, 'local/cli.ts'), ...args], { cwd: folder, env });
  const output = { stdout: '', stderr: '' };
  child.stdout.on('data', (data) => (output.stdout += data));
  child.stderr.on('data', (data) => (output.stderr += data));
  const status = await new Promise((resolve) => child.on('close', (code, signal) => resolve(code ?? signal)));
  proxy.close().closeAllConnections();
  return { status, ...output };
}

async function succeeds(...call: Parameters<typeof roundel>): Promise<string> {
  const { status, stdout, stderr } = await roundel(...call);
  expect(status, stderr).toBe(0);
  return stdout;
}

const put = (product: Product, path: string, body: string | Uint8Array, headers = {}) =>
  product.api.request(`/v1/kv/${path}`, { method: 'PUT', body: body as string, headers });
const get = async (product: Product, path: string) => {
  const response = await product.admin(`/v1/kv/${path}`);
  return response.ok ? response.text() : response.status;
};
const redis = (product: Product, json: unknown[][], namespace = 'app') =>
  product.api.json<{ result: unknown }[]>(`/redis/${namespace}/pipeline`, { method: 'POST', json });
const call = async (product: Product, path: string, ...args: unknown[]) =>
  (await fetch(`${product.url}/call/${path}`, { method: 'POST', body: JSON.stringify(args) })).json();
const fenceOf = ({ headers }: Response) => Number(headers.get('roundel-fence') ?? Number.NaN);

async function fillUp(product: Product, namespace: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 100) {
    const ops = Array.from({ length: 100 }, (_, i) => ({
      op: 'put',
      key: `k${from + i}`,
      value: `${from + i}`,
    }));
    await product.api.batch(namespace, ops);
  }
}

const totals = async (product: Product, namespace: string) => {
  const options = { method: 'POST', json: { of: ['count', 'sum'] } };
  return (await product.api.json<{ groups: object[] }>(kvPath(namespace, 'aggregate'), options)).groups;
};

describe('a deployment with every kind of data', { tags: 'slow' }, () => {
  it('is the same after a restore into another number of shards', async () => {
    const entry = 'test/support/workers/kv-adapters-worker.ts';
    const routes = [{ id: 'all', match: { headers: { 'x-key': 'a secret' } }, respond: { status: 204 } }];
    const source = await start({ entry, config: { shards: { count: 2 }, routes } });
    const binary = Uint8Array.from({ length: 300_000 }, (_, i) => i * 7);
    const odd = 'a/\n"\u{1f600}';
    await put(source, 'app/binary', binary, { 'content-type': 'image/png' });
    await put(source, 'app/empty', '');
    await put(source, `app/${encodeURIComponent(odd)}`, '\ufeffmarked');
    await put(source, 'app/cart?group=user-7', 'in a group');
    await put(source, 'app/lock?ttl=3600&hold=1&tags=red,blue', 'mine');
    await call(source, 'binding/put', 'described', 'text', { metadata: { by: ['me'] } });
    await redis(source, [
      ['HSET', 'hash', 'a', '1'],
      ['PEXPIREAT', 'hash', Number.MAX_SAFE_INTEGER],
      ['RPUSH', 'list', 'a', 'b'],
      ['SADD', 'set', 'a'],
      ['ZADD', 'sorted', 1.5, 'a'],
      ['SETRANGE', 'largest', 25 * 2 ** 20 - 3, 'end'],
    ]);
    await fillUp(source, 'other', 200);

    const summary = await succeeds(source, ['export', 'all.jsonl.gz']);
    expect(summary).toMatch(/^Exported 211 keys and the configuration .*\n$/);
    const path = join(folder, 'all.jsonl.gz');
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(gunzipSync(readFileSync(path)).toString('utf8', 0, 12)).toBe('{"roundel":1');

    const target = await start({ entry, config: { shards: { count: 3 } } });
    await succeeds(target, ['restore', 'all.jsonl.gz']);
    expect((await target.api.config()).config).toEqual({ shards: { count: 3 }, routes });
    const readState = async (product: Product) => {
      const entries = [];
      for (const key of ['binary', 'empty', odd, 'lock', 'described', 'largest']) {
        const response = await product.api.request(kvPath('app', key));
        const sha256 = createHash('sha256')
          .update(await response.bytes())
          .digest('hex');
        const { meta, tags, isHeld, bodyBytes } = (await call(product, 'store/open', key, false)) as never;
        entries.push({ key, sha256, meta, tags, isHeld, bodyBytes });
      }
      const commands = ['HGETALL hash', 'LRANGE list 0 -1', 'SMEMBERS set', 'ZSCORE sorted a', 'DBSIZE'];
      const replies = await redis(
        product,
        commands.map((line) => line.split(' ')),
      );
      return [entries, replies, await get(product, 'app/cart?group=user-7'), await totals(product, 'other')];
    };
    const found = await readState(target);
    expect(found).toEqual(await readState(source));
    expect(found[0]).toMatchObject([
      { meta: { contentType: 'image/png' } },
      { bodyBytes: 0 },
      {},
      { tags: ['red', 'blue'], isHeld: true },
      { meta: { metadata: { by: ['me'] } } },
      { bodyBytes: 25 * 2 ** 20 },
    ]);
    expect(found[1]).toEqual([['a', '1'], ['a', 'b'], ['a'], '1.5', 10].map((result) => ({ result })));
    const leftMs = Number((await redis(target, [['PTTL', 'lock']]))[0]?.result);
    expect(leftMs).toBeGreaterThan(3_000_000);
    expect(leftMs).toBeLessThanOrEqual(3_600_000);
  });
});

describe('an export of several parts', { tags: 'slow' }, () => {
  const FILE = 'parts.jsonl';
  const COUNT = 4_500;
  const ALL = [{ count: COUNT, sum: (COUNT * (COUNT - 1)) / 2 }];
  let source: Product;
  let exported: Awaited<ReturnType<typeof roundel>>;
  let last: Response;

  beforeAll(async () => {
    source = await startProduct({ env: { ROUNDEL_READ_TOKEN: 'the-read-token' }, config: { routes: [] } });
    // A shard that has been reset has higher fencing tokens than a new one.
    for (const _ of [1, 2]) {
      const json = { losesData: true, force: true };
      await source.api.json('/v1/shards/0/rebirth', { method: 'POST', json });
    }
    await source.restart();
    await fillUp(source, 'many', COUNT);
    for (const path of ['a/changed', 'a/deleted', 'a/purged?tags=old', 'a/extended?ttl=3600', 'b/emptied']) {
      await put(source, path, 'before');
    }
    let requests = 0;
    exported = await roundel(source, ['export', FILE], async (url) => {
      // The header and the beginning of the scan have been sent.
      if (!url.includes('/export') || ++requests !== 3) return;
      await put(source, 'a/changed', 'after');
      await put(source, 'a/brief?ttlMs=1', 'after');
      await source.admin('/v1/kv/a/deleted', { method: 'DELETE' });
      await redis(source, [['PERSIST', 'extended']], 'a');
      await source.api.purge({ namespaces: ['a'], keyTags: ['old'] });
      await source.api.purge({ namespaces: ['b'] });
      last = await put(source, 'a/new?tags=old', 'after');
      await source.restart();
      return 'cut';
    });
  });
  afterAll(() => source?.stop());

  it('follows writes, and outlasts a restart and a lost response', async () => {
    expect(exported).toMatchObject({ status: 0, stderr: expect.stringContaining('Retrying: No response') });
    expect(readFileSync(join(folder, FILE), 'utf8')).toContain('"key":"deleted","value":"before"');
    const target = await start();
    await succeeds(target, ['restore', FILE]);
    const paths = ['a/changed', 'a/new', 'a/extended', 'a/brief', 'a/deleted', 'a/purged', 'b/emptied'];
    const values = await Promise.all(paths.map((path) => get(target, path)));
    expect(values).toEqual(['after', 'after', 'before', 404, 404, 404, 404]);
    expect(await redis(target, [['TTL', 'extended']], 'a')).toEqual([{ result: -1 }]);
    expect(await totals(target, 'many')).toMatchObject([{ count: COUNT }]);

    expect(fenceOf(await put(target, 'a/new', 'again'))).toBeGreaterThan(fenceOf(last));
    const headers = { 'last-event-id': last.headers.get('roundel-bookmark') ?? '' };
    const watch = await openEvents((signal) => target.api.request('/v1/kv/a?watch=1', { headers, signal }));
    const first = await waitUntil(() => watch.events[0]);
    watch.close();
    expect(first.type).toBe('reset');
  });

  it('is refused before anything is written if it is truncated or altered, or the deployment has entries', async () => {
    const target = await start();
    const before = [await target.api.config(), (await target.api.shards()).map(({ groupId }) => groupId)];
    const whole = readFileSync(join(folder, FILE), 'utf8');
    const damaged = {
      'its end line is missing': whole.slice(0, whole.indexOf('\n', whole.indexOf('{"part":2')) + 1),
      'part 3 does not match its checksum': whole.replace('"value":"after"', '"value":"later"'),
    };
    for (const [why, text] of Object.entries(damaged)) {
      writeFileSync(join(folder, 'damaged'), text);
      const { status, stderr } = await roundel(target, ['restore', 'damaged']);
      expect([status, stderr]).toEqual([1, expect.stringMatching(`nothing was written: .*${why}\n$`)]);
    }
    expect(await succeeds(target, ['restore', FILE, '--dry-run'])).toContain('is intact: 4,505 keys');
    await put(target, 'own/key?group=g', 'kept');
    const { status, stderr } = await roundel(target, ['restore', FILE]);
    expect([status, stderr]).toEqual([1, expect.stringMatching(/Nothing was written: shard \d has keys/)]);
    expect([await get(target, 'own/key?group=g'), await get(target, 'many/k0')]).toEqual(['kept', 404]);
    expect([await target.api.config(), (await target.api.shards()).map(({ groupId }) => groupId)]).toEqual(
      before,
    );

    await target.api.purge({ namespaces: ['own'] });
    await succeeds(target, ['restore', FILE, '--no-config']);
    expect([await get(target, 'many/k0'), await target.api.config()]).toEqual(['0', before[0]]);
  });

  it('is restored to its end by a second run, which no other file can join', async () => {
    const target = await start();
    await succeeds(target, ['export', 'other.jsonl']);
    let batches = 0;
    const killed = await roundel(target, ['restore', FILE], (url, command) => {
      // At most three are on their way, so the first has been written.
      if (url.endsWith('/pairs') && ++batches === 4) command.kill('SIGKILL');
    });
    expect(killed.status).toBe('SIGKILL');
    expect(await get(target, 'many/k0')).toBe('0');

    const problems = async () =>
      (await target.api.status()).problems.filter(({ subject }) => subject === 'restore');
    const id = /([0-9a-f]{64})"}\n$/.exec(readFileSync(join(folder, FILE), 'utf8'))?.[1];
    expect(await waitUntil(async () => (await problems())[0])).toMatchObject({
      severity: 'error',
      todo: expect.stringMatching(`run it again.*/restores/${id}/finish`),
    });
    expect(await roundel(target, ['export', 'half.jsonl'])).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('a restore is unfinished'),
    });
    expect((await roundel(target, ['restore', 'other.jsonl'])).stderr).toContain(
      'another file is unfinished',
    );
    const foreign = target.api.restoreEntries('0'.repeat(64), packWrites([]));
    await expect(foreign).rejects.toMatchObject({ status: 409, code: 'restore-superseded' });

    batches = 0;
    const cutOnce: Between = (url) => url.endsWith('/pairs') && ++batches === 1 && 'cut';
    expect(JSON.parse(await succeeds(target, ['restore', FILE, '--json'], cutOnce))).toMatchObject({
      resumed: true,
    });
    expect([await totals(target, 'many'), await get(target, 'a/changed')]).toMatchObject([ALL, 'after']);
    expect((await roundel(target, ['restore', FILE])).stderr).toContain('has keys');
    expect(await problems()).toEqual([]);
    const resetEvents = async () =>
      (await target.api.events({ limit: 200 })).events.find(({ type }) => type === 'shard-reborn');
    expect(messageOf(await waitUntil(resetEvents))).toMatch(
      /^shard \d had no keys, and is prepared for a restore$/,
    );
  });

  it("atomically replaces a deployment's entries on request, and keeps them if the restore is abandoned", async () => {
    const target = await start({ config: { shards: { count: 2 } } });
    const old = await put(target, 'own/key', 'old');
    const seen = async () => [await get(target, 'own/key'), await get(target, 'many/k0')];
    const abandon = async () => {
      let batches = 0;
      await roundel(target, ['restore', FILE, '--replace'], (url, command) => {
        if (url.endsWith('/pairs') && ++batches === 4) command.kill('SIGKILL');
      });
      expect((await target.api.shardJob()).job).toMatchObject({ kind: 'restore', canCancel: true });
    };
    await abandon();
    await expect(target.api.finishRestore('0'.repeat(64))).rejects.toMatchObject({ status: 409 });
    expect(
      await waitUntil(async () =>
        (await target.api.status()).problems.find(({ subject }) => subject === 'shards'),
      ),
    ).toMatchObject({
      what: expect.stringContaining('The restore is waiting for the rest of the file'),
      todo: expect.stringContaining('If it was interrupted, run it again'),
    });
    await succeeds(target, ['shards', 'cancel']);
    expect([await seen(), (await target.api.shardJob()).job]).toEqual([['old', 404], null]);

    await abandon();
    const before: unknown[] = [];
    let finish = '';
    await succeeds(target, ['restore', FILE, '--replace', '--no-config'], async (url) => {
      if (!url.endsWith('/finish') || finish !== '') return undefined;
      finish = url;
      before.push(await seen());
      await target.restart();
      return 'cut';
    });
    expect([before, await seen()]).toEqual([[['old', 404]], [404, '0']]);
    expect([await totals(target, 'many'), await get(target, 'a/changed')]).toMatchObject([ALL, 'after']);
    const fence = fenceOf(await put(target, 'own/key', 'new'));
    expect(fence).toBeGreaterThan(Math.max(fenceOf(old), fenceOf(last)));
    const late = target.api.restoreEntries(finish.split('/').at(-2) ?? '', packWrites([]));
    await expect(late).rejects.toMatchObject({ status: 409, code: 'restore-superseded' });
    const reported = async () =>
      (await target.api.events({ limit: 200 })).events.find(({ type }) => type === 'shards-changed');
    expect(messageOf(await waitUntil(reported))).toBe('a restore has replaced all key-value data');
  });

  it('undoes no resize that was made after the command began', async () => {
    const target = await start({ config: { shards: { count: 1, replicas: 1, regions: ['weur'] } } });
    await succeeds(target, ['export', 'empty.jsonl']);
    await succeeds(target, ['restore', 'empty.jsonl'], async (url) => {
      if (!url.includes('dryRun')) return;
      await target.api.patchConfig({ shards: { count: 2 } });
      await waitUntil(async () => (await target.api.shardJob()).job === null);
    });
    expect(await target.api.shardJob()).toMatchObject({ job: null, layout: { count: 2 } });
  });

  it('leaves an earlier file as it is when it fails', async () => {
    const files = () => readdirSync(folder).filter((name) => name.startsWith('earlier'));
    writeFileSync(join(folder, 'earlier'), 'kept');
    let during: string[] = [];
    const { status } = await roundel(source, ['export', 'earlier'], (url, command) => {
      if (!url.includes('cursor=')) return;
      during = files();
      command.kill('SIGINT');
    });
    expect([status, during.length, files()]).toEqual(['SIGINT', 2, ['earlier']]);
    expect(readFileSync(join(folder, 'earlier'), 'utf8')).toBe('kept');
    const withoutCursor = await roundel(source, ['export', 'earlier'], async (url) => {
      if (!url.includes('/export')) return undefined;
      const { bytes } = await source.api.exportPart({});
      return new Response(bytes, { headers: { 'roundel-export-pairs': '0' } });
    });
    expect([withoutCursor.status, readFileSync(join(folder, 'earlier'), 'utf8')]).toEqual([1, 'kept']);
    expect((await roundel(source, ['export', '.'])).stderr).toBe(
      'roundel: Cannot write .: it is not a regular file\n',
    );
  });

  it('needs the admin token, and a cursor as it was given', async () => {
    const headers = { authorization: 'Bearer the-read-token' };
    const restore = `/v1/restores/${'0'.repeat(64)}`;
    for (const [method, path] of [
      ['GET', '/v1/export'],
      ['GET', '/v1/restores'],
      ['POST', '/v1/namespaces/a/restore'],
      ['PUT', restore],
      ['POST', `${restore}/pairs`],
      ['POST', `${restore}/finish`],
    ] as const) {
      expect((await source.admin(path, { method, headers })).status).toBe(403);
    }
    const { cursor } = await source.api.exportPart({});
    const altered = source.api.exportPart({ cursor: `x${cursor}` });
    await expect(altered).rejects.toMatchObject({ status: 409, code: 'export-broken' });
  });
});

describe('a restore into a deployment that serves', { tags: 'slow' }, () => {
  const FILE = 'serving.jsonl';
  let product: Product;
  const restore = async (...flags: string[]) =>
    JSON.parse(await succeeds(product, ['restore', FILE, '--json', ...flags]));
  const values = (...paths: string[]) => Promise.all(paths.map((path) => get(product, path)));
  const groupIds = async () => (await product.api.shards()).map(({ groupId }) => groupId);

  /** Copies the export with some expiries moved into the past, and with new checksums. */
  function expireIn(
    target: string,
    isExpired: (line: { namespace?: string; key?: string }) => boolean,
  ): void {
    let [sha256, hash] = ['', createHash('sha256')];
    const lines = readFileSync(join(folder, FILE), 'utf8')
      .trimEnd()
      .split('\n')
      .map((text) => {
        const line = JSON.parse(text);
        if (isExpired(line)) line.expiresAt = 1;
        if ('part' in line) {
          sha256 = hash.digest('hex');
          hash = createHash('sha256').update(sha256);
          return `${JSON.stringify({ ...line, sha256 })}\n`;
        }
        hash.update(`${JSON.stringify(line)}\n`);
        return `${JSON.stringify(line)}\n`;
      });
    writeFileSync(join(folder, target), lines.join(''));
  }

  beforeAll(async () => {
    product = await startProduct({ config: { shards: { count: 2 } } });
    for (const path of ['app/a', 'app/b?ttl=3600', 'app/c?group=g', 'app--db1/a', 'other/a'])
      await put(product, path, 'saved');
    await put(product, 'app/expired?ttl=7200', 'saved');
    await succeeds(product, ['export', FILE]);
    expireIn(FILE, ({ key }) => key === 'expired');
    await product.api.patchConfig({ backup: { everyHours: 24 } });
  });
  afterAll(() => product?.stop());

  it('restores one namespace, and touches nothing else', async () => {
    await redis(product, [['FLUSHDB']]);
    for (const path of ['app/a', 'app/new', 'app--db1/a', 'other/a']) await put(product, path, 'later');
    const before = [await product.api.config(), await groupIds()];
    const PATHS = ['app/a', 'app/b', 'app/c?group=g', 'app/new', 'app--db1/a', 'other/a'];

    const absent = await roundel(product, [
      'restore',
      FILE,
      '--replace',
      '--namespace',
      'app',
      '--namespace',
      'typo',
    ]);
    expect(absent).toMatchObject({ status: 1, stderr: expect.stringContaining('app, app--db1, other') });
    expireIn('expired.jsonl', ({ namespace }) => namespace === 'app');
    const expired = await roundel(product, ['restore', 'expired.jsonl', '--replace', '--namespace', 'app']);
    expect(expired).toMatchObject({ status: 1, stderr: expect.stringContaining('expired') });
    const dry = await roundel(product, [
      'restore',
      FILE,
      '--namespace',
      'app',
      '--replace',
      '--dry-run',
      '--json',
    ]);
    expect(JSON.parse(dry.stdout)).toMatchObject({ pairs: 6, live: 3, expired: 1, configChanges: [] });
    expect(dry.stderr).toMatch(/^warning: .*app--db1\n$/);
    expect(await values(...PATHS)).toEqual(['later', 404, 404, 'later', 'later', 'later']);

    expect(await restore('--namespace', 'app')).toMatchObject({
      written: 2,
      kept: 1,
      expired: 1,
      configVersion: null,
    });
    expect(await values(...PATHS)).toEqual(['later', 'saved', 'saved', 'later', 'later', 'later']);
    expect(await restore('--namespace', 'app', '--namespace', 'app--db1', '--replace')).toMatchObject({
      written: 4,
      kept: 0,
    });
    expect(await values(...PATHS)).toEqual(['saved', 'saved', 'saved', 404, 'saved', 'later']);
    expect([await product.api.config(), await groupIds()]).toEqual(before);

    const foreign = packWrites([{ namespace: 'other', key: 'a', gone: true }]);
    await expect(product.api.restoreNamespace('app', foreign, true)).rejects.toMatchObject({
      code: 'invalid',
    });
  });

  it('writes nothing unless the keys fit', async () => {
    await put(product, 'other/large', 'x'.repeat(20_000));
    await put(product, 'app/a', 'later');
    const before = await groupIds();
    const limitedTo =
      (shardBytesMax: number): Between =>
      async (url) =>
        url.endsWith('/restores') && Response.json({ ...(await product.api.restoreTarget()), shardBytesMax });
    const refused = { status: 1, stderr: expect.stringMatching(/nothing was written: shard \d/) };
    for (const flags of [[], ['--replace'], ['--dry-run']])
      expect(await roundel(product, ['restore', FILE, ...flags], limitedTo(1_200))).toMatchObject(refused);
    // Existing keys count only if they stay.
    await succeeds(product, ['restore', FILE, '--replace', '--dry-run'], limitedTo(15_000));
    const beside = await roundel(
      product,
      ['restore', FILE, '--namespace', 'app', '--replace'],
      limitedTo(15_000),
    );
    expect(beside).toMatchObject(refused);
    expect(beside.stderr).toMatch(/shards resize --count \d/);
    expect([await get(product, 'app/a'), await groupIds()]).toEqual(['later', before]);
  });

  it('reports expired keys and changes of the configuration', async () => {
    const configChanges = [{ path: 'backup', before: { everyHours: 24 } }];
    const dry = await roundel(product, ['restore', FILE, '--dry-run']);
    expect(dry).toMatchObject({ status: 0, stdout: expect.stringContaining('{"everyHours":24}') });
    expect(dry.stderr).toMatch(/warning: backup: .*--replace/s);
    expect(await restore('--replace', '--no-config', '--dry-run')).toMatchObject({ configChanges: [] });
    const done = await restore('--replace');
    expect([done.written, done.expired, done.configChanges]).toEqual([5, 1, configChanges]);
  });

  it('leaves fencing tokens that a restore into a new deployment exceeds', async () => {
    await product.api.resetShard(0, { force: true });
    await restore('--replace');
    const highest = fenceOf(await put(product, 'app/a', 'mine'));
    const next = await start();
    await succeeds(next, ['restore', FILE]);
    const moved = fenceOf(await put(next, 'app/a', 'mine'));
    expect(moved).toBeGreaterThan(highest);
    await restore('--replace', '--fence', String(moved));
    expect(fenceOf(await put(product, 'app/a', 'mine'))).toBeGreaterThan(moved);
  });
});

describe('a shard that has lost its majority', { tags: 'slow' }, () => {
  it('is rescued from its last replica', async () => {
    const product = await start({ entry: TEST_ENTRY });
    await fillUp(product, 'ns', 100);
    const lock = await put(product, 'locks/one', 'mine');
    const kvShard = async () => (await product.api.shards()).find(({ holds }) => holds === 'pairs');
    const shard = 0;
    const { members: replicas } = await waitUntil(async () => {
      const found = await kvShard();
      return found?.members.every(({ lagOps }) => lagOps === 0) ? found : null;
    });
    const { cursor } = await product.api.exportPart({});
    // The surviving replica is the last one that an edge calls.
    for (const { id: name } of replicas) {
      const fault = { type: 'unreachable' };
      await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault, methods: ['deliver'] });
    }
    for (const replica of [0, 1]) {
      await product.api.json(`/v1/shards/${shard}/members/${replica}/lost`, {
        method: 'POST',
        json: { force: true },
      });
    }
    await product.faults('DELETE');
    await waitUntil(async () => (await kvShard())?.refusesWrites === 'majority-lost');

    expect(await succeeds(product, ['export', 'rescued', '--consistency', 'any'])).toContain(
      'Exported 101 keys',
    );
    const status = await product.api.status();
    expect(status.problems.map(({ todo }) => todo).join()).toContain('"keep":true');
    const connection = ['--url', product.url, '--token', product.adminToken];
    expect(await succeeds(product, ['shards', 'rebirth', '0', '--keep', ...connection])).toMatch(
      /new replicas, with its data as of 20/,
    );
    await waitUntil(async () => (await product.api.shardJob()).job === null);
    expect(await totals(product, 'ns')).toMatchObject([{ count: 100, sum: 4_950 }]);
    const renewed = await put(product, 'locks/one', 'again', { 'if-match': lock.headers.get('etag') });
    expect(fenceOf(renewed)).toBeGreaterThan(fenceOf(lock));
    await expect(product.api.exportPart({ cursor })).rejects.toThrow(
      'a shard was replaced during the export',
    );
    expect((await product.api.status()).problems.map(({ subject }) => subject)).not.toContain('shard-0');
    const resetEvents = async () =>
      (await product.api.events({ limit: 200 })).events.find(({ type }) => type === 'shard-reborn');
    expect(messageOf(await waitUntil(resetEvents))).toBe(
      "shard 0 was reset, with the surviving replica's keys",
    );

    await product.api.resetShard(shard, { force: true });
    await succeeds(product, ['restore', 'rescued', '--no-config']);
    expect(await totals(product, 'ns')).toMatchObject([{ count: 100, sum: 4_950 }]);
  });
});

describe.each(['97c10e5', 'fda9bbf', 'a6631618'])('the state of release %s', FOR_RELEASE, (release) => {
  it('moves to a new deployment, without its cached responses', async () => {
    const states = join(repository, 'test/states', release);
    const held = JSON.parse(readFileSync(join(states, 'held.json'), 'utf8')) as HeldState;
    const stateDir = mkdtempSync(join(folder, 'state-'));
    execFileSync('tar', ['-C', stateDir, '-xzf', join(states, 'state.tar.gz')]);
    await succeeds(await start({ stateDir }), ['export', release]);
    const target = await start();
    await succeeds(target, ['restore', release]);
    for (const { key, type, base64 } of held.kv) {
      const response = await target.admin(`/v1/kv/notes/${key}`);
      const value = Buffer.from(await response.arrayBuffer()).toString('base64');
      expect([key, value, response.headers.get('content-type')]).toEqual([key, base64, type]);
    }
    expect((await target.api.keys('notes')).keys).toHaveLength(held.kv.length + 1);
    expect((await target.api.config()).config).toEqual({
      ...(held.configs[0]?.config as object),
      shards: undefined,
    });
    const { commands = [], replies = [] } = held.format2?.redis ?? {};
    if (commands.length > 0) expect(await redis(target, [...commands], 'redis')).toEqual(replies);
  });
});
