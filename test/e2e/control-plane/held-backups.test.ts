// After a shard reset or a flush, the last good backup outlasts retention until it is restored or released.
// @module-tag slow
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'vitest';
import { BACKUP_FILE } from '../../../core/control-plane/backup/backup-files.ts';
import { objectId } from '../../../local/workerd/stored-objects.ts';
import { kvPath } from '../../../worker/api/client.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { startProduct } from '../../support/product/product.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** 3.6 s. */
const OFTEN = 0.001;
const SLOW_POLL = { pollMs: 200 };
const KEY = kvPath('shop', 'cart');

/** A deployment with one key, and one backup of it. The next is due in a day. */
async function backedUp({ onTestFinished }: TestContext, count = 1, keys: readonly string[] = []) {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-backups-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const product = await startProduct({
    backupsFolder: folder,
    config: { shards: { count, replicas: 1, regions: ['weur'] } },
  });
  onTestFinished(() => product.stop());
  const { api } = product;
  const files = () => readdirSync(folder).filter((name) => BACKUP_FILE.test(name));
  const last = () => waitUntil(async () => (await api.status()).backup?.last?.file, SLOW_POLL);
  /** Returns once a backup that began after this call has been deleted in its turn. */
  const rotate = async () => {
    const before = await last();
    await api.patchConfig({ backup: { everyHours: OFTEN, keep: 1 } });
    const next = await waitUntil(() => files().find((name) => name > before), SLOW_POLL);
    await waitUntil(() => !files().includes(next), SLOW_POLL);
  };
  await api.text(KEY, { method: 'PUT', body: 'two apples' });
  if (keys.length > 0)
    await api.batch(
      'app',
      keys.map((key) => ({ op: 'put', key, value: 'old' })),
    );
  await api.patchConfig({ backup: { keep: 1 } }, { wait: true });
  return { product, api, folder, files, last, rotate, good: await last(), roundel: roundelAt(product) };
}

it('stays through lost objects and failed or partial restores, until its own restore has a backup', async (context) => {
  const { expect } = context;
  const { product, api, folder, files, rotate, good, roundel } = await backedUp(context);
  expect(await api.status()).not.toHaveProperty('heldBackups');
  await api.resetShard(0, { force: true });
  await api.resetShard(0, { force: true });

  await product.kill9();
  for (const [kind, name] of [
    ['PurgeCoordinator', 'backup-driver'],
    ['Directory', 'directory'],
  ] as const) {
    const path = join(product.stateDir, `objects/roundel-${kind}`, `${objectId(kind, name)}.sqlite`);
    rmSync(path);
    for (const end of ['-wal', '-shm']) rmSync(path + end, { force: true });
  }
  await product.restart();

  const abandoned = 'a'.repeat(64);
  await api.beginRestore(abandoned, 0);
  await api.finishRestore(abandoned);
  await api.beginReplacing(abandoned, 0);
  expect(await roundel('shards', 'cancel')).toMatchObject({ status: 0 });
  const later = join(folder, 'later.jsonl');
  expect(await roundel('export', later)).toMatchObject({ status: 0 });
  expect(await roundel('restore', later, '--no-config')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining(good),
  });
  expect(await roundel('restore', join(folder, good), '--dry-run')).toMatchObject({ status: 0 });
  expect(await roundel('restore', join(folder, good), '--namespace', 'shop')).toMatchObject({ status: 0 });
  await rotate();
  expect(files()).toContain(good);
  expect((await api.status()).problems.filter(({ subject }) => subject === 'restore')).toMatchObject([
    { severity: 'error', what: expect.stringContaining(good) },
  ]);

  expect(await roundel('restore', join(folder, good), '--replace', '--no-config')).toMatchObject({
    status: 0,
  });
  expect(await api.status()).not.toHaveProperty('heldBackups');
  await waitUntil(() => !files().includes(good), SLOW_POLL);
  expect((await api.status()).backup?.last?.pairs).toBe(1);
});

