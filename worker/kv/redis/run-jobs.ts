// The loop that makes Redis commands atomic: read the keys, compute, and write on condition that they are unchanged;
// otherwise begin again. Each try is one write with one request id, so a failover repeats nothing.
import type { Need } from '../../../core/redis/commands/command.ts';
import { isScript } from '../../../core/redis/commands/eval.ts';
import { KeysNotLoaded } from '../../../core/redis/commands/keyspace.ts';
import { RedisError } from '../../../core/redis/commands/reply.ts';
import { type Job, type JobResult, needsOf, runInOrder } from '../../../core/redis/jobs.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { Problem } from '../../api/problem.ts';
import { reserveKey } from '../store/kv-contention.ts';
import type { Database, Loaded, Watched } from './database.ts';
import { loadScripting } from './load-scripting.ts';
import { keyOf } from './redis-errors.ts';

/** A command that others overtake again and again gives up. */
const TRIES_MAX = 60;
const PAUSE_MAX_MS = 40;
/** From this many losses on, the shard is asked to delay writes that do not read first. */
const RESERVES_AFTER = 2;
/** Each key that a script did not declare may cost another read. */
const LOADS_MAX = 64;

export interface Batch {
  /** Grows by `admit`. */
  readonly jobs: readonly Job[];
  /** Of a transaction, which is alone in its batch. */
  readonly watched?: Watched | undefined;
  /** Adds the jobs that have arrived meanwhile, as far as they fit. */
  admit?(fits: (job: Job) => boolean): void;
  /** Whether to stop after losing against another writer. `valueBytes`: of all keys that were read. */
  givesUp(losses: number, valueBytes: number): boolean;
}

export type BatchEnd =
  /** Of the first jobs, at least of one. The others have not run. */
  | { readonly type: 'done'; readonly results: readonly JobResult[] }
  /** The outcome of the first `count` jobs. */
  | { readonly type: 'failed'; readonly error: unknown; readonly count: number }
  | { readonly type: 'watched-key-changed' }
  /** None has run. */
  | { readonly type: 'overtaken'; readonly key: string };

export async function runJobs(database: Database, batch: Batch): Promise<BatchEnd> {
  const { jobs, watched } = batch;
  const undeclared = new Map<string, Need>();
  let [losses, loads, countMax] = [0, 0, Number.POSITIVE_INFINITY];
  let release = () => {};
  for (;;) {
    const early = jobs.slice(0, countMax);
    let concerned = early.length;
    try {
      const needs = needsOf(early.flatMap(({ requests }) => requests));
      const loaded = await database.load(new Map([...needs, ...undeclared]), watched);
      if (loaded.guards === null) return end({ type: 'watched-key-changed' });
      if (countMax > 1) batch.admit?.((job) => isCovered(job, loaded));
      if (jobs.some(({ requests }) => requests.some(isScript))) await loadScripting();
      const space = database.keyspaceOf(loaded);
      const results = runInOrder(space, jobs.slice(0, countMax));
      // Without a commit nothing shows that the keys were still the same when the late jobs arrived.
      if (space.changes.size === 0) return end({ type: 'done', results: results.slice(0, early.length) });
      concerned = results.length;
      const key = await database.commit(loaded, space.changes);
      if (key === null) return end({ type: 'done', results });
      if (batch.givesUp(++losses, valueBytesOf(loaded))) return end({ type: 'overtaken', key });
      if (losses === TRIES_MAX) return refuse('too many conflicts with concurrent writes');
      if (losses > RESERVES_AFTER)
        await sleep(space.random() * Math.min(PAUSE_MAX_MS, 2 ** (losses - RESERVES_AFTER)));
      if (losses >= RESERVES_AFTER) {
        const previous = release;
        release = await reserveKey(database.caller, database.kv.namespace, keyOf(key));
        previous();
      }
    } catch (error) {
      if (error instanceof KeysNotLoaded) {
        for (const key of error.keys) undeclared.set(key, 'value');
        if (++loads > LOADS_MAX)
          return refuse(`the script needs more than ${LOADS_MAX} reads for undeclared keys`);
      } else if (concerned > 1 && mayBeOfOneJob(error)) countMax = 1;
      else return end({ type: 'failed', error, count: concerned });
    }
  }

  function refuse(why: string): BatchEnd {
    return end({ type: 'done', results: [{ error: `ERR ${why}: nothing was written` }] });
  }

  function end(result: BatchEnd): BatchEnd {
    release();
    return result;
  }
}

/** Nothing was written, and the other jobs may succeed without the one that is to blame. */
const mayBeOfOneJob = (error: unknown): boolean =>
  error instanceof RedisError || (error instanceof Problem && ['full', 'too-large'].includes(error.code));

const isCovered = ({ requests }: Job, { readings, hasValues }: Loaded): boolean =>
  [...needsOf(requests)].every(
    ([key, need]) => need === 'nothing' || (readings.has(key) && (hasValues || need === 'head')),
  );

const valueBytesOf = ({ readings }: Loaded): number =>
  [...readings.values()].reduce(
    (sum, reading) => sum + (reading.type === 'found' ? reading.bodyBytes : 0),
    0,
  );
