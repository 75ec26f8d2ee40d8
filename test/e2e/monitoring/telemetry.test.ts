// The control plane's statistics, metrics, access log and alerts, as operators receive them.
import { execFile, spawnSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Stats } from '../../../core/control-plane/api/telemetry.ts';
import { repository } from '../../../local/support/repository.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { adminCalls } from '../../support/product/admin-calls.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { needs, programPath } from '../../support/programs/program-path.ts';
import { LONG_TIMEOUTS, waitUntil } from '../../support/wait-until.ts';

let product: Product;
const { read } = adminCalls(() => product);

beforeAll(async () => {
  const gone = await closedUrl();
  await new Promise<void>((resolve) => chat.listen(0, '127.0.0.1', resolve));
  const { port } = chat.address() as AddressInfo;
  product = await startProduct({
    mocks: 1,
    env: { ROUNDEL_ACCESS_LOG: 'all', ROUNDEL_ALERT_SECRET: 'shared' },
    config: ([origin]) => ({
      alerts: [{ url: `http://127.0.0.1:${port}/hook?key=secret`, events: ['request-failed'] }],
      pools: {
        dead: { backends: [{ id: 'gone', url: gone }] },
        web: { backends: [{ id: 'a', url: origin?.url ?? '' }], timeouts: LONG_TIMEOUTS },
        half: {
          backends: [
            { id: 'gone', url: gone },
            { id: 'a', url: origin?.url ?? '' },
          ],
          strategy: { type: 'first-available' },
        },
      },
      routes: [
        { id: 'dead', match: { paths: ['/dead'] }, pool: 'dead' },
        {
          id: 'proxied',
          match: { paths: ['/proxied'], schemes: ['https'] },
          request: { trustedProxies: ['127.0.0.1'] },
          cache: { enabled: true, purgeAllow: ['192.0.2.7'] },
          pool: 'web',
        },
        { id: 'half', match: { paths: ['/half'] }, pool: 'half' },
        { id: 'say "hi"\\', match: { paths: ['/odd'] }, pool: 'web' },
        { id: 'all', match: { paths: ['/web/*', '/delay/*', '/respond*'] }, pool: 'web' },
      ],
    }),
  });
});
afterAll(() => product.stop());

/** A chat webhook that keeps the alerts about route `dead`, and rejects the first. Other tests raise alerts too. */
const messages: { readonly body: string; readonly signature: string }[] = [];
const chat = createServer((request, response) => {
  let body = '';
  request.on('data', (chunk) => {
    body += chunk;
  });
  request.on('end', () => {
    const isKept = JSON.parse(body).subject === 'dead';
    if (isKept) messages.push({ body, signature: String(request.headers['roundel-signature']) });
    response.writeHead(isKept && messages.length === 1 ? 503 : 204).end();
  });
});
afterAll(() => chat.close());

const get = async (path: string) => (await fetch(`${product.url}${path}`)).status;

describe('stats', () => {
  it("report each backend's requests in flight, even when nothing else happens", async () => {
    const client = await openRaw(product.url);
    product.origins[0]?.hold({ on: '/web/held' });
    client.send('GET /web/held HTTP/1.1\r\nHost: late.test\r\n\r\n');
    const inFlight = async () => (await read<Stats>('/v1/stats')).inFlight;
    await waitUntil(async () => (await inFlight()).web?.a === 1, { what: 'the request is in flight' });
    client.reset();
    await waitUntil(async () => (await inFlight()).web === undefined, { what: 'it is no longer' });
  });

  it("report each backend's performance", async () => {
    expect(await Promise.all([get('/web/1'), get('/web/2'), get('/respond?status=503')])).toEqual([
      200, 200, 503,
    ]);
    expect(await get('/half')).toBe(200);
    const { tens, seconds } = await read<Stats>('/v1/stats');
    const sum = (pool: string, id: string) =>
      tens.reduce(
        ([attempts, failed], { backends }) => {
          const figures = backends[pool]?.[id];
          return [attempts + (figures?.attempts ?? 0), failed + (figures?.failed ?? 0)] as const;
        },
        [0, 0] as readonly [number, number],
      );
    expect([sum('web', 'a'), sum('half', 'gone'), sum('half', 'a')]).toEqual([
      [3, 1],
      [1, 1],
      [1, 0],
    ]);
    expect(seconds.every(({ p50Ms, p99Ms }) => p50Ms !== null && p99Ms !== null)).toBe(true);
    const last = seconds.at(-1)?.second ?? 0;
    expect((await read<Stats>(`/v1/stats?after=${last}`)).seconds.every(({ second }) => second > last)).toBe(
      true,
    );
  });
});

