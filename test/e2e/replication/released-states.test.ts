// The second promise to users: what they stored with a release opens completely in today's product. Each folder of
// test/states contains the stored state of one release. Those of clusters are opened in test/cluster.
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { heldBy, SINGLE_SERVERS, STATES, testsOfHeldState } from '../../states/held-tests.ts';
import { killDuringMigration } from '../../states/killed-migration.ts';
import { adminCalls } from '../../support/product/admin-calls.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { FOR_RELEASE, forReleaseUnless } from '../../support/runner/tiers.ts';

const UPGRADES = ['upgraded', 'killed during its migration', 'resized'] as const;
/** Later releases store their rows in today's layout, so there is no migration to interrupt. */
const WITH_OLD_ROW_LAYOUT = ['97c10e5', 'fda9bbf'];
/** CI opens each storage format once. It leaves out these states, whose format another one has too. */
const OF_REPEATED_FORMAT = ['2eddb832', '9ea1b20f', 'v0.6.0', 'v0.7.0', 'v0.8.0'];
/** The one state on which CI tries each of the other upgrades. */
const REPEATED_IN_CI = { 'killed during its migration': 'fda9bbf', resized: '97c10e5' };
/** All exports have the same format. */
const OLDEST_EXPORT = 'a6631618';

const optionsOf = (name: string) => (OF_REPEATED_FORMAT.includes(name) ? FOR_RELEASE : {});

for (const name of SINGLE_SERVERS) {
  for (const upgrade of UPGRADES) {
    if (upgrade === 'killed during its migration' && !WITH_OLD_ROW_LAYOUT.includes(name)) continue;
    const options =
      upgrade === 'upgraded' ? optionsOf(name) : forReleaseUnless(name === REPEATED_IN_CI[upgrade]);
    describe(`the state of release ${name}, ${upgrade}`, options, () => testsOf(name, upgrade));
  }
  const file = join(STATES, name, 'export.jsonl.gz');
  if (existsSync(file))
    describe(`the export of release ${name}`, name === OLDEST_EXPORT ? {} : FOR_RELEASE, () =>
      testsOfExport(name, file),
    );
}

function testsOfExport(release: string, file: string): void {
  const held = heldBy(release);
  let product: Product;
  const { call } = adminCalls(() => product);

  beforeAll(async () => {
    product = await startProduct();
    const env = { ...process.env, ROUNDEL_URL: product.url, ROUNDEL_TOKEN: product.adminToken };
    await promisify(execFile)(process.execPath, [join(repository, 'local/cli.ts'), 'restore', file], { env });
  });
  afterAll(() => product?.stop());

  it('restores the configuration', async () => {
    expect((await product.api.config()).config).toEqual(held.configs[0]?.config);
  });

  it('restores every key, and none that was deleted or has expired', async () => {
    for (const { key, type, base64 } of held.kv) {
      const response = await product.admin(`/v1/kv/notes/${key}`);
      const value = Buffer.from(await response.arrayBuffer()).toString('base64');
      expect([key, value, response.headers.get('content-type')]).toEqual([key, base64, type]);
    }
    expect((await product.api.keys('notes')).keys).toHaveLength(held.kv.length + 1);
    expect((await call('/v1/kv/notes/counter')).body).toBe(`${held.counter}`);
    expect((await call('/v1/kv/jobs/cart?group=user-7')).body).toBe('in a group');
  });

  it('restores Redis data of every type', async () => {
    const { body } = await call('/redis/redis/pipeline', {
      method: 'POST',
      json: held.format2?.redis.commands,
    });
    expect(body).toEqual(held.format2?.redis.replies);
  });

  it('restores a held lock, whose next fencing token is higher', async () => {
    const take = () =>
      call('/v1/kv/jobs/report?ttl=60&hold=1', { method: 'PUT', headers: { 'If-None-Match': '*' } });
    expect((await take()).status).toBe(412);
    await call('/v1/kv/jobs/report', { method: 'DELETE' });
    const fence = Number((await take()).headers.get('roundel-fence'));
    expect(fence).toBeGreaterThan(held.format2?.lock.fence ?? Number.NaN);
  });
}

function testsOf(release: string, upgrade: (typeof UPGRADES)[number]): void {
  const held = heldBy(release);
  let stateDir = '';
  let product: Product;
  let writtenMeanwhile: string[] = [];
  const { call } = adminCalls(() => product);

  beforeAll(async () => {
    stateDir = mkdtempSync(join(tmpdir(), 'roundel-released-'));
    execFileSync('tar', ['-C', stateDir, '-xzf', join(STATES, release, 'state.tar.gz')]);
    if (upgrade === 'killed during its migration') writtenMeanwhile = await killDuringMigration(stateDir);
  });
  afterAll(async () => {
    await product?.stop();
    rmSync(stateDir, { recursive: true, force: true });
  });

  if (upgrade === 'killed during its migration') {
    it('contains what was written between the crashes', async () => {
      expect(writtenMeanwhile.length).toBeGreaterThan(0);
      for (const path of writtenMeanwhile) expect((await call(path)).body).toBe(path.repeat(50));
    });
  }

  const start = async () => {
    product = await startProduct({ stateDir });
  };
  testsOfHeldState(held, start, () => product, { isResized: upgrade === 'resized' });

  // This does not depend on shards.
  if (upgrade === 'resized') return;

  it('contains only documents that a new state accepts too', async () => {
    const fresh = await startProduct();
    try {
      for (const { version, config } of held.configs) {
        const put = await fresh.admin('/v1/config', { method: 'PUT', json: config });
        expect([version, put.status]).toEqual([version, 200]);
      }
    } finally {
      await fresh.stop();
    }
  });
}
