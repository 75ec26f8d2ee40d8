// Runs Redis commands on one database and chooses the path for each. The most common writes go straight to the shard,
// reads run at once, and everything else is a read-modify-write job in the queue of its keys (key-queues.ts). Each
// command and each transaction is atomic.

import { isRead } from '../../../core/key-value/redis/command-table.ts';
import { patternToList } from '../../../core/key-value/redis/commands/eval.ts';
import {
  notAnInteger,
  RedisError,
  type Reply,
  wrongType,
} from '../../../core/key-value/redis/commands/reply.ts';
import { databaseOf } from '../../../core/key-value/redis/databases.ts';
import { type JobInputs, newJobInputs } from '../../../core/key-value/redis/job-inputs.ts';
import type { RedisJob } from '../../../core/key-value/redis/jobs.ts';
import { checkKeyCount } from '../../../core/key-value/redis/limits.ts';
import { keysOf, type Request } from '../../../core/key-value/redis/run.ts';
import { discard } from '../../../runtime/discard.ts';
import type { Caller } from '../../api/call-object.ts';
import { Problem } from '../../api/problem.ts';
import type { KvStore } from '../store/kv-store.ts';
import { valueStream } from '../store/kv-value.ts';
import type { Declined, Done, Write, KeyOutcome as WriteOutcome } from '../store/kv-writes.ts';
import type { ValueMemory } from '../store/value-memory.ts';
import { binaryOf } from './binary-text.ts';
import { Database, type Watched } from './database.ts';
import { type JobOutcome, outcomesOf, type QueuedJob, queuesOf } from './key-queues.ts';
import { quickReply, quickWrite } from './quick-writes.ts';
import { errorText, keyOf, redisError, rethrow } from './redis-errors.ts';
import { type AnyReply, StreamedReply } from './reply-chunks.ts';
import { runJobs } from './run-jobs.ts';
import { kindOf } from './stored-value.ts';

/** Fewer writes to several shards go one by one: a two-phase commit costs as much as several, and locks its keys. */
const ACROSS_SHARDS_MIN = 16;
/** Errors after which nothing was written, and some of the writes may still succeed one by one. */
const NOTHING_WRITTEN = ['full', 'disk-full', 'too-large', 'shard-unavailable', 'out-of-memory'];

export class RedisStore {
  readonly caller: Caller;
  /** What the client signed in to. `kv.namespace` is its selected database. */
  readonly namespace: string;
  readonly database: Database;
  readonly kv: KvStore;
  /** The kind of SCAN cursor: short for RESP clients, long for REST clients (core/key-value/redis/scan-cursors). */
  readonly cursors: 'long' | 'short';

  /** The caller releases `memory` when it has sent the replies. */
  constructor(
    caller: Caller,
    namespace: string,
    memory: ValueMemory,
    index = 0,
    cursors: RedisStore['cursors'] = 'long',
  ) {
    this.cursors = cursors;
    this.caller = caller;
    this.namespace = namespace;
    this.database = new Database(caller, databaseOf(namespace, index), memory);
    this.kv = this.database.kv;
  }

