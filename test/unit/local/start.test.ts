// The parts of the start command that need no process: its options, its configuration files, what it writes.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { unstable_readConfig } from 'wrangler';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { buildLocation, linkProject } from '../../../local/bundle/build-location.ts';
import { readWranglerConfig } from '../../../local/bundle/wrangler-config.ts';
import { documentDigest } from '../../../local/start/config/adopt-config.ts';
import { demoConfig, isDemoConfig } from '../../../local/start/config/demo-config.ts';
import { readConfigFile, uploadConfig } from '../../../local/start/config/initial-config.ts';
import { parseStartOptions } from '../../../local/start/start-options.ts';
import { keepRunning } from '../../../local/supervision/keep-running.ts';
import { commandOf, parentOf } from '../../../local/workerd/process-table.ts';
import { openStateFolder } from '../../../local/workerd/state-folder.ts';
import { workerSettings } from '../../../local/workerd/worker-settings.ts';
import { workerdConfig } from '../../../local/workerd/workerd-config.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-local-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('leaves the schema out of the supervisor, which would never get its memory back', { tags: 'slow' }, () => {
  const hook = `import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });`;
  const loadsZod = (file: string) =>
    execFileSync(process.execPath, [
      `--import=data:text/javascript,${encodeURIComponent(hook)}`,
      join(import.meta.dirname, '../../../local/start', file),
      '--version',
    ]).includes('/node_modules/zod/');
  expect([loadsZod('run-service.ts'), loadsZod('config/config-file.ts')]).toEqual([false, true]);
});

describe('options', () => {
  it('have the documented defaults', () => {
    expect(parseStartOptions([])).toEqual({
      drainSeconds: 30,
      port: 8787,
      host: '127.0.0.1',
      config: null,
      state: null,
      accessLog: null,
      backups: null,
      redisPort: null,
      processes: null,
      mocks: true,
      mockPort: 9001,
      plain: false,
      isMockPortGiven: false,
      origins: null,
    });
  });

  it('print the version', () => {
    expect(parseStartOptions(['--version'])).toEqual({ help: expect.stringMatching(/^\d+\.\d+\.\d+\n$/) });
  });

  it('are all understood', () => {
    const args =
      '--port 1 --host ::1 --config c.json --state s --access-log - --redis-port 3 --processes 4 --drain-seconds 0 --no-mocks --mock-port=2'.split(
        ' ',
      );
    expect(parseStartOptions(args)).toEqual({
      drainSeconds: 0,
      port: 1,
      host: '::1',
      config: 'c.json',
      state: 's',
      accessLog: '-',
      backups: null,
      redisPort: 3,
      processes: 4,
      mocks: false,
      mockPort: 2,
      plain: false,
      isMockPortGiven: true,
      origins: null,
    });
  });

  it.each([
    [['--port', '-1']],
    [['--port', '1e3']],
    [['--mock-port', '65533']],
    [['--processes', '0']],
    [['--processes', '2.5']],
    [['--config']],
    [['--config', '']],
    [['--state', '']],
    [['--host', '']],
    [['--ports', '1']],
    [['serve']],
  ])('refuse %j in one line', (args) => {
    expect(() => parseStartOptions(args)).toThrow(/^[^\n]+$/);
  });
});

describe('the configuration that is applied at startup', () => {
  it('is valid where it is ours', () => {
    const demo = demoConfig(['http://127.0.0.1:1', 'http://127.0.0.1:2', 'http://127.0.0.1:3', 'http://h:4']);
    expect(parseConfig(demo)).toMatchObject({ ok: true });
    expect(isDemoConfig(JSON.parse(JSON.stringify(demo)))).toBe(true);
    expect(isDemoConfig({ ...demo, routes: [] })).toBe(false);
    expect(isDemoConfig({ pools: {}, routes: [] })).toBe(false);
  });

  it('names all that is wrong in a file', () => {
    writeFileSync(
      join(folder, 'bad.json'),
      JSON.stringify({ pools: { P: {} }, routes: [{ id: 'r' }], x: 1 }),
    );
    expect(() => readConfigFile('.', folder)).toThrow('it is a directory, not a file');
    expect(() => readConfigFile('bad.json', folder)).toThrow(/pools\.P.*x: unknown field/s);
  });

  it('is the same document, however its file was saved', { tags: 'slow' }, () => {
    const plain = '{"pools":{"web":{"backends":[]}},"routes":[]}';
    const saved = {
      'utf8-mark.json': `\ufeff${plain}`,
      'utf16.json': Buffer.from(`\ufeff${plain}`, 'utf16le'),
      'comments.json': `// Pools\n${plain.replace('[]}', '[],}')}`,
      'packed.json.gz': gzipSync(plain),
      'from-get.json': `{"version":6,"createdAt":1,"createdBy":"admin","config":${plain}}`,
    };
    for (const [name, content] of Object.entries(saved)) {
      writeFileSync(join(folder, name), content);
      expect(readConfigFile(name, folder), name).toMatchObject({ text: plain });
    }
  });

  it.each([
    ['cp1252.json', Buffer.from('{\n"pools":{"é":{}}}', 'latin1'), 'not UTF-8 text at line 2'],
    ['twice.json', '{"pools":{"web":{},"web":{}}}', 'pools.web: given more than once'],
    ['packed.zst', Buffer.from('28b52ffd00', 'hex'), 'archive'],
  ])('is refused by the cause where it would be misread: %s', (name, content, message) => {
    writeFileSync(join(folder, name), content);
    expect(() => readConfigFile(name, folder)).toThrow(message);
  });

  const CURRENT = JSON.stringify({ version: 1, config: { pools: {}, routes: [] } });

  it('is named when the edge refuses it', async () => {
    const file = { type: 'file', path: 'mine.json', text: '{"pools":{}}' } as const;
    const errors = [{ path: 'shards', message: 'is wrong' }];
    const problem = JSON.stringify({ type: 'urn:roundel:problem:invalid', detail: 'Invalid input', errors });
    const refuse = async (_: string, call?: { method?: string }) =>
      call?.method === 'PUT' ? { status: 422, body: problem } : { status: 200, body: CURRENT };
    await expect(uploadConfig(refuse, file, folder, () => {})).rejects.toThrow(
      'mine.json: 422 shards: is wrong',
    );
  });
});

