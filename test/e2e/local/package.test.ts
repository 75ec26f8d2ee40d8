// The product as a package: npm packs it and installs it offline into a separate folder, where it is used as a command
// and as a library. Its dependencies are linked from this repository.
// @module-tag slow
import { execFile } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { publint } from 'publint';
import { stringify } from 'smol-toml';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { unstable_readConfig } from 'wrangler';
import { documentJsonSchema } from '../../../core/config/schema/schema.ts';
import { repository } from '../../../local/support/repository.ts';
import { workerdPath } from '../../../local/workerd/run-workerd.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { commitRelease } from '../../../tools/package/commit-release.ts';
import { applyInstructions } from '../../support/local/apply-instructions.ts';
import { AS_NODE_24 } from '../../support/local/old-node.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import { isRefused, openConnection, startService } from '../../support/local/service.ts';
import { dashboardOf, endAllStarts, runStart } from '../../support/local/start-command.ts';
import { expectBalancedAndCached, twoOrigins } from '../../support/local/two-origins.ts';
import { startLocalServer } from '../../support/origins/local-server.ts';
import { bundleOnMiniflare, type OnMiniflare } from '../../support/product/on-miniflare.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { isAsShown, stepsOf } from '../../tutorial/steps.ts';

/** Uncompressed, on every plan: https://developers.cloudflare.com/workers/platform/limits/#worker-size */
const WORKER_BYTES_MAX = 63.9 * 2 ** 20;
const LINKED = [
  'workerd',
  'wrangler',
  'miniflare',
  'vitest',
  'typescript',
  '@cloudflare/workers-types',
  '@cloudflare/vitest-plugin',
  'hono',
  'itty-router',
];
const SHARED_SETTINGS = [
  'compatibility_date',
  'compatibility_flags',
  'durable_objects',
  'find_additional_modules',
  'rules',
  'migrations',
  'keep_names',
  'keep_vars',
  'minify',
  'upload_source_maps',
] as const;
const ROUNDEL = 'node_modules/.bin/roundel';
const EXAMPLE = join(repository, 'docs/examples/own-worker');
const EXPORTS = join(repository, 'test/exports');
/** Each test runs several programs one after the other, on a machine that may be busy. */
const LONG_TIMEOUT = { timeout: 300_000 };

const root = mkdtempSync(join(tmpdir(), 'roundel-package-'));
const project = join(root, 'My Edge');
const installed = join(project, 'node_modules/roundel');
const { npm_command: _, ...inherited } = process.env;
const env = {
  ...inherited,
  // A user has none of this repository's tools.
  PATH: (inherited.PATH ?? '')
    .split(delimiter)
    .filter((folder) => !folder.includes('node_modules'))
    .join(delimiter),
  npm_config_offline: 'true',
  npm_config_update_notifier: 'false',
  WRANGLER_SEND_METRICS: 'false',
  WRANGLER_HIDE_BANNER: 'true',
  CLOUDFLARE_CF_FETCH_ENABLED: 'false',
  CI: '1',
};

interface Ended {
  readonly status: number;
  readonly stdout: string;
  /** Both stdout and stderr. */
  readonly output: string;
}

function run(folder: string, command: string, ...args: string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(command, args, { cwd: folder, env }, (error, stdout, stderr) =>
      resolve({ status: error ? Number(error.code) : 0, stdout, output: `${stdout}${stderr}` }),
    );
  });
}
const runOwn = (folder: string, program: string, ...args: string[]) =>
  run(folder, process.execPath, join(repository, 'node_modules', program), ...args);

/** The code blocks of the library's guide and reference. */
const libraryExamples = (language: string): string[] =>
  ['docs/library.md', 'docs/reference/library.md']
    .flatMap((path) => [...readFileSync(join(repository, path), 'utf8').matchAll(/^```(\w+)\n(.*?)^```/gms)])
    .flatMap(([, name, code = '']) => (name === language ? [code] : []));

const partsIn = (folder: string): string[] => readdirSync(folder).filter((name) => name.endsWith('.part.js'));
/** The files of the package's Worker that contain `text`. */
const modulesWith = (text: string): string[] =>
  readdirSync(join(installed, 'dist/worker'))
    .map((name) => join(installed, 'dist/worker', name))
    .filter((file) => readFileSync(file, 'utf8').includes(text));

