// Each bad condition of a server's state against each command that its operator would try, and then the way out.
// @module-tag slow
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { type SmallSite, smallSite, WITH_SMALL_DISKS } from '../../support/local/small-disk.ts';
import { FOR_RELEASE, forReleaseUnless } from '../../support/runner/tiers.ts';
import { deadline, waitUntil } from '../../support/wait-until.ts';

const MB = 1e6;
const VALUE = 'v'.repeat(200_000);
const SLOWLY = { pollMs: 250 };

/** A copy of the sources in which `sessionCookies` has another name. */
const laterRelease = mkdtempSync(join(tmpdir(), 'roundel-later-'));
const LATER = { cache: { laterCookies: ['session'] } };
beforeAll(() => {
  for (const name of readdirSync(repository).filter((one) => !/^(\.|node_modules|test$|dist$)/.test(one)))
    cpSync(join(repository, name), join(laterRelease, name), { recursive: true });
  for (const file of `${execFileSync('grep', ['-rl', 'sessionCookies', laterRelease])}`.trim().split('\n'))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('sessionCookies', 'laterCookies'));
  symlinkSync(join(repository, 'node_modules'), join(laterRelease, 'node_modules'));
});
afterAll(() => rmSync(laterRelease, { recursive: true, force: true }));

const cli = (site: SmallSite, ...args: string[]) =>
  site.cli(...args).then(({ isOk, text }) => (isOk ? 'ok' : text));
const redis = (site: SmallSite, wanted: unknown, ...words: string[]) =>
  site.redis(...words).then((reply) => (reply.result === wanted ? 'ok' : JSON.stringify(reply)));

/** Each resolves with "ok", or with what it said. They run in this order. */
const COMMANDS = {
  visit: (site) => site.call('/10/page').then(({ status, body }) => (status === 200 ? 'ok' : body)),
  write: (site) => redis(site, 'OK', 'SET', 'new', VALUE.repeat(8)),
  read: (site) => redis(site, 'kept', 'GET', 'session'),
  delete: (site) => redis(site, 1, 'DEL', 'spare'),
  'delete a field': (site) => redis(site, 1, 'HDEL', 'hash', 'a'),
  purge: (site) => cli(site, 'purge', '--all'),
  export: (site) => cli(site, 'export', 'export.jsonl.gz'),
  'change the configuration': (site) => cli(site, 'drain', 'web/spare'),
  restart: (site) => site.underTraffic(() => cli(site, 'restart')),
  stop: (site) => cli(site, 'stop'),
  start: (site) => site.start().then(() => 'ok', String),
} satisfies Record<string, (site: SmallSite) => Promise<string>>;

interface Condition {
  /** The server runs before and after it. */
  cause(site: SmallSite): Promise<unknown>;
  /** What `status` says. */
  readonly status: RegExp;
  /** All other commands work. */
  readonly refuses: Partial<Record<keyof typeof COMMANDS, RegExp>>;
  /** Afterwards the server runs, and accepts keys. */
  recover(site: SmallSite): Promise<unknown>;
}

/** Twice what the disk holds, inline and in chunks. */
async function visitPages(site: SmallSite): Promise<void> {
  for (let i = 0; i < 100; i++) {
    const responses = await Promise.all([200_000, 500_000].map((bytes) => site.call(`/${bytes}/${i}`)));
    expect(responses.map(({ status }) => status)).toEqual([200, 200]);
  }
}

/** Resolves with the number of keys that fit. */
async function writeKeys(site: SmallSite, prefix: string): Promise<number> {
  // A refusal compacts the log, after which a few more fit.
  const isInTime = deadline();
  for (let count = 0, refusals = 0; ; isInTime()) {
    const { error } = await site.redis('SET', `${prefix}${count}`, VALUE);
    if (error === undefined) count++;
    else if (!error.startsWith('OOM')) throw new Error(error);
    else if (++refusals === 10) return count;
  }
}

const isCached = async (site: SmallSite, path: string): Promise<boolean> => {
  const before = site.fetched.length;
  await site.call(path);
  return site.fetched.length === before;
};

/** Requests new pages until the `Cache-Status` of one ends so. Resolves with its path. */
async function missUntil(site: SmallSite, end: string): Promise<string> {
  let path = '';
  await waitUntil(async () => {
    path = `/200000/miss-${site.fetched.length}`;
    return (await site.cacheStatus(path)).endsWith(`fwd-status=200; ${end}`);
  }, SLOWLY);
  return path;
}

async function whileStopped(site: SmallSite, action: () => unknown): Promise<void> {
  await site.cli('stop');
  await action();
  await site.start();
}

const isFull = /disk.* full/;
const shardCommands = (refusal: RegExp) => ({
  write: refusal,
  read: refusal,
  delete: refusal,
  'delete a field': refusal,
  export: refusal,
});