  /** Throws a RedisError. `inputs`: for a caller that may repeat the request. */
  async run(request: Request, inputs?: JobInputs): Promise<Reply> {
    try {
      if (request.length > 2 && /^(del|unlink)$/i.test(request[0] ?? ''))
        return await this.#delete(request.slice(1));
      const write = this.#quickWriteOf(request);
      if (write) return quickReply(write, await this.kv.write(write));
    } catch (error) {
      // The read-modify-write path below produces the right Redis error.
      if (!isRefusedIncrement(error)) throw redisError(error);
    }
    return (await this.#transact([request], false, undefined, inputs))?.[0] ?? null;
  }

  /** GET, without buffering a large value. */
  async get(key: string): Promise<AnyReply> {
    const found = await this.kv.open(keyOf(key)).catch(rethrow);
    if (found.type === 'absent') return null;
    if (kindOf(found.meta) !== 'string') {
      discard(found.body);
      throw wrongType();
    }
    if (found.body instanceof ReadableStream) return new StreamedReply(valueStream(found), found.bodyBytes);
    return binaryOf(found.body);
  }

  /** Runs the requests as one transaction. Returns null if a watched key has changed. */
  runTogether(requests: readonly Request[], watched?: Watched): Promise<readonly Reply[] | null> {
    return this.#transact(requests, true, watched);
  }

  /**
   * Sends writes that need no read first as one batch, in order. Returns null if nothing was written, and they must go
   * one by one.
   */
  async runQuickWrites(requests: readonly Request[]): Promise<Reply[] | null> {
    const writes = requests.flatMap((request) => this.#quickWriteOf(request) ?? []);
    const keys = writes.map(({ key }) => key);
    if (writes.length < requests.length) return null;
    if (!(await this.kv.isInOneShard(keys))) return this.#writeAcrossShards(writes);
    return Promise.all(
      ((await this.kv.batch(writes)) as WriteOutcome[]).map(async (outcome, i) => {
        if (outcome.type !== 'failed') return quickReply(writes[i] as Write, outcome);
        const { problem } = outcome;
        const error = isRefusedIncrement(problem) ? await this.#incrementError(keys[i] ?? '') : problem;
        return { error: redisError(error).message };
      }),
    );
  }

  /** Any commands of a pipeline as one transaction. Null if nothing was written, and they must go one by one. */
  async runBatch(requests: readonly Request[]): Promise<readonly Reply[] | null> {
    const keys = keysOf(requests);
    if (!(await this.#mayShareCommit(keys, requests.length))) return null;
    const inputs = newJobInputs(this.caller.edge.random);
    const outcome = await this.#outcomeOf({ requests, isTransaction: true, keys, inputs });
    if ('replies' in outcome) return outcome.replies;
    if ('error' in outcome || outcome.thrown instanceof RedisError) return null;
    const { thrown } = outcome;
    if (!(thrown instanceof Problem)) throw thrown;
    // A write whose outcome is unknown must not be repeated.
    return NOTHING_WRITTEN.includes(thrown.code)
      ? null
      : requests.map(() => ({ error: redisError(thrown).message }));
  }

  /**
   * Runs the first of a pipeline's scripts or transactions, each atomic by itself, and returns the reply to each. The
   * others have not run.
   */
  async runInOneCommit(given: readonly RedisJob[]): Promise<Reply[]> {
    const keys = keysOf(given.flatMap(({ requests }) => requests));
    if (given.length < 2 || !(await this.#mayShareCommit(keys, given.length))) return [];
    const jobs = given.map((job) => ({ ...job, inputs: newJobInputs(this.caller.edge.random) }));
    // A queue could reorder the jobs. So after a conflict they join it one by one.
    const end = await runJobs(this.database, { jobs, givesUp: () => true });
    if (end.type === 'overtaken') return [];
    // One shard's failure must not fail the jobs of the others.
    if (end.type === 'failed' && end.error instanceof Problem && NOTHING_WRITTEN.includes(end.error.code))
      return [];
    return outcomesOf(end).flatMap((outcome, i): Reply[] => {
      if ('replies' in outcome)
        return [jobs[i]?.isTransaction ? outcome.replies : (outcome.replies?.[0] ?? null)];
      const error = 'error' in outcome ? new RedisError(outcome.error) : redisError(outcome.thrown);
      if (!(error instanceof RedisError || error instanceof Problem)) throw error;
      if (patternToList(error) !== null) return [];
      return [{ error: errorText(error) }];
    });
  }

  /** Throws a RedisError if there are too many keys, or one is invalid. */
  async #mayShareCommit(keys: readonly string[], count: number): Promise<boolean> {
    checkKeyCount(keys.length);
    const queues = queuesOf(this.caller.edge);
    if (keys.some((key) => queues.isContended(this.database, key))) return false;
    return (await this.kv.isInOneShard(keys.map(keyOf))) || count >= ACROSS_SHARDS_MIN;
  }

  /** As a transaction, since separate shards would not keep the order. Null if nothing was written. */
  async #writeAcrossShards(writes: readonly Write[]): Promise<Reply[] | null> {
    const isRepeated = new Set(writes.map(({ key }) => key)).size < writes.length;
    if (writes.length < ACROSS_SHARDS_MIN || isRepeated) return null;
    try {
      const result = await this.kv.atomic(writes);
      if (!Array.isArray(result)) return null;
      return result.map((outcome, i) => quickReply(writes[i] as Write, outcome as Done | Declined));
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      if (NOTHING_WRITTEN.includes(error.code)) return null;
      return writes.map(() => ({ error: redisError(error).message }));
    }
  }

  #quickWriteOf(request: Request): Write | null {
    const [write, key = ''] = [quickWrite(request), request[1]];
    return write === null || queuesOf(this.caller.edge).isContended(this.database, key)
      ? null
      : write(keyOf(key));
  }

  async #delete(given: readonly string[]): Promise<number> {
    const keys = [...new Set(given)];
    checkKeyCount(keys.length);
    const result = await this.kv.atomic(keys.map((key) => ({ op: 'delete', key: keyOf(key) })));
    if (Array.isArray(result)) return result.filter(({ type }) => type === 'done').length;
    throw result.outcome.type === 'failed'
      ? result.outcome.problem
      : new Error('An unconditional delete was declined');
  }

  /** Reads the key to find the Redis error for a failed increment: wrong type, or not an integer. */
  #incrementError(key: string): Promise<Error> {
    return this.kv.open(key, false).then(
      (found) => (found.type === 'found' && kindOf(found.meta) !== 'string' ? wrongType() : notAnInteger()),
      (error) => error,
    );
  }

  async #transact(
    requests: readonly Request[],
    isTransaction: boolean,
    watched?: Watched,
    inputs = newJobInputs(this.caller.edge.random),
  ): Promise<readonly Reply[] | null> {
    const keys = keysOf(requests);
    checkKeyCount(keys.length);
    // An invalid key must not fail the jobs of others.
    for (const key of keys) keyOf(key);
    const outcome = await this.#outcomeOf({ requests, isTransaction, keys, watched, inputs });
    if ('replies' in outcome) return outcome.replies;
    throw 'error' in outcome ? new RedisError(outcome.error) : redisError(outcome.thrown);
  }

  async #outcomeOf(job: QueuedJob): Promise<JobOutcome> {
    const { requests, keys, watched } = job;
    // Reads and WATCH transactions first try without the queue. A WATCH transaction that conflicts will most likely
    // abort, and should not wait for that. A script that lists keys never queues, because a combiner lacks its pages.
    const isListing = job.inputs.scanPages !== undefined;
    if (watched || isListing || keys.length === 0 || requests.every(([name = '']) => isRead(name))) {
      const givesUp = (losses: number) => losses > 1 && !isListing;
      const end = await runJobs(this.database, { jobs: [job], watched, givesUp });
      if (end.type !== 'overtaken') return outcomesOf(end)[0] as JobOutcome;
    }
    return (await queuesOf(this.caller.edge).run(this.database, [job]))[0] as JobOutcome;
  }
}

const isRefusedIncrement = (error: unknown) =>
  error instanceof Problem && (error.code === 'not-an-integer' || error.code === 'out-of-range');