describe('metrics', () => {
  const metrics = async () => (await product.admin('/metrics')).text();
  const numberIn = (text: string, series: string) =>
    Number(
      text
        .split('\n')
        .find((line) => line.startsWith(`${series} `))
        ?.slice(series.length + 1) ?? 0,
    );

  it('count every request once, and go on after a restart', async () => {
    const series =
      'roundel_requests_total{route="say \\"hi\\"\\\\",pool="web",backend="a",status="200",cache="none"}';
    await Promise.all(Array.from({ length: 20 }, () => get('/odd')));
    expect(await get('/nowhere')).toBe(404);
    const before = await metrics();
    expect(numberIn(before, series)).toBe(20);
    expect(numberIn(before, 'roundel_refusals_total{reason="no-route"}')).toBe(1);
    expect(numberIn(before, 'roundel_backend_up{pool="web",backend="a"}')).toBe(1);
    await product.restart();
    await get('/odd');
    expect(numberIn(await metrics(), series)).toBe(21);
  });

  it('are what promtool accepts', needs('promtool'), async () => {
    await product.admin('/v1/purge', { method: 'POST', json: { all: true } });
    const text = await metrics();
    expect(text).toContain('roundel_purges_total{kind="all"} 1');
    expect(text).toContain('roundel_shard_primary{');
    const { status, stdout, stderr } = spawnSync(programPath('promtool'), ['check', 'metrics'], {
      input: text,
      encoding: 'utf8',
    });
    expect([status, stdout + stderr]).toEqual([0, '']);
  });

  it('have rules that promtool accepts', needs('promtool'), () => {
    const { status, stdout } = spawnSync(
      programPath('promtool'),
      ['check', 'rules', 'docs/examples/monitoring/alerts.yml'],
      {
        cwd: repository,
        encoding: 'utf8',
      },
    );
    const rules = readFileSync(join(repository, 'docs/examples/monitoring/alerts.yml'), 'utf8').match(
      /- alert:/g,
    );
    expect([status, stdout]).toEqual([0, expect.stringContaining(` ${rules?.length} rules found`)]);
  });

  it('have every name that the examples query', async () => {
    // A counter appears with its first count.
    product.origins[0]?.script({
      on: '/web/broken',
      answer: '200',
      bodyBytes: 400_000,
      fault: 'reset-mid-body',
    });
    await expect(fetch(`${product.url}/web/broken`).then((response) => response.text())).rejects.toThrow();
    const text = await metrics();
    const names = new Set([...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name = '']) => name));
    // It has no series without a problem. integrations.test.ts has one.
    names.add('roundel_problem');
    for (const file of ['alerts.yml', 'grafana.json']) {
      const example = readFileSync(join(repository, 'docs/examples/monitoring', file), 'utf8');
      const queried = [...example.matchAll(/\broundel_[a-z_]+/g)].map(([name]) =>
        name.replace(/_bucket$/, ''),
      );
      expect(queried.length).toBeGreaterThan(3);
      expect([file, queried.filter((name) => !names.has(name))]).toEqual([file, []]);
    }
  });
});

