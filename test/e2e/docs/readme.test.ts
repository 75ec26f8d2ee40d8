// The README's commands, word for word and in their order, in a clone made with git's default on Windows. The tutorial's
// installation follows in the same clone. The README's project is then installed from its own repository, by a user who
// has nothing else.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { readDoc } from '../../clients/applications/manual.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { Reader } from '../../tutorial/reader.ts';
import { commitWorkingTree } from '../../tutorial/sources.ts';
import { stepsOf } from '../../tutorial/steps.ts';

const [usage = ''] = readFileSync(join(repository, 'README.md'), 'utf8').split('\n## Guarantees\n');
const COMMANDS = [...usage.matchAll(/^```sh\n([^`]+)\n```|\| `([^`]+)` \|/gm)].flatMap(([, block, cell]) =>
  (block ?? cell ?? '').split('\n'),
);
const INSTALL = stepsOf(readDoc('getting-started.md')).filter(({ section }) => section === 'Install');
const ELSEWHERE = [
  'npm ci && npm test',
  ...[10, 12].map(
    (major) =>
      `npm install --global --prefix ~/tools pnpm@${major} && PATH=~/tools/bin:$PATH && pnpm install && pnpm test`,
  ),
];

async function newReader(files: Record<string, string>, ports: readonly number[] = []): Promise<Reader> {
  const reader = new Reader();
  onTestFinished(() => reader.leave());
  await reader.prepare(files, ports);
  return reader;
}

async function run(reader: Reader, command: string, isOnline = /\bnpm /.test(command)): Promise<void> {
  const typed = reader.type(command, isOnline);
  await typed.ended;
  expect(typed.status(), `$ ${command}\n${typed.output()}`).toBe(0);
}

async function startAndStop(reader: Reader, command: string): Promise<void> {
  const typed = reader.type(command);
  await waitUntil(() => typed.output().includes('Ctrl-C') || typed.status() !== undefined);
  expect(typed.status(), `$ ${command}\n${typed.output()}`).toBeUndefined();
  await run(reader, 'curl --fail --silent --show-error http://127.0.0.1:8787/_roundel/ready');
  await typed.interrupt();
}

// A test of its own, because only the release gate runs the next one.
it('finds the commands, and nothing else', () => {
  expect(COMMANDS.join('\n')).toMatch(/^npm start.* init .*npm install.*npm start --.*bench choose$/s);
});

it('leads to a project that works on another computer', {
  tags: 'registry',
  timeout: 3_600_000,
}, async () => {
  const source = mkdtempSync(join(tmpdir(), 'roundel-readme-'));
  onTestFinished(() => rmSync(source, { recursive: true }));
  commitWorkingTree(source);
  const author = await newReader({ source }, [8787, 3001, 3002]);
  await run(author, 'git clone --config core.autocrlf=true ~/source ~/roundel\ncd ~/roundel');
  // Servers run in a network of their own, without the registry.
  await run(author, 'npm run prestart');
  for (const command of COMMANDS) await (/ start\b/.test(command) ? startAndStop : run)(author, command);
  for (const { command } of INSTALL) await run(author, command);
  await run(author, 'roundel --version');

  await run(author, 'cd ~/my-edge');
  await run(author, 'git init && git add . && git -c user.name=a -c user.email=a@example.com commit -m Edge');
  await run(author, '! git grep --fixed-strings "$HOME"');
  await run(author, 'git clone --bare . ~/pushed && rm -rf ~/roundel ~/my-edge ~/.local/roundel');
  for (const command of ELSEWHERE) {
    const colleague = await newReader({ pushed: join(author.home, 'pushed') });
    // pnpm 12 reads npm's file, but not its variables.
    await run(colleague, 'echo "registry=$(npm config get registry)" > ~/.npmrc');
    await run(colleague, `git clone --config core.autocrlf=true ~/pushed . && ${command}`, true);
  }
});