describe('settings of the Worker', () => {
  it('lose trailing line ends, except for signing secrets', () => {
    const given = {
      ROUNDEL_ADMIN_TOKEN: 'secret\r\n',
      ROUNDEL_READ_TOKEN: '\n',
      ROUNDEL_REGION: 'weur\n',
      ROUNDEL_AFFINITY_SECRET: 'a\n',
      PATH: '/bin',
    };
    expect(workerSettings(given)).toEqual({
      ROUNDEL_ADMIN_TOKEN: 'secret',
      ROUNDEL_REGION: 'weur',
      ROUNDEL_AFFINITY_SECRET: 'a\n',
    });
  });

  it('refuse a jurisdiction, which could have no effect', () => {
    expect(() => workerSettings({ ROUNDEL_JURISDICTION: 'eu' })).toThrow('ROUNDEL_JURISDICTION');
    expect(workerSettings({ ROUNDEL_JURISDICTION: '' })).toEqual({});
  });

  it.each([
    ['my secret', 'a space or line break'],
    ['one\ntwo', 'a space or line break'],
    ['schlüssel', '"ü"'],
  ])('refuse the token %j in one line that names the variable', (token, what) => {
    expect(() => workerSettings({ ROUNDEL_KV_TOKEN: token })).toThrow(
      `Cannot use the token in ROUNDEL_KV_TOKEN: HTTP cannot carry ${what}`,
    );
  });
});

describe('a workerd that exits', () => {
  it('is restarted with a backoff that grows until it stays up, but not after shutdown', async () => {
    let time = 0;
    const uptimes = [0, 0, 120_000, 0];
    const pauses: number[] = [];
    const logged: string[] = [];
    const startAgain = async () => {
      const uptime = uptimes.shift();
      if (uptime === undefined) throw new Error('the port is taken');
      return {
        get exited() {
          time += uptime;
          return Promise.resolve('SIGKILL');
        },
      };
    };
    await keepRunning({
      first: await startAgain(),
      startAgain,
      isOver: () => pauses.length === 6,
      notify: (line) => logged.push(line),
      now: () => time,
      pause: async (ms) => {
        pauses.push(ms);
      },
    });
    expect(pauses).toEqual([500, 1_000, 500, 1_000, 2_000, 4_000]);
    expect(logged[0]).toBe('workerd exited: SIGKILL; restarting in 0.5 s, with its stored data');
    expect(logged.filter((line) => line === 'workerd has restarted')).toHaveLength(3);
    expect(logged.at(-1)).toMatch(/^the port is taken; restarting/);
  });
});

describe('a repository that cannot be written', () => {
  it('is built from beside the state', () => {
    const clone = join(folder, 'clone');
    const spare = join(folder, 'spare');
    for (const path of ['worker', '.git']) mkdirSync(join(clone, path), { recursive: true });
    writeFileSync(join(clone, 'wrangler.toml'), 'name = "x"');
    expect(buildLocation(clone, spare)).toEqual({
      builds: join(clone, '.roundel/build'),
      isOwnProject: true,
    });
    // A file in the way keeps any user from writing, root too.
    rmSync(join(clone, '.roundel'), { recursive: true });
    writeFileSync(join(clone, '.roundel'), '');
    expect(buildLocation(clone, spare)).toEqual({ builds: join(spare, 'build'), isOwnProject: false });

    linkProject(clone, join(spare, 'project'));
    expect(readdirSync(join(spare, 'project')).sort()).toEqual(['worker', 'wrangler.toml']);
  });
});

