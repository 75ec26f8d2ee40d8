// `roundel bench choose` as a user runs it: its text, its files, `--url` on a running edge, and `--live`.
// test/unit/tools/bench/choose.test.ts tests the simulation and the recommendation.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import type { ChooseReport } from '../../../tools/bench/choose/run-choose.ts';
import { startBrowser } from '../../support/clients/browser.ts';
import { expectSoundPage } from '../../support/clients/sound-page.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import { startProduct, TEST_ADMIN_TOKEN } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-choosing-'));
afterAll(() => rmSync(folder, { recursive: true }));

const choose = (pool: object, ...args: string[]) => startChoose(pool, ...args).result;

function startChoose(pool: object, ...args: string[]) {
  writeFileSync(join(folder, 'my.json'), JSON.stringify({ pools: { web: pool } }));
  return start('--config', 'my.json', ...args);
}

function start(...args: string[]) {
  const command = [join(repository, 'local/cli.ts'), 'bench', 'choose', '--requests', '1000'];
  const env = { ...process.env, INIT_CWD: folder, TMPDIR: folder };
  const child = spawn(process.execPath, [...command, '--quick', ...args], { env, detached: true });
  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream].setEncoding('utf8').on('data', (data) => {
      output[stream] += data;
    });
  }
  const pid = child.pid ?? 0;
  return { pid, output, result: once(child, 'close').then(([status]) => ({ status, pid, ...output })) };
}

/** Starts a live run that would take an hour, and resolves when its first round begins. */
async function startLongLiveRun(...args: string[]) {
  const load = ['--rate', '10', '--isolates', '1', '--live-seconds', '3600', '--strategy', 'round-robin'];
  // With one backend and no capacity to spare, only the steady state has a latency to measure.
  const pool = { backends: backendsAt('http://app.invalid').slice(0, 1) };
  const { pid, output, result } = startChoose(pool, ...load, '--concurrency', '1', ...args);
  await waitUntil(() => output.stderr.includes('choose: live'));
  const nameOf = (id: number) => execFileSync('ps', ['-o', 'comm=', '-p', `${id}`], { encoding: 'utf8' });
  const workerd = processesOfGroup(pid).find((id) => nameOf(id).includes('workerd'));
  if (workerd === undefined) throw new Error('The run has no workerd');
  onTestFinished(() => {
    if (processesOfGroup(pid).length > 0) process.kill(-pid, 'SIGKILL');
  });
  const errors = result.then(({ status, stderr }) => ({
    status,
    lines: stderr.split('\n').filter((line) => line !== '' && !line.startsWith('choose: ')),
  }));
  return { pid, workerd, errors, output };
}

const backendsAt = (url: string) => ['a', 'b', 'c'].map((id) => ({ id, url: `${url}/${id}` }));

