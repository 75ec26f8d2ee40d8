// `backup` in the configuration: to a folder and to miniflare's R2, from there back with `roundel restore`, and what the
// operator sees when it fails.
// @module-tag slow

import { createCipheriv } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'vitest';
import { BACKUP_FILE, backupFile, PARTIAL } from '../../../core/control-plane/backup/backup-files.ts';
import { PIECE_BYTES } from '../../../core/control-plane/backup/schedule.ts';
import { objectId } from '../../../local/workerd/stored-objects.ts';
import { ApiClient, kvPath } from '../../../worker/api/client.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { startService } from '../../support/local/service.ts';
import { startWebhookReceiver } from '../../support/origins/webhook-receiver.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { onMiniflare } from '../../support/product/on-miniflare.ts';
import { type ProductOptions, startProduct, TEST_ADMIN_TOKEN } from '../../support/product/product.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const SMALL = { shards: { count: 2, replicas: 1 as const, regions: ['weur' as const] } };
/** 3.6 s. */
const OFTEN = 0.001;
const MIB = 1024 * 1024;
const SLOW_POLL = { pollMs: 200 };

function temporary({ onTestFinished }: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-backups-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function started({ onTestFinished }: TestContext, options: ProductOptions = {}) {
  const product = await startProduct({ config: SMALL, ...options });
  onTestFinished(() => product.stop());
  return product;
}

/** Values that do not compress. */
function entriesOf(large: number): Map<string, Buffer<ArrayBuffer>> {
  const noise = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16));
  return new Map([
    ['text', Buffer.from('two apples')],
    ...Array.from({ length: large }, (_, i) => [`large-${i}`, noise.update(Buffer.alloc(MIB))] as const),
  ]);
}

async function store(api: ApiClient, entries: ReturnType<typeof entriesOf>): Promise<void> {
  for (const [key, body] of entries) await api.text(kvPath('shop', key), { method: 'PUT', body });
}

async function lastBackup(api: ApiClient, other?: string) {
  const last = async () => (await api.status()).backup?.last;
  await waitUntil(async () => ((await last())?.file ?? other) !== other, SLOW_POLL);
  const { file = '', bytes = 0, pairs = 0 } = (await last()) ?? {};
  return { file, bytes, pairs };
}

/** The keys whose values a fresh deployment has right after `roundel restore`. */
async function restored(
  context: TestContext,
  file: string,
  entries: ReturnType<typeof entriesOf>,
  ...flags: string[]
) {
  const fresh = await started(context);
  context.expect(await roundelAt(fresh)('restore', file, ...flags)).toMatchObject({ status: 0 });
  const right: string[] = [];
  for (const [key, value] of entries) {
    if (value.equals(Buffer.from(await (await fresh.admin(kvPath('shop', key))).arrayBuffer())))
      right.push(key);
  }
  return right;
}

