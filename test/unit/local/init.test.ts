// `roundel init`: how the project depends on this package, what becomes of files that are there, Node versions, and
// the files that the Deploy to Cloudflare button reads.

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseEnv } from 'node:util';
import { parse } from 'smol-toml';
import { afterAll, describe, expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { REGIONS } from '../../../core/config/values/regions.ts';
import { sourceOfSplit } from '../../../local/bundle/split-entries.ts';
import { createProject } from '../../../local/init/create-project.ts';
import { leavesProject, remoteSource } from '../../../local/init/own-dependency.ts';
import { reportOf } from '../../../local/init/report.ts';
import { TOOLS } from '../../../local/init/tools.ts';
import { repository } from '../../../local/support/repository.ts';

const root = mkdtempSync(join(tmpdir(), 'roundel-init-'));
afterAll(() => rmSync(root, { recursive: true }));

const read = (...path: string[]) => readFileSync(join(...path), 'utf8');
const manifestOf = (folder: string) => JSON.parse(read(folder, 'package.json'));

/** A folder with these files, in which the package is installed. */
function installation(files: Record<string, string | object>) {
  const folder = mkdtempSync(join(root, 'user-'));
  const packageFolder = join(folder, 'node_modules/roundel');
  for (const path of ['package.json', '.dev.vars.example', 'docs/examples/own-worker'])
    cpSync(join(repository, path), join(packageFolder, path), { recursive: true });
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  }
  const init = (name: string) => createProject(join(folder, name), { packageFolder });
  return { folder, init };
}
const installedAs = (roundel: string) => ({ 'package.json': { dependencies: { roundel } } });
/** With this, `init` need not build the repository. */
const folderWithDependency = () => installation(installedAs('^0.2.0')).folder;

function ignoredByGit(folder: string, paths: readonly string[]): string[] {
  const git = mkdtempSync(join(root, 'git-'));
  cpSync(join(folder, '.gitignore'), join(git, '.gitignore'));
  execFileSync('git', ['init', '--quiet'], { cwd: git });
  return `${execFileSync('git', ['check-ignore', ...paths], { cwd: git })}`.trim().split('\n');
}

