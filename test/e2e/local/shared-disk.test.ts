// A server that shares a small disk with another program.
// @module-tag slow
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, type TestContext } from 'vitest';
import type { Status } from '../../../core/control-plane/api/status.ts';
import { type SmallSite, smallSite, WITH_SMALL_DISKS } from '../../support/local/small-disk.ts';
import { startWebhookReceiver } from '../../support/origins/webhook-receiver.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const MB = 1e6;
const SLOWLY = { pollMs: 500 };
const OK = { result: 'OK' };
const PAGES = Array.from({ length: 20 }, (_, i) => `/10000/${i}`);

async function startSite(test: TestContext, top = {}, freeBytes = 100 * MB): Promise<SmallSite> {
  const site = await smallSite(test, 1);
  test.onTestFailed(() => console.error(site.log()));
  site.writeConfig('one', { top });
  site.fill(freeBytes);
  await site.start();
  expect(await site.redis('SET', 'session', 'kept')).toEqual(OK);
  return site;
}

const statusOf = async (site: SmallSite): Promise<Status> =>
  JSON.parse((await site.cli('status', '--json')).text);
const isHit = async (site: SmallSite, path: string) => /; hit/.test(await site.cacheStatus(path));

async function cachePages(site: SmallSite): Promise<void> {
  await Promise.all(PAGES.map((path) => waitUntil(() => isHit(site, path), SLOWLY)));
}

it(
  'caches in what is left, and keeps its pages while a temporary file fills the disk',
  WITH_SMALL_DISKS,
  async (test) => {
    const site = await startSite(test, {}, 40 * MB);
    await cachePages(site);
    site.fill();
    await waitUntil(() => site.log().includes('no space left'));
    site.unfill();
    await waitUntil(async () => (await statusOf(site)).ok, SLOWLY);
    for (const path of PAGES) expect(await isHit(site, path), path).toBe(true);
  },
);

it.for([
  ['purge', '--all'],
  ['drain', 'web/spare'],
  ['api', 'DELETE', 'kv/app/session'],
])(
  'gives up the cache of a full disk for %s',
  { ...WITH_SMALL_DISKS, ...FOR_RELEASE },
  async (command, test) => {
    const site = await startSite(test);
    await waitUntil(() => isHit(site, '/2000000/large'), SLOWLY);
    // Idle databases give back their logs, so the other program takes that space too.
    await waitUntil(async () => {
      site.fill();
      await site.cli(...command);
      return site.log().includes('emptied cache');
    }, SLOWLY);
    await waitUntil(async () => (await site.redis('GET', 'other')).result === null, SLOWLY);
  },
);

it('gives up the cache of a full disk for a restart', WITH_SMALL_DISKS, async (test) => {
  const site = await startSite(test);
  await waitUntil(() => isHit(site, '/2000000/large'), SLOWLY);
  site.fill();
  site.writeConfig('two');
  const { isOk, text } = await site.underTraffic(() => site.cli('restart'));
  expect(isOk, text).toBe(true);
  await waitUntil(async () => (await site.call('/version')).body === 'two', SLOWLY);
});

it('gives up the cache for health checks if the disk stays full', {
  ...WITH_SMALL_DISKS,
  ...FOR_RELEASE,
}, async (test) => {
  const site = await smallSite(test, 1);
  site.writeConfig('one', { pool: { health: { path: '/1/health', intervalMs: 1_000 } } });
  await site.start();
  await waitUntil(() => isHit(site, '/2000000/large'), SLOWLY);
  // Visitors keep the files of the cache open.
  await waitUntil(async () => {
    await site.call('/10/visit');
    if (site.log().includes('emptied cache')) return true;
    if (existsSync(join(site.outside, 'state/ballast'))) site.fill();
    return false;
  }, SLOWLY);
  const probes = () => site.fetched.filter((path) => path === '/1/health').length;
  const before = probes();
  await site.underTraffic(() =>
    waitUntil(() => probes() >= before + 10 && site.freeBytes() > 3 * MB, SLOWLY),
  );
});

it.for([20_000, 400_000])(
  'evicts keys of %i bytes instead of refusing a write',
  { ...WITH_SMALL_DISKS, ...FOR_RELEASE },
  async (bytes, test) => {
    const site = await startSite(test, { redis: { maxmemoryPolicy: { app: 'volatile-ttl' } } }, 60 * MB);
    const count = (24 * MB) / bytes;
    const set = (i: number) =>
      site.redis('SET', `key${i}`, `${i}`.padEnd(bytes, `-${i}`), 'EX', `${3_600 + i}`);
    for (let i = 0; i < count; i += 3)
      expect(await Promise.all([i, i + 1, i + 2].map(set)), `${i}`).toEqual([OK, OK, OK]);
    const exists = async (key: string) => (await site.redis('EXISTS', key)).result;
    expect(await Promise.all(['session', 'key0', `key${0.9 * count}`].map(exists))).toEqual([1, 0, 1]);
    expect(site.freeBytes()).toBeGreaterThan(10 * MB);
    expect((await site.cli('events', '--json')).text).not.toContain('disk-full');
  },
);

it.concurrent('pages for refused keys and ends that alert after a stop, which is an event', {
  ...WITH_SMALL_DISKS,
  ...FOR_RELEASE,
}, async (test) => {
  const receiver = await startWebhookReceiver();
  test.onTestFinished(receiver.close);
  const site = await startSite(test, { alerts: [{ url: receiver.url, minSeverity: 'error' }] }, 40 * MB);
  let count = 0;
  await waitUntil(async () => {
    await site.redis('SET', `key${count++}`, 'v'.repeat(200_000));
    return receiver.statesOf('disk-full').length > 0;
  });
  expect((await statusOf(site)).ok).toBe(false);
  expect((await site.metrics()).body).toContain('\nroundel_disk_full 1');

  await site.cli('stop');
  site.unfill();
  await site.start();
  await waitUntil(() => receiver.statesOf('disk-full').includes('ended'));
  expect((await site.cli('events', '--json')).text).toMatch(/^(?=.*disk-full)(?=.*server-started)/s);
});

// An alert ends after a quiet minute, which these two spend together.
it.concurrent.for(['by itself', 'after a stop'])(
  'reports truly on a copy, and ends the alert %s',
  { ...WITH_SMALL_DISKS, ...FOR_RELEASE },
  async (how, test) => {
    const receiver = await startWebhookReceiver();
    test.onTestFinished(receiver.close);
    const site = await startSite(test, {
      alerts: [{ url: receiver.url }],
      backup: { everyHours: 24, keep: 2 },
    });
    await waitUntil(async () => (await statusOf(site)).backup?.last, SLOWLY);
    const { backup } = await statusOf(site);
    await site.cli('stop');
    site.fill();
    await site.start();
    await waitUntil(() => receiver.statesOf('disk-full').length > 0);
    expect(await statusOf(site)).toMatchObject({
      backup,
      shards: { working: 0 },
      problems: [{ subject: 'disk' }],
    });

    if (how === 'after a stop') await site.cli('stop');
    site.unfill();
    if (how === 'after a stop') await site.start();
    await waitUntil(() => receiver.statesOf('disk-full').length > 1);
    expect(receiver.statesOf('disk-full')).toEqual(['began', 'ended']);
    expect((await statusOf(site)).history).toContainEqual(expect.objectContaining({ kind: 'disk-full' }));
  },
);
