// Changing the configuration from the command line: warnings, diffs, versions, backends, and the check without an edge.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { REDACTED } from '../../../core/config/secrets.ts';
import { addBackend } from '../../../local/admin/backends.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { runAdmin } from '../../support/product/admin-in-process.ts';
import { type Product, startProduct } from '../../support/product/product.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-cli-config-'));
const A = { id: 'a', url: 'http://127.0.0.1:1' };
const B = { id: 'b', url: 'http://127.0.0.1:2' };
const site = (backends: readonly object[] = [A], route: object = {}) => ({
  pools: { web: { backends } },
  routes: [{ id: 'all', pool: 'web', ...route }],
});

let product: Product;
let version = 0;
const roundel = (...args: string[]) => runAdmin(...args, '--url', product.url, '--token', product.adminToken);
const backendsInUse = async () => (await product.api.config()).config.pools?.web?.backends;

function file(content: object | string): string {
  const path = join(folder, 'my.json');
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

beforeAll(async () => {
  product = await startProduct({ env: { ROUNDEL_READ_TOKEN: 'read', ORIGIN_KEY: 'hush' } });
});
beforeEach(async () => {
  ({ version } = await product.api.putConfig(site()));
});
afterAll(async () => {
  rmSync(folder, { recursive: true, force: true });
  await product.stop();
});

it.each([
  [['explain'], '/about', () => `${product.url}/about`],
  [['purge', 'http://shop.test/a'], '/p/1', () => `${product.url}/p/1`],
  [['purge', '--dry-run', '--prefix'], '/p/', () => `${product.url}/p/`],
  [['purge'], 'shop.test/a?b&c', () => "'http://shop.test/a?b&c'"],
])('%j with %s shows the full URL to type', async (args, typed, full) => {
  const { status, stdout, stderr } = await roundel(...args, typed, '--json');
  expect([status, stderr]).toEqual([1, expect.stringContaining(full())]);
  expect(JSON.parse(stdout).error).toMatchObject({ code: 'invalid', errors: [expect.anything()] });
});

describe('warnings', () => {
  const off = () => file(site([{ ...A, state: 'disabled' }]));

  it.each([
    ['config check', () => ['config', 'check', off()]],
    ['config check --offline', () => ['config', 'check', off(), '--offline']],
    ['config diff', () => ['config', 'diff', off()]],
    ['config put', () => ['config', 'put', off()]],
    ['disable', () => ['disable', 'web/a']],
    ['drain', () => ['drain', 'web/a', '--json']],
    ['backend remove', () => ['backend', 'remove', 'web/a']],
    ['api', () => ['api', 'DELETE', 'pools/web/backends/a']],
  ])('%s warns that the last backend is gone', async (_, args) => {
    expect(await roundel(...args())).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/^warning: pools\.web\.backends: [^\n]*503[^\n]*\n$/),
    });
  });

  it('are absent while a backend remains', async () => {
    await product.api.putConfig(site([A, B]));
    expect(await roundel('disable', 'web/a')).toMatchObject({ status: 0, stderr: '' });
  });

  it('suggest --prefix for a purge with a wildcard', async () => {
    expect((await roundel('purge', 'http://shop.test/a/*')).stderr).toMatch(
      /--prefix '?http:\/\/shop.test\/a\/'?\n$/,
    );
    expect((await roundel('purge', 'http://shop.test/a/')).stderr).toBe('');
  });
});