describe('the configuration of workerd', () => {
  it('follows wrangler.toml, read as wrangler reads it', () => {
    const wrangler = unstable_readConfig({ config: 'wrangler.toml' }, { hideWarnings: true });
    const read = readWranglerConfig();
    expect(read.compatibilityDate).toBe(wrangler.compatibility_date);
    expect(read.compatibilityFlags).toEqual(wrangler.compatibility_flags);
    expect(wrangler.main?.endsWith(read.main)).toBe(true);
    expect(read.durableObjects.map(({ name, className }) => ({ name, class_name: className }))).toEqual(
      wrangler.durable_objects.bindings,
    );
    const classes = read.durableObjects.map(({ className }) => className);
    expect(wrangler.migrations.flatMap(({ new_sqlite_classes = [] }) => new_sqlite_classes)).toEqual(classes);
  });

  const input = {
    bundle: { folder: '/builds/x', modules: ['index.js', 'hash.wasm'] },
    wrangler: readWranglerConfig(),
    addresses: ['127.0.0.1:1', '127.0.0.1:2'],
    objectsFolder: '/state/objects',
    configFolder: '/state',
    variables: ['ROUNDEL_ADMIN_TOKEN'],
  };

  it('binds a second edge to the objects of the first', () => {
    const text = workerdConfig(input);
    expect(text.match(/uniqueKey = "roundel-Directory"/g)).toHaveLength(1);
    expect(text).toContain('durableObjectNamespace = (className = "Directory", serviceName = "edge-0")');
    expect(text).toContain('(name = "index.js", esModule = embed "../builds/x/index.js")');
    expect(text).toContain('(name = "hash.wasm", wasm = embed "../builds/x/hash.wasm")');
  });

  it('names secrets and never holds them', () => {
    expect(workerdConfig(input)).toContain(
      '(name = "ROUNDEL_ADMIN_TOKEN", fromEnvironment = "ROUNDEL_BINDING_ROUNDEL_ADMIN_TOKEN")',
    );
  });
});

describe('the state folder', () => {
  it('keeps its token, and belongs to one owner until it is released', async () => {
    const path = join(folder, 'state');
    const state = await openStateFolder(path);
    const token = state.adminToken();
    expect(token).toMatch(/^[\w-]{32}$/);
    state.release();
    const again = await openStateFolder(path);
    expect(again.adminToken()).toBe(token);
    // As PowerShell's `>` writes it.
    writeFileSync(join(path, 'admin-token'), Buffer.from('\ufeffmy-own\r\n', 'utf16le'));
    expect(again.adminToken()).toBe('my-own');
    writeFileSync(join(path, 'admin-token'), Buffer.from('schl\u00fcssel', 'latin1'));
    expect(() => again.adminToken()).toThrow('it is not UTF-8');
    again.release();
  });

  it('has no owner where it is the copy of one in use', { tags: 'slow' }, async () => {
    const path = join(folder, 'in-use');
    const copy = join(folder, 'copy');
    const state = await openStateFolder(path);
    // As another process in the note would have it: our own number never counts as an owner.
    const note = JSON.parse(readFileSync(join(path, 'running.json'), 'utf8')) as object;
    const other = { ...note, pid: process.ppid, command: commandOf(process.ppid) };
    writeFileSync(join(path, 'running.json'), JSON.stringify(other));
    cpSync(path, copy, { recursive: true });
    (await openStateFolder(copy)).release();
    await expect(openStateFolder(path)).rejects.toThrow(`in use by the process ${process.ppid}`);
    state.release();
  });

  it('is taken over from an owner that is gone, even if another process has its number now', async () => {
    const path = join(folder, 'orphaned');
    (await openStateFolder(path)).release();
    const note = { pid: process.ppid, command: 'node of an earlier day', workerdPids: [process.pid] };
    writeFileSync(join(path, 'running.json'), JSON.stringify(note));
    // Its workerd's number is ours now: this process does not run that configuration and must live.
    (await openStateFolder(path)).release();
  });
});

describe('the process table', () => {
  it('knows this process and its parent, and none that does not exist', () => {
    expect(commandOf(process.pid)).toContain('node');
    expect(parentOf(process.pid)).toBe(process.ppid);
    expect(commandOf(2 ** 30)).toBeNull();
    expect(parentOf(2 ** 30)).toBeNull();
  });
});

describe('documentDigest', () => {
  it('is the same for the same document, however it is written', () => {
    const digest = documentDigest('{"pools":{"b":{},"a":{"backends":[{"id":"x","url":"http://x"}]}}}');
    expect(
      documentDigest('{ "pools": { "a": { "backends": [\n{ "url": "http://x", "id": "x" } ] }, "b": {} } }'),
    ).toBe(digest);
    expect(documentDigest('{"pools":{"a":{},"b":{"backends":[{"id":"x","url":"http://x"}]}}}')).not.toBe(
      digest,
    );
  });

  it('keeps the order of lists', () => {
    expect(documentDigest('[1,2]')).not.toBe(documentDigest('[2,1]'));
  });
});
