// Redis commands over the key-value store. A command reads its keys, computes, and writes them together if they are still
// as it read them; otherwise it begins again. So each command and each transaction is atomic.

import { keyBytesProblem } from '../../../core/pair-rules.ts';
import { isScript } from '../../../core/redis/commands/eval.ts';
import {
  type Change,
  type Entry,
  KeysNotLoaded,
  Keyspace,
  type StoredValue,
} from '../../../core/redis/commands/keyspace.ts';
import { notAnInteger, RedisError, type Reply, wrongType } from '../../../core/redis/commands/reply.ts';
import { checkTransactionBytes } from '../../../core/redis/limits.ts';
import { keysOf, type Request, runAll, runOne } from '../../../core/redis/run.ts';
import type { Condition } from '../../../core/replication/state/commands.ts';
import { Problem } from '../../api/problem.ts';
import { discard } from '../../runtime/discard.ts';
import { sleep } from '../../runtime/waiting.ts';
import { type Caller, KvStore } from '../store/kv-store.ts';
import { type Reading, valueStream } from '../store/kv-value.ts';
import type { Outcome, Write } from '../store/kv-writes.ts';
import type { ValueMemory } from '../store/value-memory.ts';
import { binaryOf, binaryOfText, textOf } from './binary-text.ts';
import { loadScripting } from './load-scripting.ts';
import { quickReply, quickWrite } from './quick-writes.ts';
import { type AnyReply, StreamedReply } from './reply-chunks.ts';
import { decodeValue, kindOf, modificationOf, replacementOf } from './stored-value.ts';

/** A command that others overtake again and again gives up. */
const TRIES_MAX = 60;
const PAUSE_MAX_MS = 40;

/** Keys as they were read. */
type Loaded = ReadonlyMap<string, Reading<StoredValue>>;

/** The ETag of each key when it was watched; null if there was no such key. */
export type Watched = ReadonlyMap<string, string | null>;

export class RedisStore {
  readonly caller: Caller;
  readonly kv: KvStore;
  readonly #memory: ValueMemory;

  /** The caller releases `memory` when it has sent the replies. */
  constructor(caller: Caller, namespace: string, memory: ValueMemory) {
    this.caller = caller;
    this.kv = new KvStore(caller, namespace);
    this.#memory = memory;
  }

  /** Throws a RedisError. */
  async run(request: Request): Promise<Reply> {
    const write = quickWrite(request)?.(keyOf(request[1] ?? ''));
    try {
      if (write) return quickReply(write, await this.kv.write(write));
    } catch (error) {
      // The long way finds the right words for what is wrong.
      if (!isRefusedIncrement(error)) throw redisError(error);
    }
    return this.#transact([request], (space) => runOne(space, request));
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

  /** Null if a watched key has changed. */
  runTogether(requests: readonly Request[], watched?: Watched): Promise<Reply[] | null> {
    return this.#transact(requests, (space) => runAll(space, requests), watched);
  }

  /**
   * Writes that need not read first, as one entry of the log and in their order. Null if a command is another one, or if
   * the keys lie in several shards.
   */
  async writeInTurn(requests: readonly Request[]): Promise<Reply[] | null> {
    const writes = requests.flatMap((request) => quickWrite(request)?.(keyOf(request[1] ?? '')) ?? []);
    const keys = writes.map(({ key }) => key);
    if (writes.length < requests.length || !(await this.kv.isInOneShard(keys))) return null;
    return Promise.all(
      ((await this.kv.batch(writes)) as Outcome[]).map(async (outcome, i) => {
        if (outcome.type !== 'failed') return quickReply(writes[i] as Write, outcome);
        const { problem } = outcome;
        const error = isRefusedIncrement(problem) ? await this.#whyNoNumber(keys[i] ?? '') : problem;
        return { error: redisError(error).message };
      }),
    );
  }

  /** The value is no number, or no string at all. */
  #whyNoNumber(key: string): Promise<Error> {
    return this.kv.open(key, false).then(
      (found) => (found.type === 'found' && kindOf(found.meta) !== 'string' ? wrongType() : notAnInteger()),
      (error) => error,
    );
  }

