// Runs the commands of docs/cluster.md in one shell, on free ports.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repository } from '../../local/support/repository.ts';
import { shellQuoted } from '../../local/support/shell-quoted.ts';
import { reservePort } from '../../tools/bench/harness/reserve-port.ts';
import { temporaryFolder } from '../../tools/bench/harness/temporary-folder.ts';
import { startSite } from '../../tools/bench/torture/cluster/site.ts';
import { storeVariables } from '../../tools/bench/torture/cluster/store.ts';
import { blocksIn, readDoc } from '../clients/applications/manual.ts';
import { endAllStarts, runStart } from '../support/local/start-command.ts';
import { programPath } from '../support/programs/program-path.ts';
import { FOR_RELEASE } from '../support/runner/tiers.ts';

it('runs three servers, adds a machine, and moves their data to a single server', FOR_RELEASE, async () => {
  const [folder, site] = [temporaryFolder('guide'), await startSite()];
  onTestFinished(() => endAllStarts().then(site.close));
  writeFileSync(join(folder, 'roundel.json'), JSON.stringify(site.config));
  const cli = [process.execPath, join(repository, 'local/cli.ts')];
  for (const [name, command] of Object.entries({ roundel: cli, minio: [programPath('minio')] }))
    writeFileSync(join(folder, name), `#!/bin/sh\nexec ${command.map(shellQuoted).join(' ')} "$@"\n`, {
      mode: 0o755,
    });
  // The command for a real machine stays in the foreground, and joins the laptop's cluster here.
  const onLoopback = (block: string) =>
    `${block.trim().replaceAll('10.0.0.1', '127.0.0.1').replace('BUCKET/PREFIX', 'roundel/site')} --port 8787 --state four &\n` +
    'started four\nroundel kv get shop greeting --state four';
  let script = blocksIn(readDoc('cluster.md'), 'sh')
    .map((block) => (block.includes('10.0.0.1') ? onLoopback(block) : block))
    .join('\n');
  const ports = new Map([['3001', new URL(site.config.pools?.web?.backends?.[0]?.url ?? '').port]]);
  const PORT = /\b(3001|9000|878\d|700\d)\b/g;
  for (const [port] of script.matchAll(PORT)) if (!ports.has(port)) ports.set(port, `${await reservePort()}`);
  script = script.replaceAll(PORT, (port) => ports.get(port) ?? port);
  const env = { ...storeVariables(`127.0.0.1:${ports.get('9000')}`), PATH: `${folder}:${process.env.PATH}` };
  const shell = runStart({ command: ['bash', '-ec', script], args: [], folder, env });
  const [status] = await once(shell.child, 'exit');
  expect(status, shell.stdout() + shell.stderr()).toBe(0);
  await endAllStarts();
  await shell.ended;
  expect(shell.stdout().match(/hello/g)).toHaveLength(3);
  expect(shell.stdout()).toContain(`127.0.0.1:${ports.get('7003')} (this one)`);
});
