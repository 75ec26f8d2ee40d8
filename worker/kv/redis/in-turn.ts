// Commands that came together, answered in their order. Neighbours that only read are read in one call, of one moment, and
// the most usual writes are written in one.
import { isRead } from '../../../core/redis/command-table.ts';
import { RedisError, type Reply } from '../../../core/redis/commands/reply.ts';
import type { Request } from '../../../core/redis/run.ts';
import { Problem } from '../../api/problem.ts';
import { answerCommand } from './answer-command.ts';
import { quickWrite } from './quick-writes.ts';
import type { RedisStore } from './redis-store.ts';
import type { AnyReply } from './reply-chunks.ts';

const TOGETHER_MAX = 100;

type Together = (store: RedisStore, requests: readonly Request[]) => Promise<readonly Reply[] | null>;

/** One that fails leaves the others as they are. Replies come as they are known: all at once they may be too large. */
export async function* answerInTurn(
  store: RedisStore,
  requests: readonly Request[],
): AsyncGenerator<AnyReply> {
  for (let at = 0; at < requests.length; ) {
    const left = requests.slice(at, at + TOGETHER_MAX);
    const together = togetherOf(left[0] ?? []);
    const other = left.findIndex((request) => togetherOf(request) !== together);
    const alike = left.slice(0, other < 0 ? undefined : other);
    const answered = together !== null && alike.length > 1 ? await tried(() => together(store, alike)) : null;
    if (answered !== null) yield* answered;
    else for (const request of alike) yield await answerOne(store, request);
    at += alike.length;
  }
}

const readTogether: Together = (store, requests) => store.runTogether(requests);
const writeTogether: Together = (store, requests) => store.writeInTurn(requests);

function togetherOf(request: Request): Together | null {
  if (isRead(request[0] ?? '')) return readTogether;
  return quickWrite(request) === null ? null : writeTogether;
}

/** Null if one of the commands is wrong, or if they cannot go together: nothing was done then. */
async function tried(run: () => Promise<readonly Reply[] | null>): Promise<readonly Reply[] | null> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof RedisError) return null;
    throw error;
  }
}

async function answerOne(store: RedisStore, request: Request): Promise<AnyReply> {
  try {
    return await answerCommand(store, request);
  } catch (error) {
    if (error instanceof RedisError) return { error: error.message };
    // Earlier commands have run, so the client must not repeat the whole pipeline.
    if (error instanceof Problem && error.code === 'out-of-memory') return { error: `ERR ${error.message}` };
    throw error;
  }
}
