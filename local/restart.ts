// `roundel restart`: asks the self-hosted server of a state directory to replace itself (start/first-process.ts).
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import type { RestartReply, RestartRequest } from './start/first-process.ts';
import { RESTART_FILE } from './support/address-file.ts';
import { stateFolderOf } from './support/repository.ts';
import { sentenceOf } from './support/start-error.ts';

/** Resolves with the problem, or null. */
async function restart(state: string, request: RestartRequest): Promise<string | null> {
  try {
    const reply = await text(
      connect(resolve(state, readFileSync(join(state, RESTART_FILE), 'utf8'))).end(JSON.stringify(request)),
    );
    return reply === '' ? 'the server has exited' : (JSON.parse(reply) as RestartReply).problem;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (code === 'EACCES') return `only the server's user and root may use ${state}`;
    if (!['ENOENT', 'ECONNREFUSED'].includes(code)) return sentenceOf(error);
    return `no server runs with ${state}: name its directory with --state. One of release 0.3.0 or earlier must be stopped and started`;
  }
}

const flags = new Command('roundel restart')
  .description(
    'Replaces the server on this machine without closing its ports. The new process runs the installed release,\n' +
      'and reads the configuration file and .dev.vars again. If it does not become ready, the old one keeps serving.',
  )
  .option('--state <folder>', "the server's state directory (default: .roundel/state)")
  .option('--replace-env', "give the server this command's environment, with its secrets")
  .parse()
  .opts<{ state?: string; replaceEnv?: boolean }>();
const problem = await restart(
  stateFolderOf(flags.state),
  flags.replaceEnv ? { environment: process.env } : {},
);
if (problem === null) console.log('Restarted.');
else {
  console.error(`roundel: the restart failed: ${problem}`);
  process.exitCode = 1;
}