const CONDITIONS: Record<string, Condition> = {
  'full of pages': {
    async cause(site) {
      await visitPages(site);
      expect(site.log()).not.toContain('emptied cache');
      expect(site.freeBytes()).toBeGreaterThan(40 * MB);
      expect(site.freeBytes()).toBeLessThan(90 * MB);
      for (const path of ['/200000/new', '/500000/new']) await waitUntil(() => isCached(site, path), SLOWLY);
      await missUntil(site, 'stored');
    },
    status: /^(?!.*disk that holds).*\S/s,
    refuses: {},
    // Without the reserve, as release 0.5.0 leaves a disk. The server finds its own way out.
    async recover(site) {
      await visitPages(site);
      await whileStopped(site, site.fill);
      await waitUntil(() => site.log().includes('restarted'));
      expect(await COMMANDS.read(site)).toBe('ok');
      site.unfill();
    },
  },
  'full of keys': {
    async cause(site) {
      await visitPages(site);
      // Three replicas of these need the space of the pages.
      expect((await writeKeys(site, 'key')) * VALUE.length).toBeGreaterThan(15 * MB);
      expect(site.log()).toContain('emptied cache');
      expect(site.freeBytes()).toBeGreaterThan(25 * MB);
      // The header precedes the fill, which may still find room, and which the next request may share.
      await waitUntil(async () => !(await isCached(site, await missUntil(site, 'detail=disk-full'))), SLOWLY);
    },
    status: /nearly full/,
    refuses: { write: /OOM.*disk/ },
    async recover(site) {
      const count = await writeKeys(site, 'more');
      expect(await site.redis('DEL', ...Array.from({ length: 60 }, (_, i) => `key${i}`))).toEqual({
        result: 60,
      });
      await waitUntil(async () => (await redis(site, 'OK', 'SET', `more${count}`, VALUE)) === 'ok', SLOWLY);
    },
  },
  'filled by another program': {
    cause: (site) => whileStopped(site, site.fill),
    status: /disk that holds .* is full/,
    refuses: {
      ...shardCommands(isFull),
      purge: isFull,
      'change the configuration': isFull,
      restart: /no space left.*keeps serving/i,
    },
    async recover(site) {
      // Health checks take the copy's epoch beyond that of the state.
      await whileStopped(site, () => site.writeConfig('two', { pool: { health: { path: '/1/health' } } }));
      await waitUntil(async () => /web\/a +healthy/.test((await site.cli('health')).text), SLOWLY);
      expect((await site.call('/version')).body).toBe('two');
      site.unfill();
      const seen = new Set<string>();
      await waitUntil(
        async () =>
          seen.add(await site.call('/version').then(({ body }) => body, String)) &&
          site.log().includes('restarted'),
      );
      expect([...seen]).toEqual(['two']);
      const { versions } = JSON.parse((await site.cli('config', 'history', '--json')).text);
      expect(versions).toMatchObject([{ version: 3 }, { version: 2 }, { version: 1 }]);
      await waitUntil(() => isCached(site, '/10/again'), SLOWLY);
      await waitUntil(async () => (await site.cli('status')).isOk, SLOWLY);
    },
  },
  'read-only': {
    // The running processes keep their way to the files below the new mount.
    cause: (site) => site.asRoot('mount --bind state state && mount -o remount,bind,ro state'),
    status: /state cannot be written: read-only/,
    refuses: { restart: /read-only.*keeps serving/i, start: /Cannot write the state directory.*read-only/i },
    async recover(site) {
      // As after a run as root.
      await site.asRoot('umount state && chmod a-w state/objects/*PurgeCoordinator/[0-9a-f]*.sqlite');
      await site.start();
      await waitUntil(
        async () => /sqlite cannot be written: permission/.test((await site.cli('status')).text),
        SLOWLY,
      );
      await site.asRoot('chmod -R u+w state');
      expect([await COMMANDS.restart(site), await COMMANDS.purge(site)]).toEqual(['ok', 'ok']);
      await waitUntil(async () => (await site.cli('status')).isOk, SLOWLY);
    },
  },
  'with an unknown field': {
    async cause(site) {
      await whileStopped(site, () => site.install(laterRelease));
      await site.cli(
        'config',
        'put',
        site.writeConfig('later', { ...LATER, file: join(site.folder, 'other.json') }),
      );
      site.install(repository);
    },
    status: /differs/,
    refuses: { restart: /laterCookies.*keeps serving/, start: /laterCookies.*stored-config\.json/ },
    async recover(site) {
      expect(readFileSync(join(site.outside, 'state/stored-config.json'), 'utf8')).toContain('"later"');
      site.writeConfig('two');
      await site.start();
      // An upgrade, and its rollback together with the file.
      for (const [release, version, more] of [
        [laterRelease, 'later', LATER],
        [repository, 'two', {}],
      ] as const) {
        site.install(release);
        site.writeConfig(version, more);
        expect([await COMMANDS.restart(site), (await site.call('/version')).body]).toEqual(['ok', version]);
      }
    },
  },
};

/** One row for the disk's own limit, one for a start without room, and one for a rollback. */
const IN_CI = ['full of keys, with 1', 'filled by another program, with 1', 'with an unknown field, with 3'];