describe('config check without an edge', () => {
  const check = async (path: string, ...flags: string[]) => {
    const { status, stdout, stderr } = await roundel('config', 'check', path, '--json', ...flags);
    const { valid, errors, warnings } = JSON.parse(stdout);
    return {
      status,
      valid,
      errors,
      warnings,
      stderr,
    };
  };

  it.each([
    ['a good file with comments', `// ours\n${JSON.stringify(site())}`, true],
    [
      'an access rule behind a catch-all',
      {
        routes: [
          { id: 'all', respond: { body: '' } },
          { id: 'admin', allow: ['10.0.0.0/8'], respond: { body: '' } },
        ],
      },
      true,
    ],
    ['a reserved binding', site([{ ...A, binding: 'DIRECTORY' }]), true],
    ['bad fields', site([{ id: 'a' }, { ...B, wieght: 2 }], { pool: 'none' }), false],
    ['a field given twice', '{"routes":[],"routes":[]}', false],
    ['a syntax error', '{"routes": [}', false],
    ['an empty file', '', false],
    ['a file that is too large', `${' '.repeat(2 ** 20)}{}`, false],
    ['a redacted secret', site([A], { request: { setHeaders: { 'x-key': REDACTED } } }), false],
  ])('agrees with the edge on %s', async (_, content, valid) => {
    const online = await check(file(content));
    expect(online.valid).toBe(valid);
    expect(await check(file(content), '--offline')).toEqual(online);
  });

  it.each([
    ['{"routes": [}', 'is not JSON: line 1 column 13'],
    [`${' '.repeat(2 ** 20)}{}`, 'the limit is 1048576'],
  ])('refuses what the edge cannot read (%#)', async (content, message) => {
    for (const flags of [[], ['--offline']]) {
      const { status, stdout, stderr } = await roundel('config', 'check', file(content), ...flags);
      expect([status, stdout + stderr]).toEqual([1, expect.stringContaining(message)]);
    }
  });

  it('is suggested to the read token', async () => {
    const ended = await runAdmin('config', 'check', file(site()), '--url', product.url, '--token', 'read');
    expect([ended.status, ended.stderr]).toEqual([
      1,
      expect.stringMatching(/admin token.*my\.json --offline/),
    ]);
  });

  it('lists what needs the deployment, and does not warn of it', async () => {
    const pools = { web: { backends: [{ ...A, binding: 'SHOP' }], affinity: { type: 'cookie' } } };
    const path = file({ ...site(), pools, shards: { count: 2 } });
    const { status, stdout, stderr } = await runAdmin('config', 'check', path, '--offline');
    expect([status, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(
      /is valid\nNot checked without an edge:\n.*bindings SHOP\n.*ROUNDEL_AFFINITY_SECRET.*`shards`/s,
    );
  });

  it('lists the upgrade steps of a file from the last release, as the edge does', async () => {
    const path = file(site([A, { ...B, priority: 1 }]));
    const runs = [
      (...flags: string[]) => runAdmin('config', 'check', path, '--offline', ...flags),
      (...flags: string[]) => roundel('config', 'check', path, ...flags),
    ];
    for (const run of runs) {
      expect(await run()).toMatchObject({ status: 0, stdout: expect.stringContaining('#ejection') });
      expect(JSON.parse((await run('--json')).stdout).upgradeSteps).toMatchObject([{ section: 'ejection' }]);
    }
  });

  it('leaves to the edge whether a secret exists', async () => {
    const path = file(site([A], { request: { setHeaders: { 'x-key': { secret: 'MISSING' } } } }));
    expect(await runAdmin('config', 'check', path, '--offline')).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('MISSING'),
      stderr: '',
    });
    expect(await roundel('config', 'check', path)).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/x-key.*MISSING/),
    });
  });

  it('is not a substitute for an edge that was named', async () => {
    const ended = await runAdmin('config', 'check', file(site()), '--url', A.url, '--token', 't');
    expect(ended).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringContaining('No edge responds'),
    });
  });
});

describe('config put', () => {
  it('prints what it changes, or that it changes nothing', async () => {
    const path = file(site([{ ...A, priority: 1 }]));
    const inUse = `Configuration ${version + 1} is in use`;
    expect((await roundel('config', 'put', path)).stdout).toBe(
      `pools.web.backends[a].priority\n  - (none)\n  + 1\n${inUse}\n`,
    );
    expect((await roundel('config', 'put', path)).stdout).toBe(`No changes. ${inUse}\n`);
    expect((await roundel('config', 'rollback', String(version))).stdout).toMatch(
      /^[^\n]*priority\n {2}- 1\n/,
    );
  });

  it('prints a secret reference as it is written', async () => {
    const path = file(site([A], { request: { setHeaders: { 'x-key': { secret: 'ORIGIN_KEY' } } } }));
    const { stdout } = await roundel('config', 'put', path);
    expect([stdout.includes('{"secret":"ORIGIN_KEY"}'), stdout.includes('hush')]).toEqual([true, false]);
  });

  it('names a changed secret without its value', async () => {
    for (const secret of ['first-secret', 'second-secret']) {
      const path = file(site([A], { request: { setHeaders: { 'x-key': secret } } }));
      const { stdout } = await roundel('config', 'put', path);
      expect([stdout.includes('x-key'), stdout.includes('-secret')]).toEqual([true, false]);
    }
    const { stdout } = await roundel('config', 'history');
    expect([stdout.includes('x-key'), stdout.includes('-secret')]).toEqual([true, false]);
  });

  it('does not overwrite a newer version with --if-version, or with a file of get --with-version', async () => {
    const plain = await roundel('config', 'get');
    expect([JSON.parse(plain.stdout), plain.stderr]).toEqual([site(), `Configuration version ${version}\n`]);
    const versioned = await roundel('config', 'get', '--with-version');
    await roundel('disable', 'web/a');
    const conflict = { status: 1, stderr: expect.stringContaining(`version ${version + 1} is in use`) };
    const outdated = ['--if-version', String(version)];
    expect(await roundel('config', 'put', file(plain.stdout), ...outdated)).toMatchObject(conflict);
    expect(await roundel('config', 'put', file(versioned.stdout))).toMatchObject(conflict);
    expect(await roundel('config', 'rollback', String(version), ...outdated)).toMatchObject(conflict);
    expect(await backendsInUse()).toEqual([{ ...A, state: 'disabled' }]);
    await roundel('config', 'put', file(plain.stdout), '--if-version', String(version + 1));
    expect(await backendsInUse()).toEqual([A]);
  });
});

