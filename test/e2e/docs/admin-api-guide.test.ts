// docs/admin-api.md, word for word but for its port numbers: its commands run in a shell against `roundel start`, and
// visitors' requests show their effect.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { type LocalServer, startLocalServer } from '../../support/origins/local-server.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';
import { isAsShown, stepsOf } from '../../tutorial/steps.ts';

const PAGE = readFileSync(join(repository, 'docs/admin-api.md'), 'utf8');
/** The default of `staleness.configMs`. */
const CONFIG_MS = 2_000;

const scratch = mkdtempSync(join(tmpdir(), 'roundel-api-guide-'));
afterAll(async () => {
  await endAllStarts();
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
});

async function start(folder: string, args: readonly string[]) {
  const command = runStart({ folder, args: ['--port', '0', '--state', '.roundel/state', ...args] });
  const { url, token } = await command.ready();
  return {
    url,
    api: new ApiClient({ baseUrl: `${url}/_roundel`, token, fetch }),
    async stop() {
      command.child.kill('SIGTERM');
      await command.ended;
    },
  };
}

/** The reader's second terminal. Each block has a shell of its own, which inherits the variables of the last. */
function terminal(folder: string, edgeUrl: string, extraPort: string) {
  const steps = stepsOf(
    PAGE.replaceAll(/http:\/\/127\.0\.0\.1:8787|3003/g, (text) => (text === '3003' ? extraPort : edgeUrl)),
  );
  const PATH = [dirname(programPath('curl')), dirname(programPath('jq')), process.env.PATH].join(delimiter);
  let variables = '';
  return {
    serverCommand: steps.find(({ keepsRunning }) => keepsRunning)?.command ?? '',
    async follow(title: string) {
      const own = steps.filter(({ section, keepsRunning }) => section === title && !keepsRunning);
      expect(own, title).not.toEqual([]);
      for (const { command, shown } of own) {
        const script = [variables, command, 'export -p > variables'].join('\n');
        const { stdout, stderr } = await promisify(execFile)('sh', ['-ec', script], {
          cwd: folder,
          env: { PATH },
        });
        variables = readFileSync(join(folder, 'variables'), 'utf8');
        expect(stderr, command).toBe('');
        expect(stdout, command).not.toMatch(/urn:roundel:problem|"warnings":\[\{/);
        if (shown !== null) expect(isAsShown(stdout, shown), stdout).toBe(true);
      }
    },
  };
}

/** How many of `count` requests the added backend serves, once the last change applies. None may fail. */
async function servedByExtra(url: string, count: number): Promise<number> {
  await outlast(CONFIG_MS);
  let served = 0;
  for (let i = 0; i < count; i++) {
    // A POST is neither cached nor retried once it was sent.
    const response = await fetch(`${url}/order`, { method: 'POST', body: 'x' });
    expect(response.status).toBe(200);
    if ((await response.text()) === 'extra\n') served++;
  }
  return served;
}

async function frameOptions(url: string): Promise<string | null> {
  await outlast(CONFIG_MS);
  return (await fetch(`${url}/page`, { method: 'HEAD' })).headers.get('x-frame-options');
}

describe('the guide to the admin API', { ...needs('jq'), concurrent: true }, () => {
  it('works after a start with --origin, on several processes', needs('curl'), async ({ onTestFinished }) => {
    const folder = mkdtempSync(join(scratch, 'origins-'));
    const slow = Promise.withResolvers<void>();
    const servers = await Promise.all(
      ['a', 'b', 'extra\n'].map((name) =>
        startLocalServer(async ({ url }, response) => {
          if (url === '/download') response.write('the ');
          if (name === 'extra\n' && url === '/download') await slow.promise;
          response.end(name);
        }),
      ),
    );
    for (const { stop } of servers) onTestFinished(stop);
    const [a, b, extra] = servers as [(typeof servers)[0], (typeof servers)[0], (typeof servers)[0]];
    const flags = ['--origin', a.url, '--origin', b.url];
    let edge = await start(folder, ['--processes', '3', ...flags]);
    const { follow } = terminal(folder, edge.url, new URL(extra.url).port);

    await follow('Connect');
    const first = await edge.api.config();
    await follow('Add a backend');
    expect(await servedByExtra(edge.url, 12)).toBeGreaterThan(0);
    await follow('Change its weight');

    // Downloads that outlast the page's pause, in processes that serve nothing else meanwhile.
    const downloads = await Promise.all(
      Array.from({ length: 20 }, () => fetch(`${edge.url}/download`, { method: 'POST' })),
    );
    const held = extra.requests.filter(({ url }) => url === '/download').length;
    expect(held).toBeGreaterThan(0);
    await follow('Drain it');
    const stopped = follow('Know when it may stop').then(extra.stop);
    // Just before the page's first check, which would make one more process report.
    await outlast(Number(/^sleep (\d+)$/m.exec(PAGE)?.[1]) * 1_000 - 500);
    expect((await edge.api.stats()).inFlight).toEqual({ web: { extra: held } });
    await outlast(3_000);
    slow.resolve();
    const bodies = await Promise.all(downloads.map((download) => download.text()));
    expect(bodies.filter((body) => body === 'the extra\n')).toHaveLength(held);
    await stopped;
    expect(await servedByExtra(edge.url, 10)).toBe(0);
    // A retry would hide a request that was sent to the stopped server.
    const { events } = await edge.api.events();
    expect(events.map(({ type }) => type)).toContain('config-changed');
    expect(events.filter(({ type }) => /^(origin-|request-failed)/.test(type))).toEqual([]);

    await follow('Remove it');
    expect((await edge.api.config()).config.pools?.web?.backends).toEqual(first.config.pools?.web?.backends);
    await follow('Change a route');
    expect(await frameOptions(edge.url)).toBe('DENY');
    const edited = await edge.api.config();
    await follow('Keep your changes');
    await follow('Roll back');
    expect(await frameOptions(edge.url)).toBeNull();
    expect((await edge.api.config()).config).toEqual(first.config);

    await edge.api.rollBack(edited.version);
    for (const [args, expected] of [
      [flags, 'DENY'],
      [flags.slice(0, -2), null],
      [['--config', 'saved.json'], 'DENY'],
    ] as const) {
      await edge.stop();
      edge = await start(folder, ['--processes', '1', ...args]);
      expect(await frameOptions(edge.url), args.join(' ')).toBe(expected);
    }
    await edge.stop();
  });

  it('deploys and switches without losing a request', needs('curl'), async ({ onTestFinished }) => {
    const folder = mkdtempSync(join(scratch, 'deploy-'));
    const releases = { a: 'old', b: 'old', green: 'new' };
    const serve = (id: keyof typeof releases) =>
      startLocalServer((request, response) =>
        request.resume().on('end', () => response.end(`${releases[id]} ${id}`)),
      );
    const servers = { a: await serve('a'), b: await serve('b'), green: await serve('green') };
    const stopGracefully = ({ server }: LocalServer) => once(server.close(), 'close');
    const replies: string[] = [];
    const moreVisits = () => {
      const count = replies.length + 40;
      return waitUntil(() => replies.length >= count);
    };
    const restarter = await startLocalServer(async ({ url }, response) => {
      const id = url === '/a' ? 'a' : 'b';
      await stopGracefully(servers[id]);
      await moreVisits();
      releases[id] = 'new';
      servers[id].server.listen(Number(new URL(servers[id].url).port), '127.0.0.1', () => response.end());
    });
    for (const { stop } of [restarter, ...Object.values(servers)]) onTestFinished(stop);
    writeFileSync(join(folder, 'restart-server'), `#!/bin/sh\ncurl -fsS ${restarter.url}/$1\n`, {
      mode: 0o755,
    });
    // A retry would hide a request that was routed by the old configuration.
    const web = {
      backends: (['a', 'b'] as const).map((id) => ({ id, url: servers[id].url })),
      retry: { attemptsMax: 1 },
      health: { path: '/' },
    };
    writeFileSync(
      join(folder, 'site.json'),
      JSON.stringify({ pools: { web }, routes: [{ id: 'all', pool: 'web' }] }),
    );
    const edge = await start(folder, ['--processes', '3', '--config', 'site.json']);
    const { follow } = terminal(folder, edge.url, new URL(servers.green.url).port);

    let isDone = false;
    const visit = async (init: RequestInit) => {
      const response = await fetch(`${edge.url}/order`, { ...init, headers: { connection: 'close' } });
      const text = await response.text();
      return response.ok ? text : `status ${response.status}`;
    };
    const visitors = [{}, { method: 'POST', body: 'x' }].map((init) =>
      waitUntil(
        async () => {
          replies.push(await visit(init).catch(String));
          return isDone;
        },
        { timeoutMs: Infinity },
      ),
    );
    try {
      await moreVisits();
      for (const title of ['Connect', 'Deploy without losing a request']) await follow(title);
      await moreVisits();
      await follow('Switch to another server');
      await Promise.all([servers.a, servers.b].map(stopGracefully));
      await moreVisits();
    } finally {
      isDone = true;
      await Promise.all(visitors);
    }
    expect(new Set(replies)).toEqual(new Set(['old a', 'old b', 'new a', 'new b', 'new green']));
    await edge.stop();
  });

  it.for([[[]], [['--host-header', 'shop.example']]])(
    "gives a canary its share and the stable pool's Host, behind a proxy: %j",
    needs('curl'),
    async ([flags = []], { onTestFinished }) => {
      const folder = mkdtempSync(join(scratch, 'canary-'));
      const serve = (name: string) =>
        startLocalServer(({ headers }, response) => response.end(`${name} ${headers.host}`));
      const [stable, canary] = [await serve('stable'), await serve('canary')];
      for (const { stop } of [stable, canary]) onTestFinished(stop);
      const proxy = ['--trusted-proxy', '127.0.0.1'];
      const edge = await start(folder, ['--processes', '1', '--origin', stable.url, ...proxy, ...flags]);
      const { follow } = terminal(folder, edge.url, new URL(canary.url).port);
      const { config: before } = await edge.api.config();
      for (const title of ['Connect', 'Release a canary']) await follow(title);
      const { config } = await edge.api.config();
      expect(config.routes).toEqual([{ ...before.routes?.[0], split: [{ pool: 'canary', weight: 5 }] }]);
      await edge.api.patchConfig({}, { wait: true });
      const replies: string[] = [];
      for (let client = 1; client <= 100; client++) {
        const headers = { 'x-forwarded-for': `192.0.2.${client}` };
        replies.push(await (await fetch(`${edge.url}/order`, { method: 'POST', headers })).text());
      }
      const host = flags[1] ?? new URL(edge.url).host;
      expect(new Set(replies)).toEqual(new Set([`stable ${host}`, `canary ${host}`]));
      expect(replies.filter((reply) => reply.startsWith('canary')).length).toBeLessThan(15);
      await follow('End a canary');
      expect((await edge.api.config()).config).toEqual(before);
      await edge.stop();
    },
  );

  it('works with the demo, while visitors keep coming', needs('curl'), async () => {
    const folder = mkdtempSync(join(scratch, 'demo-'));
    const edge = await start(folder, ['--processes', '1', '--mock-port', '0']);
    const port = String(await reservePort());
    const { follow, serverCommand } = terminal(folder, edge.url, port);
    const server = runStart({ folder, command: ['sh', '-c', serverCommand], args: [] });
    await waitUntil(async () => (await fetch(`http://127.0.0.1:${port}/`)).text());

    for (const title of ['Connect', 'Add a backend']) await follow(title);
    expect(await servedByExtra(edge.url, 10)).toBe(2);
    await follow('Change its weight');
    expect(await servedByExtra(edge.url, 14)).toBe(6);

    let isBusy = true;
    const visitors = Promise.all(
      [1, 2, 3].map(async () => {
        while (isBusy) await servedByExtra(edge.url, 10);
      }),
    );
    const replacement = async () => {
      for (const title of ['Drain it', 'Know when it may stop']) await follow(title);
      server.signalGroup('SIGKILL');
      await server.ended;
      expect(await servedByExtra(edge.url, 30)).toBe(0);
    };
    await Promise.all([
      visitors,
      replacement().finally(() => {
        isBusy = false;
      }),
    ]);

    for (const title of ['Remove it', 'Change a route']) await follow(title);
    expect(await frameOptions(edge.url)).toBe('DENY');
    await follow('Roll back');
    expect(await frameOptions(edge.url)).toBeNull();
    await edge.stop();
  });
});