for (const [state, condition] of Object.entries(CONDITIONS)) {
  for (const processes of [1, 3]) {
    const row = `${state}, with ${processes}`;
    it(
      `a state that is ${row} processes`,
      { ...WITH_SMALL_DISKS, ...forReleaseUnless(IN_CI.includes(row)) },
      (test) => recoversFrom(condition, processes, test),
    );
  }
}

async function recoversFrom(condition: Condition, processes: number, test: TestContext): Promise<void> {
  const site = await smallSite(test, processes);
  test.onTestFailed(() => console.error(site.log()));
  await site.start();
  await site.redis('MSET', 'session', 'kept', 'spare', 'x');
  await site.redis('HSET', 'hash', 'a', '1', 'b', '2');
  await condition.cause(site);
  await waitUntil(async () => condition.status.test((await site.cli('status')).text), SLOWLY);
  for (const [name, run] of Object.entries(COMMANDS)) {
    // Idle databases release their logs, and closed ones even more.
    if (name === 'write' && condition === CONDITIONS['full of keys']) await writeKeys(site, 'last');
    expect(await run(site), name).toMatch(condition.refuses[name as keyof typeof COMMANDS] ?? /^ok$/);
  }
  await condition.recover(site);
  await waitUntil(async () => (await COMMANDS.write(site)) === 'ok', SLOWLY);
  expect(await COMMANDS.read(site)).toBe('ok');
}

it('gives up the cache for keys on a disk that another program fills, stops backups at the reserve, and reuses a flush', {
  ...WITH_SMALL_DISKS,
  ...FOR_RELEASE,
}, async (test) => {
  const site = await smallSite(test, 1);
  test.onTestFailed(() => console.error(site.log()));
  const shards = { count: 2, cache: { count: 2, replicas: 1 } };
  site.writeConfig('one', { top: { shards } });
  await site.start();
  await site.redis('SET', 'session', 'kept');
  await visitPages(site);
  site.fill();
  await waitUntil(
    async () =>
      (await COMMANDS.write(site)) && site.freeBytes() > 10 * MB && (await COMMANDS.read(site)) === 'ok',
    SLOWLY,
  );
  site.unfill();
  await waitUntil(() => isCached(site, '/200000/again'), SLOWLY);

  // Deleted cache files take space until workerd closes them. Freed later, that would make room for the backup.
  const visibleBytes = () => Number.parseInt(`${execFileSync('du', ['-sB1', `${site.outside}/.`])}`, 10);
  await waitUntil(() => site.freeBytes() + visibleBytes() > 110 * MB, SLOWLY);
  const count = await writeKeys(site, 'key');
  // This is well within the reserve of about 35 MB. Less could fill the disk: the six databases still grow by up to
  // 15 MB that they were granted before, mostly when their write-ahead logs are checkpointed.
  site.fill(Math.min(25 * MB, site.freeBytes()));
  const many = Array.from({ length: 40 }, (_, i) => `many${i}`);
  expect((await site.redis('MSET', ...many.flatMap((key) => [key, VALUE]))).error).toMatch(/^OOM/);
  expect(await site.redis('EXISTS', ...many)).toEqual({ result: 0 });
  site.writeConfig('one', { top: { shards, backup: { everyHours: 24, keep: 1 } } });
  await site.cli('reload');
  await waitUntil(
    async () => (await site.cli('status')).text.includes('is on the disk of the state'),
    SLOWLY,
  );
  expect(await site.redis('FLUSHDB')).toEqual({ result: 'OK' });
  for (let i = 0; i < count / 2; i++)
    await waitUntil(async () => (await redis(site, 'OK', 'SET', `key${i}`, VALUE)) === 'ok', SLOWLY);

  // The manual's way to shrink the files.
  await site.redis('FLUSHDB');
  await site.redis('SET', 'session', 'kept');
  const resets = [0, 1].map((shard) => `shards rebirth ${shard} --lose-data --force`);
  for (const line of ['export all.jsonl.gz', ...resets, 'restore all.jsonl.gz'])
    expect(await cli(site, ...line.split(' '))).toBe('ok');
  expect([site.freeBytes() > 65 * MB, await COMMANDS.read(site)]).toEqual([true, 'ok']);
});

it('starts when another program has used up the inodes', {
  ...WITH_SMALL_DISKS,
  ...FOR_RELEASE,
}, async (test) => {
  const site = await smallSite(test, 1);
  await site.start();
  await site.redis('SET', 'session', 'kept');
  await whileStopped(site, () =>
    site.asRoot(
      'mount -o remount,nr_inodes=500 --options-mode ignore . && mkdir other && seq -f other/%g 500 | xargs touch; rm other/?',
    ),
  );
  expect([await COMMANDS.visit(site), await COMMANDS.read(site)]).toEqual([
    'ok',
    expect.stringMatching(isFull),
  ]);
  expect(await COMMANDS.restart(site)).toMatch(/no space left.*keeps serving/i);
  await site.asRoot('rm -r other');
  await waitUntil(async () => (await COMMANDS.read(site)) === 'ok', SLOWLY);
});