describe('backend add and remove', () => {
  it('add once, never replace, and change nothing in a dry run', async () => {
    const add = (...flags: string[]) => roundel('backend', 'add', 'web/b', B.url, ...flags);
    expect((await add('--dry-run')).stdout).toContain('pools.web.backends[b]\n  - (none)\n');
    expect((await add('--priority', '1')).stdout).toBe(`Added web/b (configuration ${version + 1})\n`);
    expect((await add('--priority', '1')).stdout).toBe(
      `No changes. web/b exists (configuration ${version + 1})\n`,
    );
    expect((await roundel('backend', 'add', 'web/b', `${B.url}/`, '--priority', '1')).stdout).toBe(
      `No changes. web/b exists (configuration ${version + 1})\n`,
    );
    expect((await roundel('backend', 'add', 'web/b', `${B.url}/x`, '--priority', '1')).status).toBe(1);
    expect(await add()).toMatchObject({ status: 1, stderr: expect.stringContaining('other settings') });
    await roundel('backend', 'remove', 'web/b', '--dry-run');
    await roundel('backend', 'remove', 'web/a');
    expect(await backendsInUse()).toEqual([{ ...B, priority: 1 }]);
  });

  it.each([
    [['add', 'none/b', B.url], /^roundel: Pool "none" not found/],
    [['add', 'web/b', 'nonsense'], /backends\[1\]\.url/],
    [['add', 'web/b', 'nonsense', '--dry-run'], /backends\[1\]\.url/],
    [['remove', 'web/b'], /"b"/],
  ])('refuse %j', async (args, message) => {
    expect(await roundel('backend', ...args)).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(message),
    });
  });

  /** Somebody else stores `other` between the command's read and its write. */
  function addDuring(other: object): Promise<void> {
    let hasChanged = false;
    const api = new ApiClient({
      baseUrl: `${product.url}/_roundel`,
      token: product.adminToken,
      async fetch(url, init) {
        if (init.method === 'PUT' && !hasChanged) hasChanged = Boolean(await product.api.putConfig(other));
        return fetch(url, init);
      },
    });
    const output = { json: true, roundel: '', flags: '', write() {}, warn() {} };
    return addBackend({ api, output }, ['web/b', B.url], {});
  }

  it('keep a concurrent change', async () => {
    await addDuring(site([{ ...A, state: 'draining' }]));
    expect(await backendsInUse()).toEqual([{ ...A, state: 'draining' }, B]);
  });

  it('do not replace a backend that was added concurrently', async () => {
    await expect(addDuring(site([A, { ...B, priority: 2 }]))).rejects.toThrow('other settings');
    expect(await backendsInUse()).toEqual([A, { ...B, priority: 2 }]);
  });
});

it('requires the token of a service whose state directory has none', async () => {
  const state = join(folder, 'state');
  mkdirSync(state);
  writeFileSync(join(state, 'control-url'), `${product.url}/_roundel`);
  expect((await runAdmin('status', '--state', state, '--token', '')).stderr).toMatch(
    /^roundel: No token for .*--token/,
  );
});
