// `roundel wrangler` passes signals on, so that a cancelled deployment uploads nothing.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';

it.for([
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const)('stops wrangler at a %s to its own process alone', async ([signal, status], test) => {
  const project = mkdtempSync(join(tmpdir(), 'roundel-wrangler-'));
  test.onTestFinished(() => rmSync(project, { recursive: true }));
  const installed = join(project, 'node_modules/wrangler');
  mkdirSync(join(installed, 'bin'), { recursive: true });
  writeFileSync(join(installed, 'package.json'), '{}');
  // It stands for a deployment that succeeds unless it is stopped.
  writeFileSync(join(installed, 'bin/wrangler.js'), "console.log('building'); setTimeout(() => {}, 20_000);");
  const command = spawn(process.execPath, [join(repository, 'local/wrangler.ts'), 'deploy'], {
    cwd: project,
  });
  await once(command.stdout, 'data');
  command.kill(signal);
  expect(await once(command, 'exit')).toEqual([status, null]);
});