  async look(keys: readonly string[]): Promise<Watched> {
    return new Map([...(await this.#load(keys))].map(([key, reading]) => [key, etagOf(reading)]));
  }

  /** Null if a watched key has changed: never without any. */
  async #transact<T>(
    requests: readonly Request[],
    run: (space: Keyspace) => T,
    watched: Watched = new Map(),
  ): Promise<T | null> {
    const keys = [...new Set([...keysOf(requests), ...watched.keys()])];
    if (requests.some(isScript)) await loadScripting();
    const { edge } = this.caller;
    const random = () => edge.random.next();
    for (let tries = 1; ; tries++) {
      const loaded: Loaded = keys.length === 0 ? new Map() : await this.#load(keys);
      const entries = new Map<string, Entry>();
      // TTLs count by the shard's time.
      let nowMs = edge.now();
      for (const [key, found] of loaded) {
        if (watched.has(key) && watched.get(key) !== etagOf(found)) return null;
        if (found.type === 'absent') continue;
        nowMs = found.t;
        const leftMs = found.expireAt === null ? null : Math.max(0, found.expireAt - found.t);
        entries.set(key, { stored: found.body, leftMs });
      }
      const space = new Keyspace(entries, nowMs, random, (key) => loaded.has(key));
      let result: T;
      try {
        result = run(space);
      } catch (error) {
        if (!(error instanceof KeysNotLoaded)) throw error;
        if (tries >= TRIES_MAX)
          throw new RedisError('ERR the script asks for ever more keys: nothing was written');
        keys.push(...new Set(error.keys));
        continue;
      }
      const { changes } = space;
      if (changes.size === 0 || (await this.#commit(loaded, changes).catch(rethrow))) return result;
      if (tries === TRIES_MAX) {
        throw new RedisError('ERR the keys were changed by others again and again: nothing was written');
      }
      await sleep(random() * Math.min(PAUSE_MAX_MS, 2 ** tries));
    }
  }

  async #load(keys: readonly string[]): Promise<Loaded> {
    const names = keys.map(keyOf);
    const readings =
      names.length === 1
        ? [await this.kv.read(names[0] ?? '', this.#memory).catch(rethrow)]
        : await this.kv.readTogether(names, { memory: this.#memory }).catch(rethrow);
    return new Map(
      readings.map((reading, i) => {
        return [
          keys[i] ?? '',
          reading.type === 'found' ? { ...reading, body: decodeValue(reading) } : reading,
        ];
      }),
    );
  }

  /** False if a key is not any more as it was read; then nothing was written. */
  async #commit(loaded: Loaded, changes: ReadonlyMap<string, Change>): Promise<boolean> {
    let bodyBytes = 0;
    const writes = [...loaded].map(([key, reading]) => {
      const etag = etagOf(reading);
      const condition: Condition = etag === null ? { type: 'absent' } : { type: 'etag', etags: [etag] };
      const write = { ...writeOf(keyOf(key), changes.get(key), loaded), condition };
      // Copies of a collection share their memory until they are encoded.
      if ('value' in write) bodyBytes += write.value.length;
      checkTransactionBytes(bodyBytes);
      return write;
    });
    const [first] = writes;
    if (first && writes.length === 1) return (await this.kv.write(first)).type !== 'condition-failed';
    const result = await this.kv.atomic(writes);
    if (Array.isArray(result)) return true;
    if (result.outcome.type === 'failed') throw result.outcome.problem;
    return false;
  }
}

/** Of a key that was only read, that it is still the same. */
function writeOf(key: string, change: Change | undefined, loaded: Loaded): Write {
  if (change === undefined) return { op: 'touch', key, ttlMs: 'keep' };
  if (change.type === 'delete') return { op: 'delete', key };
  const source = change.source === null ? undefined : loaded.get(change.source);
  if (source?.type === 'found') return modificationOf(key, source, change.stored, change.ttlMs);
  return replacementOf(key, change.stored, change.ttlMs);
}

function keyOf(binary: string): string {
  const text = textOf(binary);
  const problem = text === null ? 'must be UTF-8' : keyBytesProblem(text);
  if (text === null || problem !== null) throw new RedisError(binaryOfText(`ERR invalid key: it ${problem}`));
  return text;
}

const etagOf = (reading: Reading<unknown>) => (reading.type === 'found' ? reading.etag : null);

const isRefusedIncrement = (error: unknown) =>
  error instanceof Problem && (error.code === 'not-an-integer' || error.code === 'out-of-range');

/** The store's problems in the words of Redis. Others stay as they are. */
function redisError<Other>(error: Other): Other | RedisError {
  if (!(error instanceof Problem)) return error;
  switch (error.code) {
    case 'full':
      return new RedisError("OOM command not allowed when used memory > 'maxmemory'.");
    case 'shard-unavailable':
    case 'outcome-unknown':
      return new RedisError(
        `ERR ${binaryOfText(error.message.replace(/^./, (first) => first.toLowerCase()))}`,
      );
    case 'too-large':
      return new RedisError(`ERR ${error.message.replace(/^./, (first) => first.toLowerCase())}`);
    default:
      return error;
  }
}

function rethrow(error: unknown): never {
  throw redisError(error);
}
