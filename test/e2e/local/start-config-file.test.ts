// A server's configuration file and its running configuration: which one wins, and who says that they differ.
// @module-tag slow
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { runAdmin } from '../../support/product/admin-in-process.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'roundel-config-file-'));
});
afterEach(async () => {
  await endAllStarts();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const DIFFERS = 'running configuration differs from';
const saying = (body: string) => ({ routes: [{ id: 'all', respond: { body } }] });
const roundel = (...args: string[]) => runAdmin(...args, '--state', join(folder, 'state'));
const printing = (text: string) => ({ status: 0, stdout: expect.stringContaining(text) });

function write(config: object, name = 'roundel.json'): string {
  writeFileSync(join(folder, name), JSON.stringify(config));
  return join(folder, name);
}

async function start() {
  const args = ['--port', '0', '--processes', '1', '--no-mocks', '--state', 'state'];
  const command = runStart({ folder, args, env: { ROUNDEL_READ_TOKEN: 'reader' } });
  const { url, token } = await command.ready();
  return {
    ...command,
    remote: ['--url', url, '--token', token],
    body: async () => (await fetch(url)).text(),
    /** Resolves with all that it has logged. */
    async stop() {
      command.child.kill('SIGTERM');
      await command.ended;
      return command.stderr();
    },
  };
}

it('warns of own code in worker.ts, but not of a reformatted template', FOR_RELEASE, async () => {
  write(saying('open'));
  const template = readFileSync(
    new URL('../../../docs/examples/own-worker/worker.ts', import.meta.url),
    'utf8',
  );
  const warnsOf = async (code: string) => {
    writeFileSync(join(folder, 'worker.ts'), code);
    return (await (await start()).stop()).includes('worker.ts');
  };
  expect(await warnsOf(`\ufeff// Ours.\r\n${template.replaceAll("'", '"').replaceAll(';\n', '\r\n')}`)).toBe(
    false,
  );
  expect(
    await warnsOf(template.replace('default createRoundel({ config })', 'default withLogin(config)')),
  ).toBe(true);
  expect(await warnsOf(`${template}export class Chat {}\n`)).toBe(true);
});

it('applies a file that was reverted after config put, and keeps other changes', async () => {
  write(saying('original'));
  const first = await start();
  await roundel('config', 'put', write(saying('edited')));
  expect(JSON.parse((await roundel('status', '--json')).stdout).configFile.differs).toBe(false);
  write(saying('original'));
  expect(await roundel('status')).toMatchObject(printing(DIFFERS));
  expect(await roundel('verify')).toMatchObject(printing(DIFFERS));
  await first.stop();

  const second = await start();
  expect(await second.body()).toBe('original');
  await roundel('config', 'put', write(saying('edited')));
  await roundel('config', 'put', write(saying('other'), 'other.json'));
  expect(await runAdmin('status', ...second.remote)).toMatchObject(printing(`${DIFFERS} roundel.json`));
  expect(await second.stop()).not.toContain(DIFFERS);

  const third = await start();
  expect(await third.body()).toBe('other');
  expect(await third.stop()).toContain(DIFFERS);
});

it(
  'decides by content whether a put is of its own file, and names the version that a start replaces',
  FOR_RELEASE,
  async () => {
    mkdirSync(join(folder, 'copy'));
    write(saying('file'));
    const first = await start();
    await runAdmin('config', 'put', write(saying('elsewhere'), 'copy/roundel.json'), ...first.remote);
    write(saying('file'));
    first.child.kill('SIGUSR2');
    await waitUntil(() => first.stderr().includes('which is unchanged'));
    await first.stop();

    const second = await start();
    expect(await second.body()).toBe('elsewhere');
    write(saying('edited'));
    await runAdmin('config', 'put', write(saying('edited'), 'copy/renamed.json'), ...second.remote);
    write(saying('file'));
    expect(await second.stop()).not.toContain('config rollback');

    const third = await start();
    expect(await third.body()).toBe('file');
    const [, version = ''] = /config rollback (\d+)/.exec(third.stderr()) ?? [];
    await roundel('config', 'rollback', version, '--wait');
    expect(await third.body()).toBe('edited');
  },
);

it(
  'sees no difference after drain and enable, and a reload names the secrets that need a restart',
  FOR_RELEASE,
  async () => {
    write({ pools: { web: { backends: [{ id: 'a', url: 'http://origin.test' }] } } });
    const { remote } = await start();
    const differs = async () =>
      [await roundel('status'), await runAdmin('status', ...remote)].map(({ stdout }) =>
        stdout.includes(DIFFERS),
      );
    await roundel('drain', 'web/a');
    expect(await differs()).toEqual([true, true]);
    // A reload would undo the drain.
    expect((await roundel('status')).stdout).toMatch(/^(?!.*reload).*config get/s);
    await roundel('enable', 'web/a');
    expect(await differs()).toEqual([false, false]);

    expect((await roundel('reload')).stderr).not.toContain('restart');
    writeFileSync(join(folder, '.dev.vars'), 'API_KEY=new');
    expect((await roundel('reload')).stderr).toMatch(/API_KEY.*restart/);
  },
);

it('reload applies even an unchanged file, shows the difference, and fails for a rejected one', async () => {
  write(saying('file'));
  const edge = await start();
  await roundel('config', 'put', write(saying('other'), 'other.json'), '--wait');
  expect(await roundel('reload')).toMatchObject(printing('routes[all].respond.body\n'));
  expect(await edge.body()).toBe('file');

  write({ alerts: [{ url: { secret: 'NOT_SET' } }] });
  expect(await roundel('reload')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('nothing was changed'),
  });
  const isWarned = async () => /^warning .*roundel\.json failed/m.test((await roundel('status')).stdout);
  edge.child.kill('SIGUSR2');
  await waitUntil(isWarned);
  write(saying('file'));
  expect(await roundel('reload')).toMatchObject(printing('No changes'));
  await waitUntil(async () => !(await isWarned()));
  expect((await roundel('status')).stdout).toMatch(/Resolved.*roundel\.json failed/s);
  rmSync(join(folder, 'roundel.json'));
  expect(await roundel('status')).toMatchObject(printing('roundel.json, which is missing'));
});

it(
  'prints each warning once at every start: with a new file, an unchanged one, or none',
  FOR_RELEASE,
  async () => {
    const warning = /roundel: warning: pools\.web\.backends/g;
    const file = write({ pools: { web: { backends: [] } }, routes: [{ id: 'all', pool: 'web' }] });
    for (const kind of ['new', 'unchanged'])
      expect((await (await start()).stop()).match(warning), kind).toHaveLength(1);
    rmSync(file);
    const edge = await start();
    expect(await roundel('reload')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('without a configuration file'),
    });
    expect((await edge.stop()).match(warning)).toHaveLength(1);
  },
);

it('compares the file without its secrets for the read token', async () => {
  const pools = { web: { backends: [] } };
  const withKey = (id: string) => ({
    pools,
    routes: [{ id, pool: 'web', request: { setHeaders: { 'X-Api-Key': 'secret' } } }],
  });
  const differs = async () =>
    JSON.parse((await roundel('status', '--json', '--token', 'reader')).stdout).configFile.differs;
  write(withKey('one'));
  await start();
  expect(await differs()).toBe(false);
  write(withKey('two'));
  expect(await differs()).toBe(true);
});