describe('roundel bench choose', () => {
  it('prints a table within 100 columns and the JSON to paste, and writes a report', async () => {
    const { status, stdout, stderr } = await choose(
      { backends: backendsAt('http://app.invalid') },
      '--html',
      'out.html',
    );
    expect(status, stderr).toBe(0);
    const lines = stdout.trimEnd().split('\n');
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
    const { rows, recommendation }: ChooseReport = JSON.parse(readFileSync(join(folder, 'out.json'), 'utf8'));
    for (const { name } of rows)
      expect(lines.some((line) => line.slice(2).startsWith(`${name} `))).toBe(true);
    expect(recommendation.verdict).toBe('change');
    expect(JSON.parse(lines.at(-1) ?? '')).toEqual(recommendation.strategy);
    const html = readFileSync(join(folder, 'out.html'), 'utf8');
    expect(html).toContain('<svg ');
    expect(stdout + html).not.toMatch(/NaN|undefined|Infinity|load before/);
  });

  it(
    'leads its page with the recommendation, and ranks the strategies, also on a phone',
    needs('chromium'),
    async () => {
      const { stdout } = await choose(
        { backends: backendsAt('http://app.invalid') },
        '--json',
        '--html',
        'page.html',
      );
      const { rows, recommendation }: ChooseReport = JSON.parse(stdout);
      const browser = await startBrowser();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      await page.setContent(readFileSync(join(folder, 'page.html'), 'utf8'));
      expect(await page.innerText('h1')).toContain(recommendation.name);
      expect(JSON.parse(await page.innerText('.paste'))).toEqual(recommendation.strategy);
      const names = await page.locator('.bars text:first-child').allTextContents();
      expect(names).toHaveLength(rows.length);
      expect(names[0]).toBe(`${recommendation.name} recommended`);
      expect(names).toContain('round-robin current');
      expect(await page.locator('tbody th').allTextContents()).toEqual(names);
      await expectSoundPage(page, 'bench-choose');
    },
  );

  it('says first that one backend leaves no choice, and compares the example pool', FOR_RELEASE, async () => {
    const pool = { backends: [{ id: 'only', url: 'http://app.invalid' }] };
    const flags = '--strategy peak-ewma --service-ms 20,only=5 --concurrency only=4 --html one.html';
    const { stdout, stderr } = await choose(pool, ...flags.split(' '));
    expect(stderr.split('\n')[0]).toContain('one backend');
    expect(stdout).toContain('{ "type": "peak-ewma" }');
    expect(JSON.parse(readFileSync(join(folder, 'one.json'), 'utf8'))).toMatchObject({
      pool: 'web',
      rows: [{ name: 'round-robin' }, { name: 'peak-ewma', isCurrent: false }],
      recommendation: { verdict: 'no-choice' },
      example: { backends: Array(3).fill({ serviceMs: 20 }), recommendation: { verdict: 'change' } },
    });
  });

  it.each([
    ['0.05', true],
    ['400', false],
  ])(
    'says whether the strategies differ on healthy backends, at %s requests/s',
    FOR_RELEASE,
    async (rate, isAlike) => {
      const pool = { backends: backendsAt('http://app.invalid'), strategy: { type: 'random' } };
      const { stdout } = await choose(pool, '--rate', rate, '--strategy', 'peak-ewma', '--requests', '8000');
      expect([stdout.includes('change to'), stdout.includes('do not differ')]).toEqual([true, isAlike]);
    },
  );

  it(
    'keeps the hash key of a pool that hashes, although other strategies are faster',
    FOR_RELEASE,
    async () => {
      const pool = {
        backends: backendsAt('http://app.invalid'),
        strategy: { type: 'maglev', key: ['path'] },
      };
      const { stdout } = await choose(pool, '--strategy', 'maglev,peak-ewma', '--json');
      expect(JSON.parse(stdout).recommendation.strategy).toMatchObject(pool.strategy);
    },
  );

  it("takes the folder's roundel.json, or an example if that has no pool", FOR_RELEASE, async () => {
    const poolOf = async () => JSON.parse((await start('--strategy', 'random', '--json').result).stdout).pool;
    const write = (pools: object) => writeFileSync(join(folder, 'roundel.json'), JSON.stringify({ pools }));
    expect(await poolOf()).toBe('example');
    write({});
    expect(await poolOf()).toBe('example');
    // A log says nothing about the example's backends.
    writeFileSync(join(folder, 'own.log'), '{"url":"/"}\n');
    const refused = await start('--access-log', 'own.log', '--json').result;
    expect(JSON.parse(refused.stdout).error.message).toContain('--config');
    write({ shop: { backends: backendsAt('http://app.invalid') } });
    expect(await poolOf()).toBe('shop');
  });

  it('prints and writes its simulation, and one error, when workerd exits', FOR_RELEASE, async () => {
    const { workerd, errors, output } = await startLongLiveRun('--html', 'failed.html');
    process.kill(workerd, 'SIGKILL');
    const { status, lines } = await errors;
    expect([status, ...lines.slice(2)]).toEqual([1, expect.stringMatching(/^error: .*workerd.*SIGKILL/)]);
    for (const text of [output.stdout, readFileSync(join(folder, 'failed.html'), 'utf8')])
      expect(text).toMatch(/\* round-robin +100\.0%.*SIGKILL/s);
  });

  it(
    'gives up a live run when the edge falls behind, and keeps the simulation in its JSON',
    FOR_RELEASE,
    async () => {
      const { workerd, errors, output } = await startLongLiveRun('--json');
      process.kill(workerd, 'SIGSTOP');
      expect(await errors).toEqual({
        status: 1,
        lines: [expect.stringMatching(/^error: .* 10 requests\/s/)],
      });
      expect(JSON.parse(output.stdout)).toMatchObject({
        rows: [{ name: 'round-robin', steady: { p99Ms: expect.any(Number) } }],
        live: null,
        error: { code: 'failed', message: expect.stringContaining('10 requests/s') },
      });
    },
  );

  it(
    'goes on with a new edge instead of waiting for the backlog of a round that it gave up',
    FOR_RELEASE,
    async () => {
      const { pid, workerd, errors, output } = await startLongLiveRun('--strategy', 'random');
      process.kill(workerd, 'SIGSTOP');
      await waitUntil(() => output.stderr.split('choose: live').length > 2);
      expect(() => process.kill(workerd, 0)).toThrow();
      process.kill(pid, 'SIGTERM');
      await errors;
    },
  );

  it("takes a deployment's latencies, and keeps its token out of the report", async () => {
    const product = await startProduct({
      mocks: 2,
      config: (origins) => ({
        pools: { web: { backends: origins.map(({ name, url }) => ({ id: name, url })) } },
        routes: [{ id: 'all', pool: 'web' }],
      }),
    });
    onTestFinished(() => product.stop());
    const pool = { backends: backendsAt('http://app.invalid') };
    const run = (token: string) =>
      choose(pool, '--url', product.url, '--token', token, '--strategy', 'random', '--json');
    expect(await run(TEST_ADMIN_TOKEN)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('five minutes'),
    });
    await waitUntil(async () => {
      await (await fetch(`${product.url}/hello`)).text();
      const headers = { authorization: `Bearer ${TEST_ADMIN_TOKEN}` };
      const stats = await fetch(`${product.url}/_roundel/v1/stats`, { headers });
      return ((await stats.json()) as { tens: unknown[] }).tens.length > 0;
    });
    const { status, stdout, stderr } = await run(TEST_ADMIN_TOKEN);
    expect(status, stderr).toBe(0);
    expect(JSON.parse(stdout).sources).toMatchObject({ rate: 'measured', service: 'measured' });
    expect(stdout).toContain('--token');
    expect(stdout).not.toContain(TEST_ADMIN_TOKEN);
    expect(JSON.parse((await run('wrong')).stdout)).toMatchObject({ error: { code: 'failed' } });
  });

  it(
    "runs live without a connection to the user's backends, and leaves nothing behind",
    FOR_RELEASE,
    async () => {
      let connections = 0;
      const own = createServer((_, response) => response.end()).on('connection', () => connections++);
      await once(own.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => void own.close());
      const { port } = own.address() as AddressInfo;
      const pool = {
        backends: backendsAt(`http://127.0.0.1:${port}`),
        strategy: { type: 'rendezvous', key: ['path'] },
        health: { path: '/up', port },
      };
      const load = ['--rate', '30', '--service-ms', '100', '--isolates', '2', '--live-seconds', '2'];
      const { status, stdout, stderr, pid } = await choose(
        pool,
        ...load,
        '--strategy',
        'maglev',
        '--live',
        '--json',
      );
      expect(status, stderr).toBe(0);
      const { cells = [] } = (JSON.parse(stdout) as ChooseReport).live ?? {};
      expect(cells.map(({ name, scenario }) => `${name} ${scenario}`)).toEqual(
        ['maglev', 'rendezvous'].flatMap((name) => [`${name} steady`, `${name} slow`, `${name} dead`]),
      );
      for (const { live, simulated } of cells) {
        // Each key reaches the same backend as in the simulation. A busy machine can only add to the latency.
        expect(live).toMatchObject({
          failureRatio: 0,
          busiestShare: expect.closeTo(simulated.busiestShare, 6),
        });
        expect(live.p50Ms).toBeGreaterThan(0.9 * (simulated.p50Ms ?? Number.NaN));
      }
      expect(connections).toBe(0);
      await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } });
      expect(connections).toBe(1);
      await waitUntil(() => processesOfGroup(pid).length === 0);
      expect(readdirSync(folder).filter((name) => name.startsWith('roundel-choose'))).toEqual([]);
    },
  );
});
