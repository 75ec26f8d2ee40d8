// Runs a project's wrangler with shortened output, and exits with its status.
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { programFile } from '../support/repository.ts';

export function runWrangler(args: readonly string[], project: string, env: NodeJS.ProcessEnv = {}): void {
  const program = wranglerOf(project);
  if (program === null) {
    console.error(`roundel: wrangler is not installed in ${project}; run npm install in your project`);
    process.exitCode = 1;
    return;
  }
  // wrangler's launcher passes Node's options on. A filter on a pipe would cost it the terminal: its prompts and hotkeys.
  const preload = pathToFileURL(programFile('local/wrangler/shorten-output.ts')).href;
  const wrangler = spawn(process.execPath, ['--import', preload, program, ...args], {
    cwd: project,
    stdio: 'inherit',
    env: { ...process.env, ...env },
  });
  // Ctrl-C reaches the whole process group, but the signal of a CI runner or a script may reach only this process.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => wrangler.kill(signal));
  wrangler.on('exit', (status, signal) =>
    process.exit(status ?? 128 + (signal ? constants.signals[signal] : 0)),
  );
}

/** A workspace may have installed it in a parent folder. */
function wranglerOf(project: string): string | null {
  try {
    const manifest = createRequire(join(project, 'package.json')).resolve('wrangler/package.json');
    return join(dirname(manifest), 'bin/wrangler.js');
  } catch {
    return null;
  }
}
