// Runs a batch of Redis jobs. A job is the unit of atomicity: one command, or one transaction. Jobs on the same keys
// run in order over one Keyspace and are committed together, so a hot key costs one read and one write for all that
// wait for it.
import { commandNamed } from './command-table.ts';
import type { Need } from './commands/command.ts';
import { patternToList } from './commands/eval.ts';
import { KeysNotLoaded, type Keyspace } from './commands/keyspace.ts';
import { RedisError, type Reply } from './commands/reply.ts';
import type { Resumable } from './commands/work.ts';
import { replyBytes } from './limits.ts';
import { type Request, runAsTransaction, runOne } from './run.ts';

export interface RedisJob {
  readonly requests: readonly Request[];
  readonly isTransaction: boolean;
}

/** One reply for each request, or why nothing was written. */
export type JobResult = { readonly replies: readonly Reply[] } | { readonly error: string };

/** Further jobs wait for the next commit once the replies have this size, or the jobs have taken so many steps. */
const REPLIES_BYTES_MAX = 1_048_576;
const STEPS_MAX = 10_000_000;

/** What must be read of each key before the requests run. Throws for a command that cannot run. */
export function needsOf(requests: readonly Request[]): Map<string, Need> {
  const needs = new Map<string, Need>();
  for (const request of requests) {
    const args = request.slice(1);
    const command = commandNamed(request[0] ?? '', args);
    const need = command.need?.(args) ?? 'value';
    for (const key of command.keysOf(args)) {
      // Later commands find what an earlier one has put there.
      const before = needs.get(key);
      if (before === undefined || (before === 'head' && need === 'value')) needs.set(key, need);
    }
  }
  return needs;
}

/**
 * Runs jobs until a limit is reached, but at least one, and returns their results; `space` has their changes. A job
 * that fails changes nothing. Throws KeysNotLoaded only for the first job, because later ones can wait for the next
 * batch.
 */
export function* runInOrder<J extends RedisJob>(
  space: Keyspace,
  jobs: readonly J[],
  beginJob?: (job: J) => void,
): Resumable<JobResult[]> {
  const { work } = space;
  const { spent } = work;
  const results: JobResult[] = [];
  let bytes = 0;
  for (const job of jobs) {
    const { requests, isTransaction } = job;
    if (work.endsTurn()) yield;
    beginJob?.(job);
    const checkpoint = space.checkpoint();
    try {
      const replies = isTransaction
        ? yield* runAsTransaction(space, requests)
        : [yield* runOne(space, requests[0] ?? [])];
      checkpoint.release();
      results.push({ replies });
      if (results.length < jobs.length) bytes += replyBytes(replies);
    } catch (error) {
      checkpoint.rollBack();
      if (error instanceof RedisError) results.push({ error: error.message });
      else if (error instanceof KeysNotLoaded && results.length > 0) break;
      else throw error;
      // The script will run again with the listing, and the next job of its pipeline must not overtake it.
      if (patternToList(error) !== null) break;
    }
    if (bytes > REPLIES_BYTES_MAX || work.spent - spent > STEPS_MAX) break;
  }
  return results;
}