describe('the dependency on roundel', () => {
  it.each([
    ['^0.2.0', '^0.2.0'],
    ['npm:@example/roundel@^0.2.0', 'npm:@example/roundel@^0.2.0'],
    ['git+https://git.example.com/roundel.git#release', 'git+https://git.example.com/roundel.git#release'],
    ['https://example.com/roundel.tgz', 'https://example.com/roundel.tgz'],
  ])('installed as %s is %s', (installed, expected) => {
    const { folder } = installation(installedAs(installed)).init('edge');
    expect(manifestOf(folder).dependencies).toEqual({ roundel: expected });
  });

  it.each([
    ['^0.2.0', []],
    ['git+https://git.example.com/r.git#release', ['git+https://git.example.com/r.git']],
  ])('installed as %s is approved as %j, so that npm does not warn of its script', (installed, sources) => {
    const { allowScripts } = manifestOf(installation(installedAs(installed)).init('edge').folder);
    expect(Object.keys(allowScripts)).toEqual(['esbuild', 'workerd', ...sources]);
  });

  it.each([
    ['file:../r.tgz', true],
    ['git+file:///srv/roundel#release', true],
    ['~/r.tgz', true],
    ['link:../roundel', true],
    ['file:D:\\r.tgz', true],
    ['file:vendor/r.tgz', false],
    ['./r.tgz', false],
    ['workspace:*', false],
  ])('%s is of no use to another project, and leaves its own: %s', (spec, leaves) => {
    expect(remoteSource(join(installation(installedAs(spec)).folder, 'node_modules/roundel'))).toBeNull();
    expect(leavesProject(spec)).toBe(leaves);
  });

  it('is built first in a clone, whose other files stay out', { tags: 'slow' }, () => {
    const user = installation({
      'node_modules/roundel/.dev.vars': 'SECRET=1',
      'node_modules/roundel/tools/package/build.ts': `import { cpSync } from 'node:fs';
        cpSync(import.meta.filename, import.meta.dirname + '/../../dist/cli.js');`,
    }).folder;
    // Node runs no TypeScript under node_modules.
    const packageFolder = join(user, 'clone');
    cpSync(join(user, 'node_modules/roundel'), packageFolder, { recursive: true });
    const { folder, dependency } = createProject(join(user, 'edge'), { packageFolder });
    const paths = `${execFileSync('tar', ['-tzf', dependency.slice('file:'.length)], { cwd: folder })}`;
    expect(paths).toContain('package/dist/cli.js');
    expect(paths).not.toMatch(/\.dev\.vars$|tools/m);
  });

  it.each([
    ['nothing records its source, as for a global installation', {}, 'edge'],
    ['its tarball is outside', { ...installedAs('file:r.tgz'), 'r.tgz': '' }, 'edge'],
    ['npm has listed a local repository there', installedAs('git+file:///srv/roundel'), '.'],
  ])('is a copy in the project if %s', { tags: 'slow' }, (_, files, name) => {
    const { folder, dependency, created } = installation(files).init(name);
    expect(read(folder, 'package.json').match(/file:[^"]*/g)).toEqual([dependency]);
    const tarball = `roundel-${manifestOf(repository).version}.tgz`;
    expect([dependency, created]).toEqual([`file:${tarball}`, expect.arrayContaining([tarball])]);
    const packed = execFileSync('tar', ['-xzOf', tarball, 'package/package.json'], { cwd: folder });
    expect(JSON.parse(`${packed}`)).toEqual({ ...manifestOf(repository), scripts: undefined });
  });
});

describe('existing files', () => {
  it('a package.json that only npm wrote is completed, and keeps its entries', () => {
    const written = { dependencies: { roundel: '^0.2.0', a: '1' }, devDependencies: { wrangler: '^4' } };
    const { folder } = installation({ 'package.json': written }).init('.');
    expect(manifestOf(folder)).toMatchObject({ ...written, scripts: { test: 'vitest run' } });
  });

  it('a .gitignore gets the lines that keep the tokens out of git', () => {
    const project = installation({ ...installedAs('^0.2.0'), '.gitignore': 'node_modules\nmine' }).init('.');
    expect(read(project.folder, '.gitignore')).toMatch(/^node_modules\nmine\n\.wrangler/);
    expect(project.kept).toEqual([]);
    expect(reportOf(project, project.folder)).toContain(
      'Added to .gitignore: .wrangler/ .roundel/ .dev.vars ',
    );
  });

  it.each([{}, { '.gitignore': '*.tgz\n!.dev.vars.example\n' }])(
    'with %j, git takes the tarball and no secrets',
    (files) => {
      const { folder } = installation({ ...installedAs('^0.2.0'), ...files }).init('.');
      const secrets = ['.dev.vars', '.dev.vars.staging', '.env', '.env.local', '.roundel/state'];
      expect(ignoredByGit(folder, [...secrets, '.dev.vars.example', 'roundel-1.0.0.tgz'])).toEqual(secrets);
    },
  );

  it.each([
    ['packages:\n  - apps/*\n', false],
    ['allowBuilds:\n  workerd: true\n', true],
  ])('below a pnpm-workspace.yaml with %j, the project gets its own: %s', (text, isCreated) => {
    const { created } = installation({ ...installedAs('^0.2.0'), 'pnpm-workspace.yaml': text }).init(
      'apps/edge',
    );
    expect(created.includes('pnpm-workspace.yaml')).toBe(isCreated);
  });

  it('a file is not taken for the folder', () => {
    expect(() => installation({ notes: 'mine' }).init('notes')).toThrow(/notes: it is a file; name a folder/);
  });

  it("the user's own stay as they are, and the steps install what is missing", () => {
    const files = {
      'package.json': '{ "name": "shop", "dependencies": { "roundel": "^0.2.0", "typescript": "7" } }',
      '.gitignore':
        'mine\r\n/node_modules\r\n.wrangler\r\n.roundel/\r\n.dev.vars\n.dev.vars.*\n.env*\n!.dev.vars.example\n!.env.example\n!roundel-*.tgz',
      '.dev.vars': 'MINE=1',
      'roundel.json': '{}',
      'worker.test.ts': '// mine',
    };
    const project = installation(files).init('.');
    for (const [name, text] of Object.entries(files)) expect(read(project.folder, name)).toBe(text);
    const report = reportOf(project, project.folder);
    expect(report).toContain(`Left unchanged: ${Object.keys(files).sort().join(', ')}\n`);
    expect(report).toMatch(
      /Next:\n\n {2}npm pkg set .*allowScripts\.workerd=true.*\n {2}npm install --save-dev --save-exact \S+ miniflare@\S+ vitest@\S+ wrangler@\S+\n {2}npx vitest run\n/,
    );
  });

  it.each([
    [{ 'edge/wrangler.jsonc': '{}' }, 'it has wrangler.jsonc already'],
    [{ 'edge/package.json': '{' }, /^Cannot read .*package\.json: /],
  ])('%j stops it before it writes anything', (files, message) => {
    const { folder, init } = installation(files);
    expect(() => init('edge')).toThrow(message);
    expect(readdirSync(join(folder, 'edge'))).toHaveLength(1);
  });
});

it.each([
  ['weur', ['weur', 'eeur']],
  ['sam', ['sam', 'enam', 'wnam', 'weur']],
  [null, ['enam', 'wnam']],
] as const)('names every region that will have the data of the home %s', (home, regions) => {
  const project = createProject(folderWithDependency(), { packageFolder: repository, ...(home && { home }) });
  const named = reportOf(project, '.').match(
    new RegExp(`(?<![\\w/-])(${REGIONS.join('|')})(?![\\w/-])`, 'g'),
  );
  expect(new Set(named)).toEqual(new Set(regions));
});

describe('--origin and --home', () => {
  const context = { packageFolder: repository, origins: { urls: ['https://a.example'] } };

  it('write a valid configuration with one cache replica, and the region as a variable only', () => {
    const { folder } = createProject(folderWithDependency(), { ...context, home: 'apac' });
    expect(parseConfig(JSON.parse(read(folder, 'roundel.json')))).toMatchObject({
      config: {
        pools: { web: { backends: [{ url: 'https://a.example' }] } },
        routes: [{ pool: 'web', cache: { enabled: true } }],
        staleness: { keepWarm: true, configMs: 5_000 },
        shards: { cache: { replicas: 1 } },
      },
    });
    expect(parse(read(folder, 'wrangler.toml')).vars).toMatchObject({ ROUNDEL_HOME: 'apac' });
    expect(Object.keys(parseEnv(read(folder, '.dev.vars.example')))).toEqual(['ROUNDEL_ADMIN_TOKEN']);
  });

  it('write the proxy of --trusted-proxy for every route', () => {
    const origins = { ...context.origins, trustedProxies: ['10.0.0.0/8'] };
    const { folder } = createProject(folderWithDependency(), { ...context, origins });
    expect(parseConfig(JSON.parse(read(folder, 'roundel.json')))).toMatchObject({
      config: { routes: [{ request: { trustedProxies: ['10.0.0.0/8'] } }] },
    });
  });

  it('come with a README whose link leads to a section of the manual', () => {
    const { folder } = createProject(folderWithDependency(), context);
    const [, page = '', section] =
      /\(node_modules\/roundel\/(.+)#(.+)\)/.exec(read(folder, 'README.md')) ?? [];
    expect(read(repository, page).toLowerCase()).toContain(`\n## ${section}\n`);
  });

  it('are not dropped in favor of an existing roundel.json', () => {
    const { folder } = installation({ 'roundel.json': '{}' });
    expect(() => createProject(folder, context)).toThrow('roundel.json');
  });
});

describe('a project that was created without --origin', () => {
  const init = (folder: string, ...flags: string[]) =>
    spawnSync(process.execPath, [join(repository, 'local/init.ts'), folder, ...flags], { encoding: 'utf8' });

  it('gets its backends from the command that init shows', { tags: 'slow' }, () => {
    const folder = folderWithDependency();
    expect(init(folder).stdout).toContain('init --origin');
    expect(init(folder, '--origin', 'https://a.example')).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('roundel.json'),
    });
    const atOnce = folderWithDependency();
    expect(init(atOnce, '--origin', 'https://a.example').stdout).not.toContain('--origin');
    expect(read(folder, 'roundel.json')).toBe(read(atOnce, 'roundel.json'));
  });

  it('keeps a roundel.json that was edited, and does not drop --home', () => {
    const { folder } = createProject(folderWithDependency(), { packageFolder: repository });
    expect(init(folder, '--origin', 'https://a.example', '--home', 'weur').status).toBe(1);
    const edited = read(folder, 'roundel.json').replace('welcome', 'mine');
    writeFileSync(join(folder, 'roundel.json'), edited);
    expect(init(folder, '--origin', 'https://a.example').status).toBe(1);
    expect(read(folder, 'roundel.json')).toBe(edited);
  });
});

describe('the tools', () => {
  it('are those that this repository is tested with', () => {
    expect(manifestOf(repository).devDependencies).toMatchObject(TOOLS);
  });

  it('are all that a new project installs, on the Node that Roundel needs', () => {
    const { devDependencies, engines } = manifestOf(installation(installedAs('^0.2.0')).init('edge').folder);
    expect({ devDependencies, engines }).toEqual({ devDependencies: TOOLS, engines: { node: '>=26' } });
  });
});

// https://developers.cloudflare.com/workers/platform/deploy-buttons/
describe.each([
  ['this repository', () => repository, 'node local/wrangler.ts deploy'],
  ['a new project', () => installation(installedAs('^0.2.0')).init('edge').folder, 'roundel wrangler deploy'],
])('the Deploy to Cloudflare button, for %s,', (_, folderOf, script) => {
  it('prompts for the admin token and the home region, describes them, and suggests no value', () => {
    const folder = folderOf();
    expect({ ...parseEnv(read(folder, '.dev.vars.example')) }).toEqual({
      ROUNDEL_ADMIN_TOKEN: '',
      ROUNDEL_HOME: '',
    });
    expect(manifestOf(folder).cloudflare.bindings).toEqual({
      ROUNDEL_ADMIN_TOKEN: { description: expect.stringContaining('openssl rand') },
      ROUNDEL_HOME: { description: expect.any(String) },
    });
    for (const region of REGIONS)
      expect(manifestOf(folder).cloudflare.bindings.ROUNDEL_HOME.description).toContain(`\`${region}\``);
    // A pattern such as `.dev.vars*` would keep the example out of git.
    expect(ignoredByGit(folder, ['.dev.vars', '.dev.vars.example'])).toEqual(['.dev.vars']);
  });

  it('finds a deploy script, and a Worker that needs no domain and no resource but its objects', () => {
    const folder = folderOf();
    const { deploy, build } = manifestOf(folder).scripts;
    expect([deploy, build]).toEqual([script, undefined]);
    const wrangler = parse(read(folder, 'wrangler.toml'));
    expect(wrangler).toMatchObject({ name: expect.any(String), migrations: [{ tag: 'v1' }] });
    for (const field of ['account_id', 'routes', 'r2_buckets', 'services'])
      expect(wrangler[field]).toBeUndefined();
  });
});

it.each([
  ['package.json', '{}', true],
  ['package.json', '{"workspaces":["apps/*"]}', false],
  ['pnpm-workspace.yaml', 'packages:\n  - apps/*\n', false],
])(
  'below a %s with %j, a project uploads modules from its own node_modules: %s',
  (name, text, isSeparate) => {
    const { folder } = installation({ ...installedAs('^0.2.0'), [`shop/${name}`]: text }).init(
      'shop/apps/edge',
    );
    const { find_additional_modules, rules, base_dir, ...others } = parse(read(folder, 'wrangler.toml'));
    expect([find_additional_modules, rules, base_dir].map(Boolean)).toEqual(Array(3).fill(isSeparate));
    expect(others).toMatchObject({ compatibility_flags: expect.any(Array), keep_names: false });
  },
);

it.each(['wrangler.toml', 'docs/examples/own-worker/wrangler.toml'])(
  '%s has wrangler dev watch its code',
  (file) => {
    const { main: built, build } = parse(read(repository, file));
    const main = sourceOfSplit(`${built}`) ?? built;
    expect(build).toMatchObject({ watch_dir: expect.arrayContaining([`${main}`.split('/')[0]]) });
  },
);

it.each(['wrangler.toml', 'docs/examples/own-worker/wrangler.toml'])(
  '%s binds the bucket that its commands create, once that is uncommented',
  (file) => {
    const text = read(repository, file);
    const uncommented = text.replace(/^# \[\[r2_buckets\]\]\n(# .*\n)+/gm, (block) =>
      block.replaceAll('# ', ''),
    );
    const [, bucket] = /bucket create (\S+)\n.*bucket lifecycle add \1 \S+ --expire-days/.exec(text) ?? [];
    expect(parse(text).r2_buckets).toBeUndefined();
    expect(parse(uncommented).r2_buckets).toContainEqual({ binding: 'ROUNDEL_SLICES', bucket_name: bucket });
  },
);

it('a new project has nothing that the Free plan refuses, and offers the limits that a clone keeps', () => {
  const text = read(repository, 'docs/examples/own-worker/wrangler.toml');
  const { limits, vars, migrations } = parse(text);
  expect([limits, vars]).toEqual([undefined, {}]);
  // Free has only objects with SQLite (durable-objects/platform/pricing).
  expect(migrations).toEqual([{ tag: 'v1', new_sqlite_classes: expect.any(Array) }]);
  const uncommented = text.replace(/^# (?=\[limits]|(cpu_ms|subrequests|ROUNDEL_SUBREQUESTS) =)/gm, '');
  for (const one of [uncommented, read(repository, 'wrangler.toml')])
    expect(parse(one)).toMatchObject({
      limits: { cpu_ms: 300_000, subrequests: 50_000 },
      vars: { ROUNDEL_SUBREQUESTS: '50000' },
    });
});

it('.dev.vars.example names every token and secret', () => {
  const names = (path: string) => new Set(read(repository, path).match(/ROUNDEL_\w+_(TOKEN|SECRET)/g));
  expect(names('.dev.vars.example')).toEqual(names('worker/types/env.ts'));
});
