// After a shard reset, the last good backup outlasts retention until it is restored or released.
// @module-tag slow
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'vitest';
import { BACKUP_FILE } from '../../core/backup/backup-files.ts';
import { objectId } from '../../local/workerd/stored-objects.ts';
import { kvPath } from '../../worker/api/client.ts';
import { startProduct } from '../support/product.ts';
import { roundelAt } from '../support/roundel-command.ts';
import { waitUntil } from '../support/wait-until.ts';

/** 3.6 s. */
const OFTEN = 0.001;
const SLOW_POLL = { pollMs: 200 };
const KEY = kvPath('shop', 'cart');

/** A deployment with one key, and one backup of it. The next is due in a day. */
async function backedUp({ onTestFinished }: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-backups-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const product = await startProduct({
    backupsFolder: folder,
    config: { shards: { count: 1, replicas: 1, regions: ['weur'] } },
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
  await api.patchConfig({ backup: { keep: 1 } });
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

it('is held after a reset with `keep` but not after that of a cache shard, and can be released', async (context) => {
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
});
