// Seeded orders of an operator's steps, with real commands and processes. ROUNDEL_TEST_RELEASES lists installed checkouts
// of earlier releases, separated as in PATH, to upgrade from.
// @module-tag slow
// @module-tag release
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { seededRandom } from '../../../core/random.ts';
import { repository } from '../../../local/support/repository.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { after, type Model, STARTED, STEPS, type Step, saying } from '../../simulation/config-file/model.ts';
import { endAllStarts, runStart } from '../../support/local/start-command.ts';
import { waitUntil } from '../../support/wait-until.ts';

const RELEASES = process.env.ROUNDEL_TEST_RELEASES?.split(delimiter) ?? [];
const SEEDS = Number(process.env.ROUNDEL_TEST_ORDER_SEEDS ?? 3);

function orderOf(seed: number): Step[] {
  const random = seededRandom(seed);
  return [
    'edit',
    ...Array.from({ length: 4 }, () => STEPS[Math.floor(random.next() * STEPS.length)] ?? 'edit'),
  ];
}

const ORDERS: Step[][] = [
  ['edit', 'reload', 'revert', 'restart'],
  ['edit', 'reload', 'revert', 'signal', 'put-other'],
  ...Array.from({ length: SEEDS }, (_, i) => orderOf(i + 1)),
];

let folder: string;
let server: Awaited<ReturnType<typeof start>>;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'roundel-orders-'));
  mkdirSync(join(folder, 'copy'));
  write('roundel.json', STARTED.file);
  write('copy/roundel.json', 'put-other');
});
afterEach(async () => {
  await endAllStarts();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const write = (name: string, word: string) => writeFileSync(join(folder, name), JSON.stringify(saying(word)));

async function start(release: string) {
  const args = ['--port', '0', '--processes', '1', '--no-mocks', '--state', 'state'];
  const command = runStart({ folder, args, command: [process.execPath, join(release, 'local/start.ts')] });
  const { url, token } = await command.ready();
  return { ...command, url, api: new ApiClient({ baseUrl: `${url}/_roundel`, token, fetch }) };
}

async function take(step: Step, { file }: Model, release: string): Promise<void> {
  const { api, child, stderr } = server;
  const run = (script: string, ...args: string[]) =>
    promisify(execFile)(process.execPath, [join(release, script), ...args, '--state', join(folder, 'state')]);
  if (step === 'edit' || step === 'revert' || step === 'touch') write('roundel.json', file);
  if (step === 'reload') await run('local/admin.ts', 'reload');
  if (step === 'restart') await run('local/restart.ts');
  if (step === 'put-own') await run('local/admin.ts', 'config', 'put', join(folder, 'roundel.json'));
  if (step === 'put-other') await run('local/admin.ts', 'config', 'put', join(folder, 'copy/roundel.json'));
  if (step === 'patch') await api.patchConfig(saying(step));
  if (step === 'rollback') await api.rollBack(Math.max(2, (await api.config()).version - 1));
  if (step === 'signal') {
    const { length } = stderr();
    child.kill('SIGUSR2');
    await waitUntil(() => stderr().includes('roundel: reloaded ', length));
  }
  if (step === 'start') {
    child.kill('SIGTERM');
    await server.ended;
    server = await start(release);
  }
}

async function play(order: readonly Step[], from: Model, release = repository): Promise<Model> {
  let model = from;
  for (const step of order) {
    model = after(model, step);
    await take(step, model, release);
    if (release === repository)
      expect((await server.api.config()).config, step).toEqual(saying(model.running));
  }
  return model;
}

const served = async () => (await fetch(server.url)).text();

for (const order of ORDERS) {
  it(`follows the model: ${order.join(', ')}`, async () => {
    server = await start(repository);
    const { running } = await play([...order, 'start'], STARTED);
    expect(await served()).toBe(running);
  });

  it.each(RELEASES)(`upgrades from %s after ${order.join(', ')}`, async (release) => {
    server = await start(release);
    const model = after(await play(order, STARTED, release), 'start');
    const before = await server.api.config();
    await take('start', model, repository);
    const running = await served();
    // An old record may leave open whether the file or the API came last.
    if (running !== model.running) {
      expect(saying(running)).toEqual(before.config);
      if (running !== model.file) {
        expect(before.createdBy).toBe('admin');
        expect(server.stderr()).toMatch(/warning: .*roundel\.json/);
      }
    }
    await play(['signal', 'patch', 'revert', 'signal'], { ...model, running });
  });
}
