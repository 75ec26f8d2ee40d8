// Finds the complete transactions (MULTI … EXEC) that follow each other in a pipeline, and runs them with one commit. A
// client that sends many on one connection would otherwise wait for a read and a commit for each.
import { OK, type Reply } from '../../../core/key-value/redis/commands/reply.ts';
import type { RedisJob } from '../../../core/key-value/redis/jobs.ts';
import type { Request } from '../../../core/key-value/redis/run.ts';
import { forTransaction } from './execute-command.ts';
import { GROUP_SIZE_MAX, tryBatch } from './pipeline.ts';
import type { RedisStore } from './redis-store.ts';
import { lacksText } from './scripts.ts';

export const QUEUED: Reply = { status: 'QUEUED' };

const isBare = (request: Request | undefined, name: string): boolean =>
  request?.length === 1 && request[0]?.toUpperCase() === name;

/** The commands of each transaction from `start` on. `isOnKeys` is false for the connection's own commands. */
export function transactionsAt(
  requests: readonly Request[],
  start: number,
  isOnKeys: (request: Request) => boolean,
): Request[][] {
  const transactions: Request[][] = [];
  for (let at = start; transactions.length < GROUP_SIZE_MAX && isBare(requests[at], 'MULTI'); at++) {
    const first = ++at;
    while (at < requests.length && isOnKeys(requests[at] ?? [])) at++;
    if (!isBare(requests[at], 'EXEC')) break;
    transactions.push(requests.slice(first, at));
  }
  return transactions;
}

/** Yields the reply to each request of the first transactions, with MULTI and EXEC. The others have not run. */
export async function* runTransactions(
  store: RedisStore,
  transactions: readonly Request[][],
): AsyncGenerator<Reply> {
  const results = await tryBatch(async () => {
    const jobs: RedisJob[] = [];
    for (const commands of transactions) {
      const requests: Request[] = [];
      for (const command of commands) {
        const request = await forTransaction(store, command);
        if (lacksText(request)) return store.runInOneCommit(jobs);
        requests.push(request);
      }
      jobs.push({ requests, isTransaction: true });
    }
    return store.runInOneCommit(jobs);
  });
  for (const [i, result] of (results ?? []).entries())
    yield* [OK, ...(transactions[i] ?? []).map(() => QUEUED), result];
}