let tarball = '';
let packed: Ended;
beforeAll(async () => {
  packed = await run(repository, 'npm', 'pack', '--pack-destination', root);
  expect(packed.status, packed.output).toBe(0);
  const [name = ''] = readdirSync(root).filter((entry) => entry.endsWith('.tgz'));
  tarball = join(root, name);
  const links = LINKED.map((name) => [name, `file:${join(repository, 'node_modules', name)}`]);
  const dependencies = { roundel: `file:${tarball}`, ...Object.fromEntries(links) };
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies }));
  const install = await run(project, 'npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund');
  expect(install.status, install.output).toBe(0);
}, 300_000);
afterEach(endAllStarts);
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe('the package', LONG_TIMEOUT, () => {
  it('depends only on workerd, contains no sources, and passes publint', async () => {
    const { dependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
    expect(Object.keys(dependencies)).toEqual(['workerd']);
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    expect(files.filter((name) => name.endsWith('.ts') && !/\.d\.ts$|^docs/.test(name))).toEqual([]);
    expect(readdirSync(join(installed, 'dist/processes')).sort()).toEqual([
      'connections.js',
      'echo.js',
      'elsewhere.js',
      'gateway.js',
    ]);
    expect((await publint({ pkgDir: installed, strict: true })).messages).toEqual([]);
  });

  it('stops with one line on an older Node, and writes nothing', async () => {
    const before = readdirSync(project);
    for (const command of ['start', 'init']) {
      const { status, output } = await run(project, process.execPath, AS_NODE_24, ROUNDEL, command);
      expect([status, output]).toEqual([1, expect.stringMatching(/^roundel: Node 26 [^\n]*\n$/)]);
    }
    expect(readdirSync(project)).toEqual(before);
  });

  it('contains the manual, and every file that it links to', () => {
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    const pages = files.filter((path) => path.endsWith('.md') && !path.startsWith('node_modules'));
    expect(pages).toEqual(expect.arrayContaining(['README.md', 'CHANGELOG.md', 'docs/getting-started.md']));
    const missing = pages.flatMap((path) => {
      const text = readFileSync(join(installed, path), 'utf8').replace(/```.*?```/gs, '');
      return [...text.matchAll(/\]\(([\w./-]+)[#)]/g)]
        .filter(([, link = '']) => !existsSync(join(installed, dirname(path), link)))
        .map(([, link]) => `${path}: ${link}`);
    });
    expect(missing).toEqual([]);
  });

  it('leaves out the pages and reports for contributors', () => {
    const inDocs = (folder: string) => readdirSync(join(folder, 'docs'));
    const leftOut = inDocs(repository).filter((name) => !inDocs(installed).includes(name));
    expect(leftOut.sort()).toEqual(['benchmarks', 'internals']);
    expect(existsSync(join(installed, 'test'))).toBe(false);
  });

  it('is packed without a list of its files, under the name that the manual installs', () => {
    expect(packed.output).toContain(basename(tarball));
    expect(packed.output).not.toContain('getting-started.md');
    const tutorial = readFileSync(join(repository, 'docs/getting-started.md'), 'utf8');
    expect(tutorial).toContain(`/${basename(tarball)}\n`);
  });

  it('contains the licences of all packages that it includes', () => {
    const text = readFileSync(join(installed, 'dist/licences.txt'), 'utf8');
    for (const name of [
      'zod',
      'structured-headers',
      'luaparse',
      'hono',
      'commander',
      'ws',
      'jsonc-parser',
      'smol-toml',
      '@exodus/bytes',
      '@noble/hashes',
      'dotenv',
      'p-retry',
    ])
      expect(text).toContain(`\n${name} `);
  });

  it('keeps the names that stack traces show', () => {
    const names = ['handleRequest', 'ShardRegistry', '#adoptShipped', 'authorizeAndHandle'];
    expect(names.filter((name) => modulesWith(name).length === 0)).toEqual([]);
  });

  it('does not allow imports of its inner files', async () => {
    for (const path of ['dist/worker/library.js', 'worker/index.ts', 'dist/cli.js']) {
      const code = `import('roundel/${path}').catch((error) => console.log(error.code))`;
      expect((await run(project, 'node', '-e', code)).stdout).toBe('ERR_PACKAGE_PATH_NOT_EXPORTED\n');
    }
  });
});

describe('a release branch', { ...LONG_TIMEOUT, ...FOR_RELEASE }, () => {
  it('installs without a build, and can receive the next release as a new commit', async () => {
    const origin = join(root, 'origin');
    mkdirSync(origin);
    // npm needs a HEAD, and git an author.
    await run(origin, 'git', 'init', '--quiet', '--initial-branch', 'release');
    await run(origin, 'git', 'config', 'user.name', 'releaser');
    await run(origin, 'git', 'config', 'user.email', 'releaser@example.com');
    const first = commitRelease(tarball, origin, 'release');
    const second = commitRelease(tarball, origin, 'release');
    const commits = await run(origin, 'git', 'rev-list', 'release');
    expect(commits.stdout.trim().split('\n')).toEqual([second, first]);

    const user = join(root, 'user');
    mkdirSync(user);
    const workerd = `file:${join(repository, 'node_modules/workerd')}`;
    const dependencies = { workerd, roundel: `git+file://${origin}#release` };
    writeFileSync(join(user, 'package.json'), JSON.stringify({ dependencies }));
    const install = await run(user, 'npm', 'install', '--no-audit', '--no-fund');
    expect(install.status, install.output).toBe(0);
    expect((await run(user, ROUNDEL, '--version')).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  });
});

describe('the roundel command', LONG_TIMEOUT, () => {
  it('explains itself, and refuses an unknown command with one line', async () => {
    expect((await run(project, ROUNDEL)).stdout).toMatch(
      /^Usage: roundel <command>\n.*\n {2}start .*\n {2}init /s,
    );
    expect((await run(project, ROUNDEL, '--version')).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
    expect((await run(project, ROUNDEL, 'start', '--help')).stdout).toMatch(
      /^Usage: roundel start \[options\]/,
    );
    expect(await run(project, ROUNDEL, 'toString')).toMatchObject({
      status: 1,
      output: 'roundel: there is no command "toString" (roundel --help lists them)\n',
    });
    expect((await run(project, ROUNDEL, 'stauts')).output).toContain('did you mean status?');
  });

  it(
    'checks a configuration, replays a log and compares strategies, without an edge',
    FOR_RELEASE,
    async () => {
      const folder = join(project, 'bench');
      mkdirSync(folder);
      const pools = { web: { backends: [{ id: 'a', url: 'http://a.example' }] } };
      writeFileSync(join(folder, 'my.json'), JSON.stringify({ pools, routes: [{ id: 'all', pool: 'web' }] }));
      writeFileSync(join(folder, 'my.log'), '{"url":"/"}\n');
      const json = async (line: string) => {
        const ended = await run(folder, join(project, ROUNDEL), ...line.split(' '), '--json');
        expect(ended.status, ended.output).toBe(0);
        return JSON.parse(ended.stdout);
      };
      expect(await json('config check my.json')).toMatchObject({ valid: true, offline: true });
      expect(await json('bench replay --config my.json --access-log my.log')).toMatchObject({ requests: 1 });
      const queues =
        'bench queues --workload homogeneous --strategy random --load 0.5 --dispatchers 1 --requests 1000';
      expect(await json(queues)).toMatchObject({ rows: [{ strategy: 'random' }] });
      const choose = 'bench choose --config my.json --access-log my.log --strategy random --requests 500';
      expect(await json(`${choose} --rate 20 --isolates 1 --live --live-seconds 1`)).toMatchObject({
        recommendation: { verdict: 'no-choice' },
        live: {
          cells: expect.arrayContaining([
            expect.objectContaining({ live: expect.objectContaining({ failureRatio: 0 }) }),
          ]),
        },
      });
    },
  );

  it('serves Redis clients, reloads and drains', async (test) => {
    const service = await startService(test, {
      command: [join(installed, 'dist/cli.js'), 'start'],
      env: { ...env },
    });
    const { command, call, held } = service;
    const redis = await openConnection(service.redisPort, `AUTH n ${service.token}\r\n`);
    await waitUntil(() => redis.received() === '+OK\r\n');
    service.writeConfig('two');
    command.signalGroup('SIGUSR2');
    await waitUntil(async () => (await call('/version')).body === 'two');
    const response = call('/held');
    await waitUntil(() => held.length === 1);
    command.signalGroup('SIGTERM');
    await waitUntil(() => isRefused(service.port));
    held[0]?.end('done');
    expect((await response).body).toBe('done');
    expect(await command.ended).toBe(0);
  });

  it('restarts into an upgrade, and keeps its own code while that is broken', FOR_RELEASE, async (test) => {
    const command = [join(project, ROUNDEL), 'start'];
    const { call, token, restart, workerd, events } = await startService(test, { command, env: { ...env } });
    const folder = join(installed, 'dist/worker');
    const saved = join(root, 'saved-worker');
    cpSync(folder, saved, { recursive: true });
    const restore = () => cpSync(saved, folder, { recursive: true });
    test.onTestFinished(restore);
    // The parts of another release have other names.
    for (const name of partsIn(folder)) rmSync(join(folder, name));
    writeFileSync(join(folder, 'library.js'), 'throw new Error("a broken release");');
    expect(await restart()).toEqual({ status: 1, stderr: expect.stringContaining('a broken release') });
    process.kill(workerd(0), 'SIGKILL');
    await waitUntil(async () => (await events('process-crashed')).length === 1);
    expect((await call('/version')).body).toBe('one');
    const openApi = async () =>
      (await call('/_roundel/openapi.json', 'GET', '', { Authorization: `Bearer ${token}` })).body;
    expect(await openApi()).toContain('This OpenAPI document.');
    restore();
    for (const file of modulesWith('This OpenAPI document.'))
      writeFileSync(file, readFileSync(file, 'utf8').replace('This OpenAPI document.', 'Upgraded.'));
    expect(await restart()).toEqual({ status: 0, stderr: '' });
    expect(await openApi()).toContain('Upgraded.');
  });

  it(
    'keeps its own workerd after an upgrade has replaced that',
    onlyIf(process.platform === 'linux', 'needs Linux'),
    async (test) => {
      const own = join(installed, 'node_modules/workerd');
      const binary = join(own, 'workerd');
      mkdirSync(own, { recursive: true });
      test.onTestFinished(() => rmSync(join(installed, 'node_modules'), { recursive: true }));
      writeFileSync(join(own, 'index.js'), `exports.default = ${JSON.stringify(binary)};`);
      symlinkSync(workerdPath, binary);
      const command = [join(project, ROUNDEL), 'start'];
      const { call, restart, workerd, events } = await startService(test, { command, env: { ...env } });
      rmSync(binary);
      writeFileSync(binary, '#!/bin/sh\necho another runtime >&2; exit 1', { mode: 0o755 });
      expect(await restart()).toEqual({ status: 1, stderr: expect.stringContaining('another runtime') });
      process.kill(workerd(0), 'SIGKILL');
      await waitUntil(async () => (await events('process-crashed')).length === 1);
      expect((await call('/version')).body).toBe('one');
    },
  );

  it('serves the demo from any folder, stores its state there, and writes nothing into the package', async () => {
    const before = readdirSync(installed, { recursive: true });
    const folder = join(project, 'elsewhere');
    mkdirSync(folder);
    const command = ['npx', '--no', '--', 'roundel', 'start'];
    const start = runStart({ command, args: ['--port', '0', '--mock-port', '0'], folder, env: { ...env } });
    const { url, token } = await start.ready();
    const hello = await fetch(`${url}/hello`);
    expect(await hello.text()).toMatch(/^Hello from origin [a-d]: GET \/hello\n$/);
    expect(readFileSync(join(folder, '.roundel/state/admin-token'), 'utf8').trim()).toBe(token);
    const verify = runStart({
      command: ['npx', '--no', '--', 'roundel', 'verify'],
      args: [],
      folder,
      env: { ...env },
    });
    expect(await verify.ended, verify.stdout() + verify.stderr()).toBe(0);
    const dashboard = runStart({
      command: [...command.slice(0, -1), 'dashboard'],
      args: [],
      folder,
      env: { ...env },
    });
    await dashboard.ready();
    expect((await fetch(`${dashboardOf(dashboard.stdout())}page/main.js`)).status).toBe(200);
    dashboard.signalGroup('SIGINT');
    await dashboard.ended;
    expect(readdirSync(installed, { recursive: true })).toEqual(before);
    start.signalGroup('SIGINT');
    await start.ended;
    await waitUntil(() => processesOfGroup(start.pid).length === 0);
  });
});

/** An empty folder in which the package and the tools are installed. */
function folderWithPackage(name: string): string {
  const folder = join(root, name);
  mkdirSync(folder);
  symlinkSync(join(project, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** Resolves with its URL once it is ready. */
async function wranglerDev(folder: string, port: number): Promise<string> {
  const command = [process.execPath, join(repository, 'node_modules/wrangler/bin/wrangler.js'), 'dev'];
  const dev = runStart({ command, args: ['--inspector-port', String(await reservePort())], folder, env });
  await waitUntil(() => dev.stdout().includes('Ready on') || dev.child.exitCode !== null);
  expect(dev.child.exitCode, dev.stderr()).toBeNull();
  const url = `http://localhost:${port}`;
  await waitUntil(async () => (await fetch(`${url}/_roundel/ready`)).status === 200);
  return url;
}

describe("a user's two origins", LONG_TIMEOUT, () => {
  it('are served by "roundel start --origin"', async () => {
    const args = ['--port', '0', ...(await twoOrigins())];
    const start = runStart({ command: [ROUNDEL, 'start'], args, folder: folderWithPackage('quick'), env });
    await expectBalancedAndCached((await start.ready()).url);
  });

  it('are served by a new project, whose CLI finds the server that runs', async () => {
    const folder = folderWithPackage('new');
    const begun = await run(folder, ROUNDEL, 'init', '--home', 'weur', ...(await twoOrigins()));
    expect(begun.status, begun.output).toBe(0);
    const createdBy = async () => {
      const { stdout } = await run(folder, ROUNDEL, 'config', 'get', '--with-version', '--json');
      return JSON.parse(stdout).createdBy;
    };
    const port = await reservePort();
    appendFileSync(join(folder, 'wrangler.toml'), `\n[dev]\nport = ${port}\n`);
    const dryRun = await runOwn(folder, 'wrangler/bin/wrangler.js', 'deploy', '--dry-run');
    expect([dryRun.status, dryRun.output]).toEqual([0, expect.stringContaining('pools.web.backends[1].url')]);

    const start = runStart({ command: ['npm', 'start', '--'], args: ['--port', String(port)], folder, env });
    await expectBalancedAndCached((await start.ready()).url);
    expect(await createdBy()).toBe('file');
    // This leaves the state directory as if its server were running.
    start.signalGroup('SIGKILL');
    await waitUntil(() => isRefused(port));
    const url = await wranglerDev(folder, port);
    await expectBalancedAndCached(url);
    expect(await createdBy()).toBe('deployment');
    expect((await run(folder, ROUNDEL, 'config', 'get', '--url', url)).status).toBe(0);

    // The edit is in another checkout, so that wrangler never bundles it, as when it is reverted before a deployment.
    mkdirSync(join(folder, 'edit'));
    writeFileSync(join(folder, 'edit/roundel.json'), '{"routes":[{"id":"all","respond":{"status":204}}]}');
    writeFileSync(join(folder, 'edit/wrangler.toml'), '');
    await run(folder, ROUNDEL, 'config', 'put', 'edit/roundel.json');
    expect((await run(folder, ROUNDEL, 'status')).stdout).toContain('differs from the deployed file');
    await endAllStarts();
    await waitUntil(() => isRefused(port));
    await wranglerDev(folder, port);
    expect(await createdBy()).toBe('deployment');
  });

  describe("in the output of a new project's scripts", FOR_RELEASE, () => {
    async function newProject(name: string) {
      const folder = folderWithPackage(name);
      expect((await run(folder, ROUNDEL, 'init', '--origin', 'localhost:1')).status).toBe(0);
      const { scripts } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      // As npm would, but on a Node that wrangler supports.
      const argsOf = (script: string): string[] => `node_modules/.bin/${scripts[script]}`.split(' ');
      const dryRun = () => run(folder, process.execPath, ...argsOf('deploy'), '--dry-run');
      const plainDryRun = () => runOwn(folder, 'wrangler/bin/wrangler.js', 'deploy', '--dry-run');
      return { folder, argsOf, dryRun, plainDryRun };
    }
    const lineCount = ({ output }: Ended) => output.split('\n').length;

    it('get a warning that no list of modules follows', async () => {
      const { folder, argsOf, dryRun, plainDryRun } = await newProject('warned');
      const [short, plain] = [await dryRun(), await plainDryRun()];
      expect([short.status, short.output]).toEqual([0, expect.stringContaining('cannot reach')]);
      expect(short.output).toMatch(/Total \(\d+ modules\)/);
      expect(lineCount(short)).toBeLessThan(40);
      expect(plain.output).toContain('.part.js');

      // Without backends, so that the Worker probes nothing.
      writeFileSync(join(folder, 'roundel.json'), '{}');
      const args = ['--port', String(await reservePort()), '--inspector-port', '0'];
      const dev = runStart({ command: [process.execPath, ...argsOf('dev')], args, folder, env });
      await waitUntil(() => dev.stdout().includes('Ready on') || dev.child.exitCode !== null);
      expect(dev.stdout(), dev.stderr()).toMatch(/Total \(\d+ modules\).*Ready on/s);
      expect(dev.stdout()).not.toContain('.part.js');
    });

    it('get an error that no stack dump follows', async () => {
      const { folder, dryRun, plainDryRun } = await newProject('mistyped');
      writeFileSync(join(folder, 'roundel.json'), '{ "ruotes": [] }');
      const [short, plain] = [await dryRun(), await plainDryRun()];
      expect([short.status, short.output]).toEqual([
        1,
        expect.stringMatching(/ruotes.*custom build .* failed/s),
      ]);
      expect(lineCount(short)).toBeLessThan(25);
      expect(lineCount(plain)).toBeGreaterThan(100);
    });
  });

  it("differ between staging and production, as the guide's workflow deploys them", FOR_RELEASE, async () => {
    const folder = folderWithPackage('staged');
    expect((await run(folder, ROUNDEL, 'init', '--origin', 'https://production.origin.test')).status).toBe(0);
    const read = (...path: string[]) => readFileSync(join(...path), 'utf8');
    const config = join(folder, 'wrangler.toml');
    appendFileSync(config, /^\[env\.staging][^`]+/m.exec(read(repository, 'docs/cloudflare.md'))?.[0] ?? '');
    writeFileSync(
      join(folder, 'staging.json'),
      read(folder, 'roundel.json').replaceAll('production', 'staging'),
    );
    const shipped = [];
    for (const [, flags = ''] of read(repository, 'docs/examples/deploy.yml').matchAll(
      /npm run deploy -- (.+)/g,
    )) {
      const args = ['deploy', ...flags.split(' '), '--dry-run', '--outdir=out'];
      const { status, output } = await runOwn(folder, 'wrangler/bin/wrangler.js', ...args);
      expect(status, output).toBe(0);
      expect(output).not.toMatch(/not inherited|Multiple environments/);
      shipped.push(read(folder, 'out/worker.js').match(/(?<=https:\/\/)\w+(?=\.origin\.test)/g));
    }
    expect(shipped).toEqual([['staging'], ['production']]);
    const { durable_objects, version_metadata, migrations } = unstable_readConfig({ config });
    expect(unstable_readConfig({ config, env: 'staging' })).toMatchObject({
      name: 'staged-staging',
      durable_objects,
      version_metadata,
      migrations,
    });
  });

  it("get no request from a new project's tests", FOR_RELEASE, async (test) => {
    const origin = await startLocalServer((_, response) => response.end());
    test.onTestFinished(origin.stop);
    const folder = folderWithPackage('tested');
    expect((await run(folder, ROUNDEL, 'init', '--origin', origin.url)).status).toBe(0);
    appendFileSync(join(folder, 'worker.test.ts'), libraryExamples('js').join(''));
    const tests = await runOwn(folder, 'vitest/vitest.mjs', 'run');
    expect(tests.status, tests.output).toBe(0);
    expect(origin.requests).toHaveLength(0);

    // The control: the Worker starts without routes, and reaches the origin once roundel.json is applied.
    writeFileSync(
      join(folder, 'control.test.ts'),
      `import { applyConfig } from 'roundel/testing';
      import { expect, test } from 'vitest';
      import config from './roundel.json';
      import { startWorker } from './test-servers.ts';
      const { url, token, request } = await startWorker();
      test('control', { timeout: 120_000 }, async () => {
        expect((await request('/')).status).toBe(404);
        await applyConfig({ url, token }, config);
        await request('/');
      });`,
    );
    const control = await runOwn(folder, 'vitest/vitest.mjs', 'run', 'control');
    expect(control.status, control.output).toBe(0);
    expect(origin.requests.length).toBeGreaterThan(0);
  });

  it(
    "get no request from the guide's script for miniflare, which prints what the guide shows",
    FOR_RELEASE,
    async (test) => {
      const origin = await startLocalServer((_, response) => response.end());
      test.onTestFinished(origin.stop);
      const folder = folderWithPackage('standalone');
      expect((await run(folder, ROUNDEL, 'init', '--origin', origin.url)).status).toBe(0);
      writeFileSync(join(folder, 'standalone.mjs'), libraryExamples('mjs').join(''));
      const steps = stepsOf(['```console\n', ...libraryExamples('console'), '```'].join(''));
      expect(steps.at(-1)?.command).toBe('node standalone.mjs');
      // The system's Node may be older than the guide requires.
      const path = `PATH=${dirname(process.execPath)}${delimiter}${env.PATH}`;
      for (const { command, shown } of steps) {
        const { status, stdout, output } = await run(folder, 'env', path, 'sh', '-c', command);
        expect([status, isAsShown(stdout, shown ?? '')], output).toEqual([0, true]);
      }
      expect(readFileSync(join(folder, 'out/worker.js'), 'utf8').includes(origin.url)).toBe(false);
      expect(origin.requests).toHaveLength(0);
    },
  );

  it.each(['wrangler.toml', 'wrangler.jsonc'])(
    'are served by an existing Worker with %s, as "init" says',
    FOR_RELEASE,
    async (name) => {
      const folder = folderWithPackage(name.replace('.', '-'));
      const port = await reservePort();
      const fields = {
        name: 'shop',
        main: 'src/index.ts',
        compatibility_date: '2025-01-01',
        compatibility_flags: ['nodejs_compat'],
        dev: { port },
        durable_objects: { bindings: [{ name: 'PEOPLE', class_name: 'Directory' }] },
        migrations: [{ tag: 'v1', new_sqlite_classes: ['Directory'] }],
      };
      writeFileSync(join(folder, name), name.endsWith('.toml') ? stringify(fields) : JSON.stringify(fields));
      mkdirSync(join(folder, 'src'));
      writeFileSync(
        join(folder, fields.main),
        `export class Directory { fetch() { return new Response('own'); } }
      export default { fetch: (request, env, context) => request.url.endsWith('/own')
        ? env.PEOPLE.getByName('a').fetch(request) : edge.fetch(request, env, context) };`,
      );
      const printed = await run(folder, ROUNDEL, 'init', ...(await twoOrigins()));
      expect(printed.status, printed.output).toBe(0);
      applyInstructions(folder, printed.stdout);
      const url = await wranglerDev(folder, port);
      await expectBalancedAndCached(url);
      expect(await (await fetch(`${url}/own`)).text()).toBe('own');
    },
  );
});

describe("a user's own Worker", LONG_TIMEOUT, () => {
  const running: OnMiniflare[] = [];
  afterAll(() => Promise.all(running.map((worker) => worker.stop())));

  /** Bundled as for a deployment. */
  async function serve(main: string): Promise<string> {
    const dryRun = ['deploy', main, '--dry-run', '--outdir', 'out'];
    const bundled = await runOwn(project, 'wrangler/bin/wrangler.js', ...dryRun);
    expect(bundled.status, bundled.output).toBe(0);
    expect(bundled.output).toContain('env.DIRECTORY (Directory)');
    const folder = join(project, 'out');
    const bundle = { folder, modules: [main.replace('.ts', '.js'), ...partsIn(folder)] };
    const worker = await bundleOnMiniflare(bundle, 'wrangler.toml', { ROUNDEL_ADMIN_TOKEN: 'own-token' });
    running.push(worker);
    await waitUntil(async () => (await fetch(`${worker.url}/_roundel/ready`)).status === 200);
    return worker.url;
  }

  let url = '';
  beforeAll(async () => {
    const begun = await run(project, ROUNDEL, 'init');
    expect(begun.status, begun.output).toBe(0);
    url = await serve('worker.ts');
  }, LONG_TIMEOUT.timeout);

  it('can be created with "roundel init", which overwrites nothing', async () => {
    expect(readFileSync(join(project, 'wrangler.toml'), 'utf8')).toMatch(/^name = "my-edge"\n/);
    const again = await run(project, ROUNDEL, 'init', '.');
    expect(again.status).toBe(1);
    expect(again.output).toMatch(/^roundel: Cannot create a project in [^\n]* bindings already[^\n]*\n$/);
  });

  it('passes the type check, and so do the examples of the documentation and Workers that use every export', async () => {
    const examples = libraryExamples('ts');
    expect(examples.length).toBeGreaterThan(4);
    examples.forEach((code, i) => {
      writeFileSync(join(project, `example-${i}.ts`), code);
    });
    for (const name of readdirSync(EXPORTS).filter((entry) => entry.endsWith('.ts')))
      cpSync(join(EXPORTS, name), join(project, name));
    cpSync(join(repository, 'docs/examples/own-code.ts'), join(project, 'own-code.ts'));
    cpSync(join(repository, 'docs/examples/itty-router/worker.ts'), join(project, 'itty-router.ts'));
    const types = await runOwn(project, 'typescript/bin/tsc', '-p', '.');
    expect(types.status, types.output).toBe(0);
  });

  it('leaves every path to the configuration', async () => {
    expect(await (await fetch(`${url}/visits`)).text()).toMatch(/^Roundel is running/);
  });

  it("can extend the responses of the edge, and store data, as in the manual's example", async () => {
    cpSync(join(repository, 'docs/examples/own-code.ts'), join(project, 'own-code.ts'));
    const url = await serve('own-code.ts');
    expect(await (await fetch(`${url}/visits`)).text()).toBe('Visit 1. The one before: none.\n');
    expect(await (await fetch(`${url}/visits`)).text()).toMatch(/^Visit 2\. The one before: \d{4}-.*Z\.\n$/);
    const other = await fetch(`${url}/other`);
    expect([other.status, other.headers.get('x-own-worker')]).toEqual([200, 'yes']);
    expect(await other.text()).toMatch(/^Roundel is running/);
  });

  it("uploads Roundel's modules as they are, beside its own", () => {
    const out = join(project, 'out');
    const parts = partsIn(out);
    expect(parts).toEqual(partsIn(join(installed, 'dist/worker')));
    // The minifier would keep this text in a bundle.
    const hasEdge = (name: string) =>
      readFileSync(join(out, name), 'utf8').includes('a request failed in the edge');
    expect([hasEdge('worker.js'), parts.filter(hasEdge).length]).toEqual([false, 1]);
  });

  it("is within Cloudflare's size limit", () => {
    const out = join(project, 'out');
    const sizes = ['worker.js', ...partsIn(out)].map((name) => statSync(join(out, name)).size);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(WORKER_BYTES_MAX);
  });

  it('has a configuration whose `$schema` is in the package', () => {
    const { $schema } = JSON.parse(readFileSync(join(project, 'roundel.json'), 'utf8'));
    expect(JSON.parse(readFileSync(join(project, $schema), 'utf8'))).toEqual(documentJsonSchema());
  });

  it('passes its own tests, and that of the manual', FOR_RELEASE, async () => {
    appendFileSync(join(project, 'worker.test.ts'), libraryExamples('js').join(''));
    const tests = await runOwn(project, 'vitest/vitest.mjs', 'run');
    expect(tests.status, tests.output).toBe(0);
    expect(stripVTControlCharacters(tests.output)).toMatch(/Test Files +1 passed.*\n +Tests +4 passed/);
  });

  it("runs in Cloudflare's Vitest pool, with the parts that load lazily", FOR_RELEASE, async () => {
    const config = `import { cloudflareTest } from '@cloudflare/vitest-plugin';
      const miniflare = { bindings: { ROUNDEL_ADMIN_TOKEN: 'test-token' } };
      export default {
        plugins: [cloudflareTest({ main: 'pool-worker.mjs', wrangler: { configPath: 'wrangler.toml' }, miniflare })],
        test: { include: ['pool-check.mjs'], testTimeout: 0 },
      };`;
    const check = `import { SELF } from 'cloudflare:test';
      import { expect, it } from 'vitest';
      const headers = { authorization: 'Bearer test-token' };
      const send = (path, method, body) => SELF.fetch('http://shop.test' + path, { method, headers, body: JSON.stringify(body) });
      it('serves', async () => {
        const routes = [{ id: 'all', respond: { body: 'hello' } }];
        expect((await send('/_roundel/v1/config', 'PUT', { routes })).status).toBe(200);
        expect(await (await send('/')).text()).toBe('hello');
        const forDashboard = { headers: { 'sec-roundel-dashboard': '?1' } };
        expect((await SELF.fetch('http://shop.test/_roundel/page/main.js', forDashboard)).status).toBe(200);
        expect(await (await send('/_roundel/redis/app', 'POST', ['EVAL', 'return 6 * 7', 0])).json()).toEqual({ result: 42 });
      });`;
    writeFileSync(
      join(project, 'pool-worker.mjs'),
      "export * from 'roundel'; export { default } from 'roundel';",
    );
    writeFileSync(join(project, 'pool.config.mjs'), config);
    writeFileSync(join(project, 'pool-check.mjs'), check);
    const tests = await runOwn(project, 'vitest/vitest.mjs', 'run', '--config', 'pool.config.mjs');
    expect(tests.status, tests.output).toBe(0);
  });

  it('cannot be deployed with an invalid configuration', async (test) => {
    const file = join(project, 'roundel.json');
    const valid = readFileSync(file);
    test.onTestFinished(() => writeFileSync(file, valid));
    writeFileSync(file, JSON.stringify({ routes: [{ id: 'all', pool: 'missing' }] }));
    const refused = await runOwn(project, 'wrangler/bin/wrangler.js', 'deploy', '--dry-run');
    expect([refused.status, refused.output]).toEqual([1, expect.stringContaining('routes[0].pool')]);
  });

  it('has the same bindings and settings as the product', () => {
    const settings = (file: string) => {
      const read = unstable_readConfig({ config: file }, { hideWarnings: true });
      return SHARED_SETTINGS.map((name) => [name, read[name]]);
    };
    expect(settings(join(EXAMPLE, 'wrangler.toml'))).toEqual(settings(join(repository, 'wrangler.toml')));
  });

  function serveExample(name: string): Promise<string> {
    cpSync(join(EXPORTS, name), join(project, name));
    return serve(name);
  }

  it('can use `createEdge`, and the reads and writes of `createKeyValue`', async () => {
    const url = await serveExample('key-value.ts');
    expect(await (await fetch(`${url}/key-value`)).json()).toEqual({
      isFirst: true,
      again: null,
      value: 'one',
      isSwapped: true,
      lost: null,
      n: 2,
      binary: [255, 7],
      sums: [1, 42],
      pages: [
        [['a', 'b/ü'], false],
        [['sum'], true],
      ],
      prefixed: [['b/ü', 2]],
      deleted: [false, true, false],
      absent: null,
    });
    const refused = ['not-an-integer', 'invalid', 'invalid', 'invalid', 'invalid', 'invalid'];
    expect(await (await fetch(`${url}/refused`)).json()).toEqual(refused);
    expect((await fetch(`${url}/product`)).status).toBe(404);
  });

  it('can use `createRoundel`, locks, reducers, the KV entrypoint and the test helpers', async () => {
    const url = await serveExample('shipped-config.ts');
    const read = async (path: string) => (await fetch(`${url}${path}`)).json();
    expect(await (await fetch(url)).text()).toBe('Shipped');
    expect(await read('/key-value')).toEqual({
      taken: null,
      renewed: [true, false, false],
      streamed: 'mine',
      isFenceHigher: true,
      totals: [[2, 42, 7, 35, 3]],
      cursor: null,
    });
    expect(await read('/binding')).toEqual({
      value: 'one',
      metadata: { by: 'me' },
      names: ['a'],
      deleted: null,
    });
    expect(await read('/testing')).toEqual({ reduced: 8, newVersions: 1 });
    expect(await (await fetch(url)).text()).toBe('Applied');
  });

  it('can pass a copy of `env`, and a context with only `waitUntil`', async () => {
    const url = await serveExample('own-context.ts');
    expect(await (await fetch(`${url}/settings`)).json()).toEqual({ jurisdiction: null, hasSlices: true });
    expect(await (await fetch(url)).text()).toBe('Shipped');
    // Two requests, in case the limit's window ends after the first.
    expect([(await fetch(url)).status, (await fetch(url)).status]).toContain(429);
  });
});