it(
  'is held after a reset with `keep` but not after that of a cache shard, and can be released',
  FOR_RELEASE,
  async (context) => {
    const { expect } = context;
    const { api, files, rotate, good, roundel } = await backedUp(context);
    await api.resetShard(1, { force: true });
    await expect(api.releaseBackup(good)).rejects.toMatchObject({ code: 'not-found' });
    await api.resetShard(0, { force: true, keep: true });
    await waitUntil(async () => (await api.shardJob()).job === null, SLOW_POLL);
    await rotate();
    expect(files()).toContain(good);
    expect((await api.status()).heldBackups).toMatchObject([{ file: good, shard: 0, isKept: true }]);
    expect((await roundel('backups', 'held')).stdout).toContain(good);

    expect(await roundel('backups', 'release', good)).toMatchObject({ status: 0 });
    expect(await api.status()).not.toHaveProperty('heldBackups');
    await waitUntil(() => !files().includes(good), SLOW_POLL);
  },
);

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);

it('is held after a flush until the namespace is restored, and by hand until it is released', async (context) => {
  const { expect } = context;
  const { product, api, folder, files, rotate, good, roundel } = await backedUp(context, 2, KEYS);
  const problems = async () => (await api.status()).problems.filter(({ subject }) => subject !== 'host');
  expect(await problems()).toEqual([]);
  const headers = { authorization: `Bearer ${product.adminToken}` };
  await fetch(`${product.url}/_roundel/redis/app`, { method: 'POST', headers, body: '["FLUSHALL"]' });
  await api.batch(
    'app',
    KEYS.map((key) => ({ op: 'put', key: `new-${key}`, value: 'new' })),
  );
  await rotate();
  expect(files()).toContain(good);
  expect(await problems()).toMatchObject([
    {
      severity: 'warning',
      what: expect.stringContaining(good),
      todo: expect.stringContaining('--namespace app`'),
    },
  ]);
  expect((await api.heldBackups()).losses).toMatchObject([
    { file: good, namespace: 'app', keys: 60, lost: 60 },
  ]);
  expect(await api.text('/v1/events')).toContain('"namespaceNames":"app, app--db1, ');

  expect(await roundel('backups', 'hold', good.replace('Z', '0Z'))).toMatchObject({ status: 1 });
  expect(await roundel('backups', 'hold', good.replace(/-\d{4}(?=\d{4}T)/, '-1999'))).toMatchObject({
    status: 1,
  });
  expect(await roundel('backups', 'hold', join(folder, good))).toMatchObject({ status: 0 });
  expect(await roundel('restore', join(folder, good), '--namespace', 'app')).toMatchObject({ status: 0 });
  expect(await problems()).toEqual([]);
  await rotate();
  expect(await api.heldBackups()).toMatchObject({ losses: [], manual: [good] });
  expect(files()).toContain(good);
  expect(await roundel('backups', 'release', good)).toMatchObject({ status: 0 });
  await waitUntil(() => !files().includes(good), SLOW_POLL);
});