describe('to a folder', () => {
  it('`--backups` gets a file that restores, and the status and metrics name it', async (context) => {
    const { expect } = context;
    const folder = join(temporary(context), 'backups');
    const { api, admin, command, call, token, port } = await startService(context, {
      args: ['--backups', folder],
    });
    expect(command.stderr()).toContain('--backups stays empty until the configuration enables backups');
    expect(await api.status()).not.toHaveProperty('backup');
    await admin('kv/shop/text', 'PUT', 'two apples');
    await admin('config', 'PATCH', '{"backup": {}}');
    await waitUntil(() => readdirSync(folder).some((name) => BACKUP_FILE.test(name)), SLOW_POLL);
    const { file, bytes, pairs: entries } = await lastBackup(api as ApiClient);
    expect([readdirSync(folder), statSync(join(folder, file)).size, entries]).toEqual([[file], bytes, 1]);
    const status = await roundelAt({ url: `http://127.0.0.1:${port}`, adminToken: token })('status');
    expect(status.stdout).toContain(`ago: ${file}, 1 key`);
    const metrics = async () =>
      (await call('/_roundel/metrics', 'GET', '', { Authorization: `Bearer ${token}` })).body;
    await waitUntil(async () => (await metrics()).includes(`roundel_backup_last_size_bytes ${bytes}\n`));
    expect(await metrics()).toContain('roundel_backup_failing 0\n');
    expect(await restored(context, join(folder, file), entriesOf(0))).toEqual(['text']);
  });

  it('continues after a crash, and a lost driver restarts by itself', FOR_RELEASE, async (context) => {
    const { expect } = context;
    const folder = temporary(context);
    const product = await started(context, { backupsFolder: folder });
    const entries = entriesOf(10);
    await store(product.api, entries);
    const driver = join(
      product.stateDir,
      'objects/roundel-PurgeCoordinator',
      objectId('PurgeCoordinator', 'backup-driver'),
    );
    await product.api.status();
    await product.api.metrics();
    expect(existsSync(`${driver}.sqlite`)).toBe(false);

    await product.api.patchConfig({ backup: {} });
    await waitUntil(() => readdirSync(folder).length > 0, { ...SLOW_POLL, pollMs: 10 });
    await product.kill9();
    await product.restart();
    const complete = () => readdirSync(folder).filter((name) => BACKUP_FILE.test(name));
    await waitUntil(() => complete().length > 0, SLOW_POLL);
    const { file, bytes } = await lastBackup(product.api);
    expect(bytes).toBeGreaterThan(PIECE_BYTES);
    expect(await restored(context, join(folder, file), entries)).toEqual([...entries.keys()]);

    await product.kill9();
    expect(existsSync(`${driver}.sqlite`)).toBe(true);
    for (const end of ['', '-wal', '-shm']) rmSync(`${driver}.sqlite${end}`, { force: true });
    await product.restart();
    await waitUntil(() => complete().length === 2, SLOW_POLL);
    expect(complete()[0]).toBe(file);
  });

  it('completes none and deletes none while a restore is unfinished', async (context) => {
    const { expect } = context;
    const folder = temporary(context);
    const { api } = await started(context, {
      backupsFolder: folder,
      config: { ...SMALL, backup: { keep: 1 } },
    });
    const first = await lastBackup(api);
    const id = 'a'.repeat(64);
    await api.beginRestore(id, 0);
    await api.patchConfig({ backup: { everyHours: OFTEN } });
    const { reason } = await waitUntil(async () => (await api.status()).backup?.failure, SLOW_POLL);
    expect(reason).toContain('a restore is unfinished');
    expect(readdirSync(folder).filter((name) => BACKUP_FILE.test(name))).toEqual([first.file]);

    await api.finishRestore(id);
    await waitUntil(() => !existsSync(join(folder, first.file)), SLOW_POLL);
  });

  it(
    'starts over, and reports no failure, if the shards are resized meanwhile',
    FOR_RELEASE,
    async (context) => {
      const { expect } = context;
      const { api, faults } = await started(context, {
        backupsFolder: temporary(context),
        entry: TEST_ENTRY,
      });
      await store(api, entriesOf(0));
      const name = (await api.shards())[0]?.members[0]?.id ?? '';
      await faults('POST', {
        binding: 'SHARD_REPLICA',
        name,
        fault: { type: 'unreachable' },
        methods: ['kvExport'],
      });
      await api.patchConfig({ backup: {} });
      await waitUntil(async () => (await api.status()).backup?.isRunning, SLOW_POLL);
      await api.patchConfig({ shards: { count: 1, cache: { count: 2 } } });
      await waitUntil(async () => (await api.shardJob()).job === null, SLOW_POLL);
      await faults('DELETE');
      const first = await waitUntil(
        async () =>
          (await api.events({ limit: 200 })).events.findLast(({ type }) => type.startsWith('backup-')),
        SLOW_POLL,
      );
      expect(first).toMatchObject({ type: 'backup-completed', detail: { pairs: 1 } });
    },
  );

  it('keeps the newest, leaves other files alone, and loses none while it fails', async (context) => {
    const { expect } = context;
    const root = temporary(context);
    const [folder, away] = [join(root, 'backups'), join(root, 'away')];
    const foreign = ['notes.txt', backupFile('0123456789abcdef', 0)];
    mkdirSync(folder);
    for (const name of foreign) writeFileSync(join(folder, name), '');
    const { api } = await started(context, {
      backupsFolder: folder,
      config: { ...SMALL, backup: { keep: 1 } },
    });
    const first = await lastBackup(api);
    const leftOver = first.file.replace(/-\d{4}(\d{4}T)/, '-2001$1') + PARTIAL;
    writeFileSync(join(folder, leftOver), '');

    renameSync(folder, away);
    await api.patchConfig({ backup: { everyHours: OFTEN } });
    await waitUntil(async () => (await api.status()).backup?.failure != null, SLOW_POLL);
    expect((await api.status()).problems).toContainEqual(
      expect.objectContaining({
        subject: 'backup',
        severity: 'error',
        what: expect.stringMatching(
          `^A backup is overdue by .*failed: cannot .*the folder ${folder} is missing`,
        ),
        todo: expect.stringContaining(first.file),
      }),
    );
    expect(readdirSync(away)).toContain(first.file);

    renameSync(away, folder);
    await waitUntil(() => !existsSync(join(folder, first.file)), SLOW_POLL);
    await api.patchConfig({ backup: { everyHours: 24 } });
    await waitUntil(async () => {
      const { backup, problems } = await api.status();
      const isWell = !problems.some(({ subject }) => subject === 'backup');
      return isWell && `${readdirSync(folder).sort()}` === `${[...foreign, backup?.last?.file].sort()}`;
    }, SLOW_POLL);
  });
});

