// Executes a Redis pipeline and replies in order. Adjacent reads share one call and one snapshot, and the most common
// writes share one call. Other adjacent commands share one read and one write, because each call to a shard may cross a
// continent.
import { isRead } from '../../../core/key-value/redis/command-table.ts';
import { isScript } from '../../../core/key-value/redis/commands/eval.ts';
import { RedisError, type Reply } from '../../../core/key-value/redis/commands/reply.ts';
import { requestBytes } from '../../../core/key-value/redis/limits.ts';
import { keysOf, type Request } from '../../../core/key-value/redis/run.ts';
import { Problem } from '../../api/problem.ts';
import { executeCommand } from './execute-command.ts';
import { COMMAND_STEPS, pacerOf, SHARD_CALL_STEPS } from './pacer.ts';
import { quickWrite } from './quick-writes.ts';
import type { RedisStore } from './redis-store.ts';
import { type AnyReply, sizeOf } from './reply-chunks.ts';
import { isAboutScript, lacksText, withScriptText } from './scripts.ts';

export const GROUP_SIZE_MAX = 100;
/** A few commands on several keys would conflict with other writers more often, and save little. */
const BATCH_MIN = 4;

/** Returns the replies to the first requests, or null. The other requests have not run. */
type BatchRunner = (store: RedisStore, requests: readonly Request[]) => Promise<readonly Reply[] | null>;

/**
 * A command that fails does not affect the others. Replies are yielded as they are known, since together they may be
 * too large.
 */
export async function* executePipeline(
  store: RedisStore,
  requests: readonly Request[],
): AsyncGenerator<AnyReply> {
  const pacer = pacerOf(store.caller.edge);
  for (let at = 0; at < requests.length;) {
    const { together, alike } = nextGroup(requests.slice(at, at + GROUP_SIZE_MAX));
    const replies =
      together !== null && alike.length > 1 ? await tryBatch(() => together(store, alike)) : null;
    for (const [i, request] of alike.entries()) {
      const isAlone = i >= (replies?.length ?? 0);
      const reply = isAlone ? await executeOne(store, request) : (replies?.[i] ?? null);
      yield reply;
      const callSteps = isAlone || i === 0 ? SHARD_CALL_STEPS : 0;
      if (++at === requests.length) return;
      await pacer.spend(callSteps + COMMAND_STEPS + requestBytes(request) + sizeOf(reply));
    }
  }
}

const readTogether: BatchRunner = (store, requests) => store.runTogether(requests);
const writeTogether: BatchRunner = (store, requests) => store.runQuickWrites(requests);
const batchTogether: BatchRunner = (store, requests) => store.runBatch(requests);
const scriptsTogether: BatchRunner = async (store, scripts) => {
  const jobs = [];
  for (const script of scripts) {
    const request = await withScriptText(store, script);
    if (lacksText(request)) break;
    jobs.push({ requests: [request], isTransaction: false });
  }
  return store.runInOneCommit(jobs);
};

/** The commands at the start of `left` that go together, and how. */
function nextGroup(left: readonly Request[]): { together: BatchRunner | null; alike: readonly Request[] } {
  const together = batchRunnerFor(left[0] ?? []);
  const alike = leading(left, (request) => batchRunnerFor(request) === together);
  if (together !== null && alike.length >= BATCH_MIN) return { together, alike };
  const batch = leading(left, isBatchable);
  if (batch.length >= BATCH_MIN) return { together: batchTogether, alike: batch };
  return { together, alike: together === null ? alike.slice(0, 1) : alike };
}

function leading(requests: readonly Request[], isWanted: (request: Request) => boolean): readonly Request[] {
  const other = requests.findIndex((request) => !isWanted(request));
  return other < 0 ? requests : requests.slice(0, other);
}

/** Scripts have a step limit of their own, and commands without keys have nothing to share. */
function isBatchable(request: Request): boolean {
  try {
    return !isScript(request) && keysOf([request]).length > 0;
  } catch {
    return false;
  }
}

function batchRunnerFor(request: Request): BatchRunner | null {
  if (isRead(request[0] ?? '')) return readTogether;
  if (isAboutScript(request)) return scriptsTogether;
  return quickWrite(request) === null ? null : writeTogether;
}

/**
 * Returns null if a command is invalid or they cannot be batched. Nothing was written then, and they must run one by
 * one.
 */
export async function tryBatch(
  run: () => Promise<readonly Reply[] | null>,
): Promise<readonly Reply[] | null> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof RedisError) return null;
    throw error;
  }
}

async function executeOne(store: RedisStore, request: Request): Promise<AnyReply> {
  try {
    return await executeCommand(store, request);
  } catch (error) {
    if (error instanceof RedisError) return { error: error.message };
    // Earlier commands have run, so the client must not repeat the whole pipeline.
    if (error instanceof Problem && error.code === 'out-of-memory') return { error: `ERR ${error.message}` };
    throw error;
  }
}
