// `roundel start` for the user's own servers: `--origin`, the roundel.json of a project, and when there are mocks.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get, type RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { adviceFor } from '../../../core/cache/not-cached-reasons.ts';
import { documentDigest } from '../../../local/start/config/adopt-config.ts';
import { checkPorts } from '../../../local/start/host/preflight.ts';
import { mockPorts } from '../../../local/start/mocks/mocks-on-demand.ts';
import { repository } from '../../../local/support/repository.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { startLocalServer } from '../../support/origins/local-server.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { LONG_EJECTION, waitUntil } from '../../support/wait-until.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'roundel-origins-'));
});
afterEach(async () => {
  await endAllStarts();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

async function origin(listener: RequestListener) {
  const server = await startLocalServer(listener);
  onTestFinished(server.stop);
  return server;
}

async function start(...args: string[]) {
  const command = runStart({
    folder,
    args: ['--port', '0', '--processes', '1', '--state', 'state', ...args],
  });
  const { url, token } = await command.ready();
  return {
    ...command,
    url,
    api: new ApiClient({ baseUrl: `${url}/_roundel`, token, fetch }),
    text: async (path: string, headers = {}) => (await fetch(`${url}${path}`, { headers })).text(),
    isHit: async (path: string) => {
      const response = await fetch(`${url}${path}`);
      await response.text();
      return /; hit/.test(response.headers.get('cache-status') ?? '');
    },
    async stop() {
      command.child.kill('SIGTERM');
      await command.ended;
    },
  };
}

const write = (name: string, content: unknown) =>
  writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
const responding = (body: string) => ({ routes: [{ id: 'all', respond: { status: 200, body } }] });

const hostEcho = () =>
  origin(({ headers }, response) => response.setHeader('Cache-Control', 'max-age=600').end(headers.host));
async function replicasOf(api: ApiClient) {
  const { shards, job } = await api.shardsAndJob();
  // A job would be on its way to another number.
  expect(job ?? null).toBeNull();
  return Object.fromEntries(shards.map(({ holds, members }) => [holds, members.length]));
}
const hostOfForm = async (url: string) =>
  (await fetch(`${url}/login`, { method: 'POST', body: 'a=b' })).text();
const textFor = async (url: string, Host: string) =>
  text((await once(get(url, { headers: { Host } }), 'response'))[0]);

describe('--origin', () => {
  it('balances and health-checks origins without a home page, and caches only what they allow', async () => {
    const app = (name: string, status: number) =>
      origin(({ url }, response) => {
        if (url === '/') response.writeHead(status, { Location: '/login' });
        if (url === '/public') response.setHeader('Cache-Control', 'max-age=600');
        response.end(name);
      });
    const origins = await Promise.all([app('a', 404), app('b', 401), app('c', 302), app('d', 503)]);
    const edge = await start(...origins.flatMap(({ url }) => ['--origin', `localhost:${new URL(url).port}`]));
    const failed = new URL(origins[3].url).port;
    await waitUntil(() => edge.stderr().includes(`localhost-${failed} is unhealthy`));
    expect(edge.stderr().match(/is unhealthy/g)).toHaveLength(1);
    await waitUntil(async () => {
      const names: string[] = [];
      for (let i = 0; i < 6; i++) names.push(await edge.text('/page'));
      return names.sort().join('') === 'aabbcc';
    });
    await waitUntil(() => edge.isHit('/public'));
    expect(await edge.isHit('/page')).toBe(false);
    expect(edge.stdout()).toContain('--ttl');
  });

  it.each([
    [{ 'Cache-Control': 'max-age=0' }, 'zero-ttl'],
    [{ 'Cache-Control': 'public, max-age=0', ETag: '"a"' }, 'zero-ttl'],
    [{ Expires: '0' }, 'zero-ttl'],
    [{ 'Cache-Control': 'no-cache' }, 'no-cache'],
  ])('does not advise --ttl for a home page with %j', FOR_RELEASE, async (headers, reason) => {
    const { url } = await origin((_, response) => response.writeHead(200, headers).end('home'));
    const edge = await start('--origin', url);
    expect(edge.stdout()).toContain(adviceFor(reason).remedy);
    expect(edge.stdout()).not.toContain('--ttl 60');
  });

  it("never serves its own trial, another visitor's page, or that of an earlier start", {
    tags: 'slow',
  }, async () => {
    const echo = (name: string) =>
      origin(({ headers }, response) =>
        response.end(`${name} ${headers.host} ${headers.cookie ?? headers['user-agent']}`),
      );
    const [a, b] = await Promise.all([echo('a'), echo('b')]);
    const flags = ['--ttl', '600', '--host-header', 'www.example.com'];
    const first = await start('--origin', a.url, ...flags);
    expect(first.stdout()).toContain('"hit"');
    expect(await first.text('/', { Cookie: 'me=1' })).toBe('a www.example.com me=1');
    expect(await first.text('/', { 'User-Agent': 'browser' })).toBe('a www.example.com browser');
    await waitUntil(() => first.isHit('/'));
    await first.stop();
    // The port is part of the cache key.
    const second = await start('--origin', b.url, ...flags, '--port', new URL(first.url).port);
    expect(await second.text('/')).toMatch(/^b /);
  });

  it("sends the visitor's Host, until --no-pass-host, and caches each host's pages apart", async () => {
    const { url } = await hostEcho();
    const first = await start('--origin', url);
    const { host, port } = new URL(first.url);
    expect(await hostOfForm(first.url)).toBe(host);
    await waitUntil(() => first.isHit('/page'));
    const other = await textFor(`${first.url}/page`, 'www.example.com');
    expect([await first.text('/page'), other]).toEqual([host, 'www.example.com']);
    expect(first.stdout()).toContain('--no-pass-host');
    await first.stop();
    const second = await start('--origin', url, '--no-pass-host', '--port', port);
    const own = new URL(url).host;
    expect([await hostOfForm(second.url), await second.text('/page')]).toEqual([own, own]);
    expect(second.stdout()).toContain('--pass-host');
  });

  it('names a proxy whose headers it ignores, and believes it after the advised flag', async () => {
    const { url } = await origin(({ headers }, response) =>
      response.end(`${headers['x-forwarded-proto']} ${headers['x-real-ip']}`),
    );
    const proxied = { 'x-forwarded-for': '192.0.2.7', 'x-forwarded-proto': 'https' };
    const first = await start('--origin', url);
    // Only one request in 30 s is reported, so this one would take the place of the next.
    expect(await first.text('/')).toBe('http 127.0.0.1');
    expect(await first.text('/', proxied)).toBe('http 127.0.0.1');
    const advice = /--trusted-proxy [\d.]+/;
    await waitUntil(() => advice.test(first.stdout() + first.stderr()));
    const { problems } = await first.api.status();
    expect(problems).toMatchObject([
      { severity: 'warning', what: expect.stringMatching(/X-Forwarded-For and X-Forwarded-Proto/) },
    ]);
    await first.stop();
    const second = await start(
      '--origin',
      url,
      ...(advice.exec(problems[0]?.todo ?? '')?.[0].split(' ') ?? []),
    );
    expect(await second.text('/', proxied)).toBe('https 192.0.2.7');
  });

  it('reports no ejection that a crash has ended', FOR_RELEASE, async () => {
    const serve = (status: number) => origin((_, response) => response.writeHead(status).end());
    const backends = [await serve(200), await serve(500)].map(({ url }, i) => ({ id: `b${i}`, url }));
    write('site.json', {
      pools: { web: { backends, outlier: LONG_EJECTION } },
      routes: [{ id: 'all', pool: 'web' }],
    });
    const stateAt = async ({ health }: ApiClient) =>
      (await health()).pools.web?.backends.b1?.availability?.state;
    const first = await start('--config', 'site.json');
    await waitUntil(async () => {
      await first.text('/');
      return (await first.api.events()).events.some(({ type }) => type === 'backend-ejected');
    });
    expect(await stateAt(first.api)).toBe('ejected');
    first.signalGroup('SIGKILL');
    await first.ended;
    const second = await start('--config', 'site.json');
    await waitUntil(async () => (await stateAt(second.api)) === 'up');
  });

  it('gives the cache of a new state one replica, which later starts keep', { tags: 'slow' }, async () => {
    const { url } = await hostEcho();
    const first = await start('--origin', url);
    expect(await replicasOf(first.api)).toEqual({ responses: 1, pairs: 3 });
    const { version } = await first.api.patchConfig({ pools: { web: { retry: { attemptsMax: 1 } } } });
    await first.stop();
    const same = await start('--origin', url);
    expect((await same.api.config()).version).toBe(version);
    await same.stop();
    const other = await start('--origin', url, '--ttl', '5');
    expect(await replicasOf(other.api)).toEqual({ responses: 1, pairs: 3 });
  });

  it('leaves three replicas to the cache of a file, and of its state', FOR_RELEASE, async () => {
    write('file.json', responding('file'));
    const first = await start('--config', 'file.json');
    expect(await replicasOf(first.api)).toEqual({ responses: 3, pairs: 3 });
    await first.stop();
    const second = await start('--origin', (await hostEcho()).url);
    expect(await replicasOf(second.api)).toEqual({ responses: 3, pairs: 3 });
  });

  it('keeps the Host, cache and changes of a state directory of 0.3.0', { tags: 'slow' }, async () => {
    const { url } = await hostEcho();
    const own = new URL(url).host;
    // That release stored this configuration as it does a file, and marked it as that of --origin.
    const web = {
      backends: [{ id: own.replace(':', '-'), url }],
      strategy: { type: 'round-robin' },
      health: { path: '/', timeoutMs: 5_000, expect: { status: ['200-499'] } },
    };
    const id = `site-${documentDigest(JSON.stringify({ urls: [url] })).slice(0, 8)}`;
    const config = { pools: { web }, routes: [{ id, pool: 'web', cache: { enabled: true } }] };
    write('old.json', config);
    const old = await start('--config', 'old.json');
    await waitUntil(() => old.isHit('/page'));
    const { version } = await old.api.putConfig({ ...config, pools: { web, added: web } });
    await old.stop();
    write('state/config-given', `origins ${documentDigest(JSON.stringify(config))}\n`);
    write('state/config-source', 'origins');
    const flags = ['--origin', url, '--port', new URL(old.url).port];
    const same = await start(...flags);
    expect(await same.isHit('/page')).toBe(true);
    const restart = [join(repository, 'local/restart.ts'), '--state', join(folder, 'state')];
    await promisify(execFile)(process.execPath, restart);
    expect([await hostOfForm(same.url), (await same.api.config()).version]).toEqual([own, version]);
    await same.stop();
    const passing = await start(...flags, '--pass-host');
    expect(await passing.text('/page')).toBe(new URL(passing.url).host);
  });

  it("sends another Host over the runtime's own connections", { tags: 'slow' }, async () => {
    const { url } = await origin(({ headers, rawHeaders }, response) =>
      response.end(`${headers.host} ${rawHeaders.find((name) => /^x-name$/i.test(name))}`),
    );
    const edge = await start(
      '--origin',
      url.replace('127.0.0.1', 'localhost'),
      '--host-header',
      'www.example.com',
    );
    // The runtime keeps the client's spelling of a name, while a socket sends lower case.
    await waitUntil(async () => (await edge.text('/', { 'X-Name': 'a' })) === 'www.example.com X-Name');
  });

  it('says which configuration it replaces, and when its own was changed', FOR_RELEASE, async () => {
    const { url } = await origin((_, response) => response.end('origin'));
    const first = await start('--no-mocks');
    await first.api.putConfig(responding('mine'));
    await first.stop();
    const second = await start('--origin', url);
    expect(await second.text('/')).toBe('origin');
    await second.api.rollBack(Number(/config rollback (\d+)/.exec(second.stderr())?.[1]));
    expect(second.stderr()).not.toContain('config history');
    await second.stop();
    const third = await start('--origin', url);
    expect([await third.text('/'), third.stderr()]).toEqual([
      'mine',
      expect.stringContaining('config history'),
    ]);
  });
});

describe('a project', () => {
  it('has its roundel.json served, with the signing secrets of .dev.vars but not its tokens', async () => {
    const { url } = await origin((_, response) => response.end('origin'));
    write('roundel.json', {
      pools: { web: { backends: [{ id: 'a', url }], affinity: { type: 'cookie' } } },
      routes: [{ id: 'all', pool: 'web' }],
    });
    write(
      '.dev.vars',
      'ROUNDEL_AFFINITY_SECRET=a-secret-for-cookies\nROUNDEL_READ_TOKEN=read\nROUNDEL_ADMIN_TOKEN=admin\n',
    );
    const edge = await start();
    expect((await fetch(edge.url)).headers.get('set-cookie')).toContain('roundel-affinity=');
    for (const token of ['read', 'admin']) {
      const headers = { Authorization: `Bearer ${token}` };
      expect((await fetch(`${edge.url}/_roundel/v1/config`, { headers })).status).toBe(401);
    }
    // `init` writes an admin token into every project, so that one gets a note in the banner instead of a warning.
    expect(edge.stderr().match(/ROUNDEL_\w+_TOKEN/g)).toEqual(['ROUNDEL_READ_TOKEN']);
    expect(edge.stdout()).toMatch(/admin token .*\n.*\.dev\.vars/);
  });

  it('keeps the value of a secret whose name the shell also uses', async () => {
    const names = ['ORDINARY', 'PWD', 'PPID', 'IFS', '_'];
    const { url } = await origin((request, response) =>
      response.end(names.map((_, i) => request.headers[`x-${i}`]).join(' ')),
    );
    const setHeaders = Object.fromEntries(names.map((secret, i) => [`x-${i}`, { secret }]));
    write('roundel.json', {
      pools: { web: { backends: [{ id: 'a', url }] } },
      routes: [{ id: 'all', pool: 'web', request: { setHeaders } }],
    });
    write('.dev.vars', names.map((name, i) => `${name}=value-${i}\n`).join(''));
    const edge = await start();
    expect(await (await fetch(edge.url)).text()).toBe('value-0 value-1 value-2 value-3 value-4');
  });

  it('has sticky sessions without a secret of its own, and they outlast a stop', async () => {
    const servers = await Promise.all(['a', 'b'].map((id) => origin((_, response) => response.end(id))));
    const backends = servers.map(({ url }, i) => ({ id: `${i}`, url }));
    write('roundel.json', {
      pools: { web: { backends, affinity: { type: 'cookie' } } },
      routes: [{ id: 'all', pool: 'web' }],
    });
    const first = await start();
    const pinned = await fetch(first.url);
    const [cookie = ''] = pinned.headers.get('set-cookie')?.split(';') ?? [];
    const backend = await pinned.text();
    await first.stop();
    const again = await fetch((await start()).url, { headers: { cookie } });
    expect([cookie, again.headers.get('set-cookie'), await again.text()]).toEqual([
      expect.stringContaining('roundel-affinity='),
      null,
      backend,
    ]);
  });

  it('replaces the configuration of --origin, and says how to return', { tags: 'slow' }, async () => {
    const { url } = await origin((_, response) => response.end('origin'));
    await (await start('--origin', url)).stop();
    write('roundel.json', responding('project'));
    const edge = await start();
    expect([await edge.text('/'), edge.stderr()]).toEqual([
      'project',
      expect.stringContaining('config rollback'),
    ]);
  });

  it('keeps a configuration from elsewhere until --config names the file', { tags: 'slow' }, async () => {
    const served = async (...args: string[]) => {
      const edge = await start('--no-mocks', ...args);
      return [await edge.text('/'), edge.stderr().includes('--config'), await edge.stop()].slice(0, 2);
    };
    const first = await start('--no-mocks');
    await first.api.putConfig(responding('api'));
    await first.stop();
    write('roundel.json', responding('one'));
    expect(await served()).toEqual(['api', true]);
    expect(await served('--config', 'roundel.json')).toEqual(['one', false]);
    write('roundel.json', responding('two'));
    expect(await served()).toEqual(['two', false]);
  });
});

const isFree = await checkPorts(mockPorts(9001)).then(
  () => true,
  () => false,
);

describe('--config', { tags: 'slow' }, () => {
  it(
    'starts the mock origins only if the configuration names their ports',
    onlyIf(isFree, 'their ports are in use'),
    async () => {
      write('my.json', responding('mine'));
      const edge = await start('--config', 'my.json');
      await expect(checkPorts(mockPorts(9001))).resolves.toBeUndefined();
      const pools = { web: { backends: [{ id: 'b', url: 'http://127.0.0.1:9002' }] } };
      const config = { pools, routes: [{ id: 'all', pool: 'web' }] };
      await edge.api.putConfig(config);
      await waitUntil(async () => (await edge.text('/hello')).startsWith('Hello from origin b'));
      await edge.stop();
      write('my.json', config);
      const mocked = await start('--config', 'my.json');
      expect(await mocked.text('/hello')).toMatch(/^Hello from origin b/);
      await mocked.stop();
    },
  );
});
