// Which processes `npm start` starts: one guard, and a private workerd that takes the configuration.
// @module-tag slow
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { processesToRun } from '../../../local/start/host/processes-to-run.ts';
import { repository } from '../../../local/support/repository.ts';
import { isRunning } from '../../../local/workerd/process-table.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { hasReplicas } from '../../../local/workerd/stored-objects.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { endAllStarts, runStart, type StartCommand } from '../../support/local/start-command.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const WORKERD = 'workerd serve';
const GUARD = 'guard-workerd';
const WITH_PROCESSES = onlyIf(await canSharePorts(), 'this system cannot share a port between processes');

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'roundel-children-'));
});
afterEach(async () => {
  await endAllStarts();
  rmSync(folder, { recursive: true, force: true });
});

const site = (body: string) => ({ routes: [{ id: 'all', respond: { body } }] });

function start(config: object, args = ['--processes', '1'], preloaded = 'log-spawns.ts'): StartCommand {
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config));
  const own = ['--port', '0', '--no-mocks', '--state', 'state', '--config', 'config.json'];
  const preload = `--import=${join(repository, 'test/support/local', preloaded)}`;
  const command = [process.execPath, preload, join(repository, 'local/start.ts')];
  return runStart({ folder, command, args: [...own, ...args] });
}

/** The PIDs of all that it has started with `word` in their command, oldest first. */
const spawned = (command: StartCommand, word: string): number[] =>
  [...command.stderr().matchAll(/^spawned (\d+) (.*)$/gm)]
    .filter(([, , text]) => text?.includes(word))
    .map(([, pid]) => Number(pid));

/** Starts, makes one request, lets `use` work, and stops. */
async function serve(config: object, args?: string[], use?: (api: ApiClient) => Promise<unknown>) {
  const command = start(config, args);
  const { url, token } = await command.ready();
  const body = await (await fetch(url)).text();
  await use?.(new ApiClient({ baseUrl: `${url}/_roundel`, token, fetch }));
  command.child.kill('SIGTERM');
  expect(await command.ended).toBe(0);
  return { body, workerds: spawned(command, WORKERD).length };
}

it('starts a private workerd for a valid file, and none for an invalid one', async () => {
  expect(await serve(site('one'))).toEqual({ body: 'one', workerds: 2 });
  expect(await serve(site('one'))).toEqual({ body: 'one', workerds: 2 });
  expect(await serve(site('two'))).toEqual({ body: 'two', workerds: 2 });
  expect(hasReplicas(join(folder, 'state/objects'))).toBe(false);

  const invalid = start({ ...site('three'), unknown: 1 });
  expect(await invalid.ended).toBe(1);
  expect(invalid.stderr()).toContain('unknown: unknown field');
  expect(spawned(invalid, WORKERD)).toEqual([]);

  const store = (api: ApiClient) =>
    waitUntil(async () => (await api.send('/v1/kv/app/key', { method: 'PUT', json: 1 })).ok);
  expect(await serve(site('two'), undefined, store)).toEqual({ body: 'two', workerds: 2 });
  expect(hasReplicas(join(folder, 'state/objects'))).toBe(true);
  expect(await serve(site('two'))).toEqual({ body: 'two', workerds: 2 });
});

it('applies an unchanged file again if the stored configuration is damaged or gone', async () => {
  await serve(site('one'));
  const objects = join(folder, 'state/objects');
  for (const name of readdirSync(objects, { recursive: true, encoding: 'utf8' })) {
    if (name.endsWith('.sqlite')) writeFileSync(join(objects, name), 'x'.repeat(4_096));
  }
  expect((await serve(site('one'))).body).toBe('one');
  rmSync(objects, { recursive: true });
  expect(await serve(site('one'))).toEqual({ body: 'one', workerds: 2 });
});

it('starts its public workerd once for an unchanged file with a concurrency limit, unless the API has removed it', async () => {
  const backends = [{ id: 'a', url: 'http://127.0.0.1:1', maxInFlight: 1 }];
  const limited = { ...site('one'), pools: { web: { backends } } };
  await serve(limited, []);
  expect(await serve(limited, [], (api) => api.putConfig(site('api')))).toEqual({ body: 'one', workerds: 2 });
  const command = start(limited, []);
  expect(await (await fetch((await command.ready()).url)).text()).toBe('api');
  expect(spawned(command, WORKERD).filter(isRunning)).toHaveLength(await processesToRun(null, () => {}));
});

it.for(['the first guard', 'its replacement'])(
  'has one guard for all processes, and %s kills them after a SIGKILL to the starter',
  WITH_PROCESSES,
  async (which) => {
    const command = start(site('one'), ['--processes', '3']);
    await command.ready();
    const [guard = 0, ...others] = spawned(command, GUARD);
    expect([isRunning(guard), others]).toEqual([true, []]);
    if (which === 'its replacement') {
      process.kill(guard, 'SIGKILL');
      await waitUntil(() => spawned(command, GUARD).length === 2);
    }
    const workerds = () => spawned(command, WORKERD).filter(isRunning);
    // A restarted process is guarded too.
    process.kill(workerds()[1] as number, 'SIGKILL');
    await waitUntil(() => command.stderr().includes('workerd has restarted'));
    expect(workerds()).toHaveLength(3);
    // Stopped, they cannot end by themselves when their output is closed.
    for (const pid of workerds()) process.kill(pid, 'SIGSTOP');
    command.child.kill('SIGKILL');
    await waitUntil(() => workerds().length === 0 && !spawned(command, GUARD).some(isRunning));
  },
);

it('leaves no workerd behind if the starter dies before it has told the guard', async () => {
  const command = start(site('one'), undefined, 'die-after-spawn.ts');
  await waitUntil(() => spawned(command, WORKERD).length === 1);
  await waitUntil(() => !spawned(command, WORKERD).some(isRunning));
  expect(await command.ended).toBe('SIGKILL');
});
