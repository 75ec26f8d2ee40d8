// Runs commands over keys that were read: alone, or several as one transaction.
import { commandNamed } from './command-table.ts';
import type { Keyspace } from './commands/keyspace.ts';
import { RedisError, type Reply } from './commands/reply.ts';
import { checkReplyBytes, checkTransactionBytes, checkTransactionSteps, replyBytes } from './limits.ts';

/** Name first. */
export type Request = readonly string[];

/** The keys that the commands need, each once. Throws for a command that cannot run. */
export function keysOf(requests: readonly Request[]): string[] {
  const keys = requests.flatMap(([name = '', ...args]) => commandNamed(name, args).keysOf(args));
  return [...new Set(keys)];
}

/** Throws the command's error; then nothing is written. */
export function runOne(space: Keyspace, [name = '', ...args]: Request): Reply {
  const reply = commandNamed(name, args).run(space, args);
  checkReplyBytes(replyBytes(reply));
  return reply;
}

/** As Redis does: one that fails leaves the others as they are. Throws if they exceed a limit; then nothing is written. */
export function runAll(space: Keyspace, requests: readonly Request[]): Reply[] {
  let bytes = 0;
  const { spent } = space.work;
  return requests.map((request) => {
    const reply = replyOrError(space, request);
    bytes += replyBytes(reply);
    checkReplyBytes(bytes);
    checkTransactionBytes(space.addedStringBytes);
    checkTransactionSteps(space.work.spent - spent);
    return reply;
  });
}

function replyOrError(space: Keyspace, [name = '', ...args]: Request): Reply {
  try {
    return commandNamed(name, args).run(space, args);
  } catch (error) {
    if (error instanceof RedisError) return { error: error.message };
    throw error;
  }
}