it('restores the slots of a lost shard alone, also after a resize', async (context) => {
  const { expect } = context;
  const { api, folder, good, roundel } = await backedUp(context, 2, KEYS);
  const values = async () =>
    (
      await api.batch(
        'app',
        KEYS.map((key) => ({ op: 'get', key })),
      )
    ).map(({ value }) => value);
  const restore = async (...flags: string[]) => roundel('restore', join(folder, good), '--json', ...flags);
  await api.resetShard(1, { force: true });
  const expected = (
    await waitUntil(() => values().then((all) => (all.includes(undefined) ? all : undefined)))
  ).map(
    // Of the healthy shard, every other key is deleted. Every fourth key is written again.
    (value, i) => (i % 4 === 0 ? 'newer' : value !== undefined && i % 2 === 1 ? undefined : 'old'),
  );
  const lost = (await values()).flatMap((value, i) => (value === undefined ? [expected[i]] : []));
  await api.batch(
    'app',
    KEYS.flatMap((key, i) =>
      expected[i] === 'old' ? [] : [expected[i] ? { op: 'put', key, value: 'newer' } : { op: 'delete', key }],
    ),
  );
  await api.patchConfig({ shards: { count: 3, cache: { count: 2 } } });
  await waitUntil(async () => (await api.shardJob()).job === null, SLOW_POLL);
  const [problem] = (await api.status()).problems;
  expect(problem?.todo).toContain('`roundel restore FILE --shard 1`');

  expect(await restore('--shard', '7')).toMatchObject({ status: 1 });
  expect(await restore('--shard', '1', '--replace')).toMatchObject({ status: 1 });
  const kept = lost.filter((value) => value === 'newer').length;
  expect([kept > 0, expected.includes(undefined)]).toEqual([true, true]);
  expect(JSON.parse((await restore('--shard', '1', '--dry-run')).stdout)).toMatchObject({ kept });
  expect(await api.status()).toHaveProperty('heldBackups');
  expect(JSON.parse((await restore('--shard', '1')).stdout)).toMatchObject({
    kept,
    differing: kept,
    shards: [1],
  });
  expect(await values()).toEqual(expected);
  expect((await api.status()).problems.filter(({ subject }) => subject === 'restore')).toMatchObject([
    { severity: 'warning', what: expect.stringContaining(`skipped at least ${kept} keys`) },
  ]);

  const { differingKeys } = JSON.parse((await restore('--shard', '1')).stdout);
  await api.batch(
    'app',
    differingKeys.map(({ key }: { key: string }) => ({ op: 'delete', key })),
  );
  expect(JSON.parse((await restore('--shard', '1')).stdout)).toMatchObject({ written: kept, differing: 0 });
  expect(await api.status()).not.toHaveProperty('heldBackups');
});

it(
  'stays after a flush whose keys are written again, also through a restore that skips them',
  FOR_RELEASE,
  async (context) => {
    const { expect } = context;
    const { api, folder, files, rotate, good, roundel } = await backedUp(context, 1, [
      'same',
      'changed',
      'expiring',
    ]);
    await api.purge({ namespaces: ['app'] });
    await api.batch('app', [
      { op: 'put', key: 'same', value: 'old' },
      { op: 'put', key: 'changed', value: 'new' },
      { op: 'put', key: 'expiring', value: 'old', ttl: 3_600 },
    ]);
    await waitUntil(async () => (await api.heldBackups()).losses.length > 0);
    expect(await roundel('restore', join(folder, good), '--namespace', 'app')).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('in the file\n  app  changed\n  app  expiring\nTo get'),
      stderr: expect.stringContaining(`${good} is held`),
    });
    await rotate();
    expect(files()).toContain(good);
    await roundel('restore', join(folder, good), '--namespace', 'app', '--replace');
    expect((await api.heldBackups()).losses.filter(({ isFlushed }) => isFlushed)).toEqual([]);
  },
);

it('counts in a dry run what a restore would discard, overwrite and skip', FOR_RELEASE, async (context) => {
  const { expect } = context;
  const { api, folder, good, roundel } = await backedUp(context, 2, KEYS);
  await api.batch(
    'app',
    KEYS.slice(0, 20).map((key) => ({ op: 'delete', key })),
  );
  await api.batch(
    'app',
    ['a', 'b', 'c'].map((key) => ({ op: 'put', key, value: 'new' })),
  );
  await api.text(kvPath('app', 'key-1'), { method: 'PUT', query: { group: 'g' }, body: 'new' });
  await api.text(kvPath('grouped', 'a'), { method: 'PUT', query: { group: 'g' }, body: 'new' });
  const counts = async (...flags: string[]) =>
    JSON.parse((await roundel('restore', join(folder, good), '--dry-run', '--json', ...flags)).stdout);
  expect(await counts('--replace')).toMatchObject({ live: 61, discarded: 5, overwritten: 41 });
  expect(await counts('--namespace', 'app', '--replace')).toMatchObject({ discarded: 4, overwritten: 40 });
  expect(await counts('--namespace', 'app')).toMatchObject({ live: 60, kept: 40 });
  expect((await api.keys('app', { limit: 100 })).keys).toHaveLength(43);
});
