// Translates errors of the key-value store into Redis errors, and converts a Redis key to a store key, with a Redis
// error if the store cannot hold it.

import { RedisError } from '../../../core/key-value/redis/commands/reply.ts';
import { keyBytesProblem } from '../../../core/support/limits/entry-rules.ts';
import { Problem } from '../../api/problem.ts';
import { binaryOfText, textOf } from './binary-text.ts';

export function keyOf(binary: string): string {
  const text = textOf(binary);
  const problem = text === null ? 'must be UTF-8' : keyBytesProblem(text);
  if (text === null || problem !== null) throw new RedisError(binaryOfText(`ERR invalid key: it ${problem}`));
  return text;
}

/** Converts the store errors that Redis clients should see as replies. Returns other errors unchanged. */
export function redisError<Other>(error: Other): Other | RedisError {
  if (!(error instanceof Problem)) return error;
  switch (error.code) {
    case 'full':
      return new RedisError("OOM command not allowed when used memory > 'maxmemory'.");
    case 'disk-full':
      return new RedisError(`OOM ${error.message}`);
    case 'shard-unavailable':
    case 'outcome-unknown':
    case 'too-large':
      return new RedisError(
        `ERR ${binaryOfText(error.message.replace(/^./, (first) => first.toLowerCase()))}`,
      );
    default:
      return error;
  }
}

export function rethrow(error: unknown): never {
  throw redisError(error);
}

/** The text of an error reply. */
export function errorText(error: unknown): string {
  if (error instanceof RedisError) return error.message;
  if (error instanceof Problem) return `ERR ${binaryOfText(error.message)}`;
  console.error('A Redis command failed:', error);
  return 'ERR internal error; see the log for details';
}
