// What all admin commands share: their connection flags, the API's warnings, `--json` and the exit status.
import { type Command, CommanderError } from 'commander';
import { visible } from '../../core/support/text/plain-text.ts';
import { ROUNDEL } from '../support/repository.ts';
import { shellQuoted } from '../support/shell-quoted.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
import {
  type Connection,
  type ConnectionFlags,
  connect,
  findConnection,
  isEdgeSpecified,
  toFailure,
} from './support/connection.ts';
import { Failure } from './support/failure.ts';
import type { Cli, Output } from './support/output.ts';

interface Common extends ConnectionFlags {
  readonly json?: boolean;
  readonly offline?: boolean;
}

/** `false` means exit status 1. */
type Action<Given> = (cli: Cli, given: Given, words: string[], connection: Connection) => Promise<unknown>;
/** Runs instead with `--offline`, or if no edge is named and none runs on this machine. */
type OfflineAction = (output: Output, words: string[]) => Promise<unknown>;

/** Ends a command that has printed why it fails. */
class Unsuccessful extends Error {}

export function command<Given = object>(
  parent: Command,
  usage: string,
  description: string,
  action: Action<Given>,
  adapt: (command: Command) => void = () => {},
  offline?: OfflineAction,
): void {
  const cmd = parent
    .command(usage, { isDefault: parent.name() === 'shards' && usage === 'list' })
    .description(description);
  adapt(cmd);
  if (offline) cmd.option('--offline', 'do not contact an edge');
  cmd
    .option('--json', 'print one JSON value')
    .option('--url <url>', 'URL of the edge (default: ROUNDEL_URL, else the local edge)')
    .option('--token <token>', "API token (default: ROUNDEL_TOKEN, else the local edge's admin token)")
    .option('--state <folder>', 'state directory of the local edge (default: .roundel/state)');
  cmd.action(async () => {
    const given = cmd.opts<Common & Given>();
    const warnings = new Set<string>();
    const output = outputFor(given, warnings);
    const online = async () => {
      const connection = await findConnection(given, process.env);
      try {
        return await action(
          { api: await connect(connection, output.warn), output },
          given,
          cmd.args,
          connection,
        );
      } catch (error) {
        throw toFailure(error, connection);
      }
    };
    const runOnlineOrOffline = async () => {
      if (offline && given.offline) return offline(output, cmd.args);
      return online().catch((error: unknown) => {
        if (!offline || isEdgeSpecified(given, process.env) || !isEdgeAbsent(error)) throw error;
        return offline(output, cmd.args);
      });
    };
    try {
      if ((await runOnlineOrOffline()) === false) throw new Unsuccessful();
    } finally {
      for (const warning of warnings) process.stderr.write(`warning: ${visible(warning)}\n`);
    }
  });
}

const isEdgeAbsent = (error: unknown): boolean =>
  error instanceof Failure && ['no-edge', 'unreachable', 'not-an-edge'].includes(error.code);

function outputFor(given: Common, warnings: Set<string>): Output {
  return {
    json: given.json ?? false,
    roundel: ROUNDEL,
    // Not the token: output ends up in logs.
    flags: (['url', 'state'] as const)
      .map((name) => (given[name] ? ` --${name} ${shellQuoted(given[name])}` : ''))
      .join(''),
    write: (text) => process.stdout.write(text),
    warn: (path, message) => warnings.add(path === '' ? message : `${path}: ${message}`),
  };
}

/** Returns the exit status. `program` must have `exitOverride`. */
export async function run(program: Command, args: readonly string[]): Promise<number> {
  try {
    await program.parseAsync(args, { from: 'user' });
    return 0;
  } catch (error) {
    if (error instanceof Unsuccessful) return 1;
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    const { code, message, errors } = failureOf(error);
    // Commander has printed its own.
    if (!(error instanceof CommanderError)) process.stderr.write(`roundel: ${message}\n`);
    const flags = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
    if (flags.includes('--json'))
      process.stdout.write(`${JSON.stringify({ error: { code, message, errors } })}\n`);
    return 1;
  }
}

function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof StartError) return new Failure('failed', error.message);
  if (error instanceof CommanderError) return new Failure('usage', error.message.replace(/^error: /, ''));
  if (process.env.ROUNDEL_DEBUG) console.error(error);
  return new Failure(
    'failed',
    `Unexpected error: ${visible(sentenceOf(error))}. Do the edge and this command have the same version? ROUNDEL_DEBUG=1 prints the stack trace`,
  );
}
