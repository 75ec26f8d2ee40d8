// What `npm run bench` shows first, and how a signal ends a lab together with the processes that it has started.
// @module-tag slow
// @module-tag release
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** Sends the signal once the output has the text, and resolves when no process of the program is left. */
async function interrupt(args: string[], text: string, signal: string, target: 'group' | 'parent') {
  const child = spawn(process.execPath, args, { cwd: repository, detached: true });
  const pid = child.pid as number;
  onTestFinished(() => {
    if (processesOfGroup(pid).length > 0) process.kill(-pid, 'SIGKILL');
  });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => {
      output += data;
    });
  await waitUntil(() => output.includes(text));
  process.kill(target === 'group' ? -pid : pid, signal);
  await waitUntil(() => processesOfGroup(pid).length === 0);
  // A shell ends its loop only if the program has died of the signal.
  expect(await closed).toEqual([null, signal]);
  return output;
}

it('compares the strategies before the first lab, and says what follows', async () => {
  const output = await interrupt(['tools/bench/main.ts', '--quick'], '] distribution', 'SIGINT', 'group');
  expect(output).toMatch(/\* round-robin +\d/);
  expect(output).toMatch(/Next are \d+ labs, which take about two minutes: distribution, queues/);
});

it.each([
  ['SIGINT', 'group'],
  ['SIGTERM', 'parent'],
  ['SIGKILL', 'parent'],
] as const)(
  'ends a lab that computes, with its stubborn child and its folder, at %s to the %s',
  onlyIf(process.platform === 'linux', 'needs /proc'),
  async (signal, target) => {
    const output = await interrupt(['test/support/tools/stubborn-lab.ts'], 'ready', signal, target);
    const [folder = ''] = output.split('\n');
    expect(folder).toContain('roundel-stubborn-');
    await waitUntil(() => !existsSync(folder));
  },
);