it('to R2: a backup of several pieces restores, and older ones are deleted', async (context) => {
  const { expect, onTestFinished } = context;
  const { url, runtime, stop } = await onMiniflare({
    entry: 'worker/index.ts',
    config: 'wrangler.toml',
    variables: { ROUNDEL_ADMIN_TOKEN: TEST_ADMIN_TOKEN },
    buckets: ['ROUNDEL_BACKUPS'],
  });
  onTestFinished(stop);
  const bucket = await runtime.getR2Bucket('ROUNDEL_BACKUPS');
  const api = new ApiClient({ baseUrl: `${url}/_roundel`, token: TEST_ADMIN_TOKEN, fetch });
  await api.putConfig(SMALL);
  // R2 compares the sizes of all pieces but the last.
  const entries = entriesOf(17);
  await store(api, entries);
  await api.patchConfig({ backup: { keep: 1 } });
  const { file, bytes } = await lastBackup(api);
  expect(bytes).toBeGreaterThan(2 * PIECE_BYTES);
  const download = join(temporary(context), file);
  writeFileSync(download, Buffer.from((await (await bucket.get(file))?.arrayBuffer()) ?? new ArrayBuffer()));
  expect(await restored(context, download, entries)).toEqual([...entries.keys()]);

  const foreign = file.replace('.jsonl', '.copy.jsonl');
  await bucket.put(foreign, 'x');
  await api.holdBackup(file);
  await api.purge({ namespaces: ['shop'] });
  await api.patchConfig({ backup: { everyHours: OFTEN } });
  await waitUntil(async () => (await api.heldBackups()).losses.some((loss) => loss.file === file), SLOW_POLL);
  await api.releaseBackup(file);
  await waitUntil(async () => (await bucket.head(file)) === null, SLOW_POLL);
  const { objects } = await bucket.list();
  expect(objects.filter(({ key }) => !BACKUP_FILE.test(key)).map(({ key }) => key)).toEqual([foreign]);
  expect(objects.length).toBeGreaterThan(1);
});

it('without a destination, the status, events, metrics and alerts report it', async (context) => {
  const { expect, onTestFinished } = context;
  const webhook = await startWebhookReceiver();
  onTestFinished(webhook.close);
  const config = { ...SMALL, alerts: [{ url: webhook.url }], backup: { everyHours: OFTEN } };
  // A variable is not a bucket.
  const { api } = await started(context, { config, env: { ROUNDEL_BACKUPS: 'backups' } });
  for (const type of ['backup-failed', 'backup-overdue']) {
    await waitUntil(() => webhook.statesOf(type).includes('began'), SLOW_POLL);
  }
  const { ok, backup, problems } = await api.status();
  expect([ok, backup]).toMatchObject([false, { destination: null, last: null, isOverdue: true }]);
  expect(problems.find(({ subject }) => subject === 'backup')).toMatchObject({
    what: expect.stringContaining('no destination is configured'),
    todo: expect.stringContaining('--backups FOLDER'),
    event: expect.any(Number),
  });
  expect((await api.metrics()).match(/^roundel_backup_.*/gm)).toEqual([
    'roundel_backup_failing 1',
    'roundel_backup_overdue 1',
  ]);

  await api.patchConfig({ backup: null });
  await waitUntil(
    async () => (await api.events()).events.some(({ type }) => type === 'backup-stopped'),
    SLOW_POLL,
  );
  expect((await api.status()).problems.map(({ subject }) => subject)).not.toContain('backup');
});