describe('the access log', () => {
  it('names each request, and the lab replays it', async () => {
    await Promise.all(['/web/log?user=me', '/half', '/missing'].map(get));
    const lines = await waitUntil(() => {
      const found = product.log.filter((line) => line.startsWith('{"time":"'));
      const isThere = (path: string) => found.some((line) => line.includes(`"path":"${path}`));
      return ['/web/log', '/half', '/missing'].every(isThere) ? found : null;
    });
    const find = (path: string) =>
      JSON.parse(lines.findLast((line) => line.includes(`"path":"${path}`)) ?? '{}');
    expect(find('/web/log')).toMatchObject({
      host: new URL(product.url).host,
      path: '/web/log?user=',
      status: 200,
      route: 'all',
      pool: 'web',
      backend: 'a',
      attempts: 1,
      cache: 'none',
    });
    expect(find('/half')).toMatchObject({ backend: 'a', attempts: expect.any(Number) });
    expect(find('/missing')).toMatchObject({ status: 404, route: '', attempts: 0 });

    const folder = mkdtempSync(join(tmpdir(), 'roundel-log-'));
    writeFileSync(join(folder, 'access.log'), lines.join('\n'));
    writeFileSync(
      join(folder, 'config.json'),
      JSON.stringify((await read<{ config: unknown }>('/v1/config')).config),
    );
    const args = ['tools/bench/main.ts', '--config', 'config.json', '--access-log', 'access.log', '--json'];
    // This process must go on answering alerts meanwhile.
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      cwd: repository,
      env: { ...process.env, INIT_CWD: folder },
      encoding: 'utf8',
    });
    rmSync(folder, { recursive: true });
    const { requests, unrouted, skipped } = JSON.parse(stdout);
    expect([requests + unrouted, skipped.requests]).toEqual([lines.length, 0]);
  });

  it.for([
    ['GET', '/proxied', true],
    ['PURGE', '/proxied', true],
    ['GET', '/web/direct', false],
  ] as const)(
    'has the client, scheme and host that routed %s %s',
    async ([method, path, isTrusted], { skip }) => {
      skip(isTrusted && defaultWorld === 'cloudflare', 'Cloudflare replaces X-Forwarded-Proto');
      const headers = {
        'x-forwarded-for': '192.0.2.7',
        'x-forwarded-proto': 'https',
        'x-forwarded-host': 'shop.example',
      };
      await (await fetch(`${product.url}${path}?q=1`, { method, headers })).text();
      const line = await waitUntil(() =>
        product.log.find(
          (one) => one.includes(`"method":"${method}"`) && one.includes(`"path":"${path}?q="`),
        ),
      );
      expect(JSON.parse(line)).toMatchObject(
        isTrusted
          ? { route: 'proxied', client: '192.0.2.7', scheme: 'https', host: 'shop.example' }
          : { route: 'all', client: '127.0.0.1', scheme: 'http', host: new URL(product.url).host },
      );
    },
  );
});

describe('alerts', () => {
  it('reach their receiver once, signed, and a rejected delivery is reported and retried', async () => {
    for (let i = 0; i < 3; i++) expect(await get('/dead')).toBe(502);
    await waitUntil(() => messages.length === 2, { what: 'the alert comes again after it was refused' });
    for (const { body, signature } of messages) {
      expect(JSON.parse(body)).toMatchObject({
        state: 'began',
        type: 'request-failed',
        subject: 'dead',
        severity: 'error',
      });
      expect(JSON.parse(body).text).toMatch(/^Roundel: requests on route dead are failing: .*connect/);
      const [, seconds = '', mac = ''] = /^t=(\d+),v1=(\w+)$/.exec(signature) ?? [];
      expect(mac).toBe(createHmac('sha256', 'shared').update(`${seconds}.${body}`).digest('hex'));
    }
    const { events } = await read<{ events: { type: string; words: string }[] }>('/v1/events');
    const reported = events.filter(({ type }) => type === 'alert-failed').map(({ words }) => words);
    expect(reported).toEqual([expect.stringMatching(/^an alert to 127.0.0.1:\d+ failed.*: status 503$/)]);
    expect(messages).toHaveLength(2);
  });
});
