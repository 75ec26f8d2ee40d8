// Redis commands over the shards. A command reads its keys, computes, and writes them together if they are still as it read
// them; otherwise it begins again. So each command and each transaction is atomic, as long as its keys lie in one shard.

import { type Change, type Entry, Keyspace } from '../../../core/redis/commands/keyspace.ts';
import { notAnInteger, RedisError, type Reply, wrongType } from '../../../core/redis/commands/reply.ts';
import { VALUE_BYTES_MAX } from '../../../core/redis/commands/strings.ts';
import { checkTransactionBytes } from '../../../core/redis/limits.ts';
import { keysOf, type Request, runAll, runOne } from '../../../core/redis/run.ts';
import { LINEARIZABLE } from '../../../core/replication/client/read-level.ts';
import type { CommandResult, Condition, PairWrite } from '../../../core/replication/state/commands.ts';
import { commandBytes } from '../../../core/replication/state/sizes.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import type { BatchOutcome } from '../../../durable-objects/interfaces/shard-replica.ts';
import { shardMapOf } from '../../api/call-object.ts';
import type { Edge } from '../../isolate/edge.ts';
import { discard } from '../../runtime/discard.ts';
import { type Background, sleep } from '../../runtime/waiting.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';
import { ATOMIC_BYTES_MAX, INLINE_BODY_BYTES, type UnstagedCommand } from '../../shards/staging.ts';
import { keyBytesProblem } from '../store/kv-address.ts';
import { readBuffered, valueStream } from '../store/kv-value.ts';
import type { ValueMemory } from '../store/value-memory.ts';
import { binaryOf, binaryOfText, textOf } from './binary-text.ts';
import { type QuickWrite, quickWrite } from './quick-writes.ts';
import { type AnyReply, StreamedReply } from './reply-chunks.ts';
import { decodeValue, encodeValue, kindOf, lifetimeOf } from './stored-value.ts';

/** A command that others overtake again and again gives up. */
const TRIES_MAX = 60;
const PAUSE_MAX_MS = 40;

/** A key as it was read. */
interface Loaded {
  readonly entryKey: string;
  /** Null: there was no such key. */
  readonly etag: string | null;
}

interface Reading {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly loaded: ReadonlyMap<string, Loaded>;
  /** Epoch ms by the shard, which lifetimes count by. */
  readonly nowMs: number;
  /** Whether the shard has changed nothing between the first key and the last. */
  readonly isOfOneMoment: boolean;
}

export interface WatchedKeys {
  /** ETag of each key when it was watched. */
  readonly etags: ReadonlyMap<string, string | null>;
}

export class RedisStore {
  readonly edge: Edge;
  readonly context: Background;
  readonly namespace: string;
  readonly #memory: ValueMemory;

  /** The caller releases `memory` when it has sent the replies. */
  constructor(edge: Edge, context: Background, namespace: string, memory: ValueMemory) {
    this.#memory = memory;
    this.edge = edge;
    this.context = context;
    this.namespace = namespace;
  }

  /** Throws a RedisError. */
  async run(request: Request): Promise<Reply> {
    const quick = quickWrite(request);
    const answered = quick && (await this.#writeAtOnce(request[1] ?? '', quick));
    if (answered) return answered.reply;
    return this.#transact([request], (space) => runOne(space, request), new Map());
  }

  /** GET, without buffering a large value. */
  async get(key: string): Promise<AnyReply> {
    const found = await this.edge.shards.kvRead(
      await shardMapOf(this),
      this.#entryKey(key),
      LINEARIZABLE,
      true,
    );
    if (found.type === 'absent') return null;
    if (found.type !== 'found') throw failed(found);
    if (kindOf(found.meta) !== 'string') {
      discard(found.body);
      throw wrongType();
    }
    if (found.body instanceof ReadableStream) return new StreamedReply(valueStream(found), found.bodyBytes);
    return binaryOf(found.body ?? new Uint8Array());
  }

  /** Null if a watched key has changed. */
  runTogether(requests: readonly Request[], watched?: WatchedKeys): Promise<Reply[] | null> {
    return this.#transact(requests, (space) => runAll(space, requests), watched?.etags ?? new Map());
  }

  /**
   * Writes that need not read first, as one entry of the log and in their order. Null if a command is another one, or if
   * the keys lie in several shards.
   */
  async writeInTurn(requests: readonly Request[]): Promise<Reply[] | null> {
    const writes = requests.flatMap((request) => {
      const quick = quickWrite(request);
      if (quick === null) return [];
      const command = quick.command();
      if (command.type === 'put') checkSize(command.body);
      return [{ replyTo: quick.replyTo, command: { ...command, key: this.#entryKey(request[1] ?? '') } }];
    });
    const map = await shardMapOf(this);
    const { shards } = this.edge;
    const isOneShard = new Set(writes.map(({ command }) => shards.shardOf(map, command.key))).size === 1;
    if (writes.length < requests.length || !isOneShard) return null;
    const ops = writes.map(
      ({ command }) => ({ type: 'write', reqId: this.edge.newRequestId(), command }) as const,
    );
    const { outcomes } = await shards.kvBatch(map, ops, LINEARIZABLE);
    return Promise.all(
      outcomes.map(async (outcome, i) => {
        if (outcome.type !== 'result') return { error: failed(outcome).message };
        if (outcome.result.type === 'full') return { error: isFull().message };
        const answered = writes[i]?.replyTo(outcome.result);
        return answered ? answered.reply : { error: await this.#whyNoNumber(requests[i]?.[1] ?? '') };
      }),
    );
  }

  /** An increment was refused: the value is no number, or no text at all. */
  async #whyNoNumber(key: string): Promise<string> {
    try {
      await this.run(['STRLEN', key]);
      return notAnInteger().message;
    } catch (error) {
      if (error instanceof RedisError) return error.message;
      throw error;
    }
  }

  /** ETags by key, null for keys that are not there. */
  async look(keys: readonly string[]): Promise<Map<string, string | null>> {
    const { loaded } = await this.#load(await shardMapOf(this), keys);
    return new Map([...loaded].map(([key, { etag }]) => [key, etag]));
  }

  /** Null if a watched key has changed: never without any. */
  async #transact<T>(
    requests: readonly Request[],
    run: (space: Keyspace) => T,
    watched: ReadonlyMap<string, string | null>,
  ): Promise<T | null> {
    const keys = [...new Set([...keysOf(requests), ...watched.keys()])];
    const { random } = this.edge;
    if (keys.length === 0) return run(new Keyspace(new Map(), this.edge.now(), () => random.next()));
    const map = await shardMapOf(this);
    for (let tries = 1; ; tries++) {
      const reading = await this.#load(map, keys);
      const { entries, loaded, nowMs } = reading;
      for (const [key, etag] of watched) if (loaded.get(key)?.etag !== etag) return null;
      const space = new Keyspace(entries, nowMs, () => random.next());
      const result = run(space);
      const isDone =
        space.changes.size === 0
          ? reading.isOfOneMoment || (await this.#isStillThere(map, loaded))
          : await this.#commit(map, loaded, space.changes);
      if (isDone) return result;
      if (tries === TRIES_MAX) {
        throw new RedisError('ERR the keys were changed by others again and again: nothing was written');
      }
      await sleep(random.next() * Math.min(PAUSE_MAX_MS, 2 ** tries));
    }
  }

  #entryKey(key: string): string {
    const text = textOf(key);
    const problem = text === null ? 'must be UTF-8' : keyBytesProblem(text);
    if (text === null || problem !== null)
      throw new RedisError(binaryOfText(`ERR invalid key: it ${problem}`));
    return kvEntryKey(this.namespace, text);
  }

  async #load(map: ShardMap, keys: readonly string[]): Promise<Reading> {
    const entryKeys = keys.map((key) => this.#entryKey(key));
    if (new Set(entryKeys.map((key) => this.edge.shards.shardOf(map, key))).size > 1) {
      throw new RedisError("CROSSSLOT Keys in request don't hash to the same slot");
    }
    const entries = new Map<string, Entry>();
    const loaded = new Map<string, Loaded>();
    const places = new Set<string>();
    let nowMs = this.edge.now();
    for (const [i, outcome] of (await this.#read(map, entryKeys)).entries()) {
      const [key = '', entryKey = ''] = [keys[i], entryKeys[i]];
      if ('bookmark' in outcome) places.add(`${outcome.bookmark.view} ${outcome.bookmark.op}`);
      if (outcome.type === 'found') {
        nowMs = outcome.t;
        const leftMs = outcome.expireAt === null ? null : Math.max(0, outcome.expireAt - outcome.t);
        entries.set(key, { stored: decodeValue(outcome.meta, outcome.body ?? new Uint8Array()), leftMs });
        loaded.set(key, { entryKey, etag: outcome.etag });
      } else if (outcome.type === 'absent') loaded.set(key, { entryKey, etag: null });
      else if (outcome.type === 'too-much') {
        throw new RedisError('ERR the values are too large to be read together: read them one by one');
      } else throw failed(outcome);
    }
    return { entries, loaded, nowMs, isOfOneMoment: places.size === 1 };
  }

  /** A value of any size comes alone; several share the room of one answer. */
  async #read(
    map: ShardMap,
    entryKeys: readonly string[],
  ): Promise<readonly (BatchOutcome | ShardFailure)[]> {
    const { shards } = this.edge;
    const [only = ''] = entryKeys;
    if (entryKeys.length === 1)
      return [await readBuffered(this.#memory, () => shards.kvRead(map, only, LINEARIZABLE, true))];
    const reads = entryKeys.map((key) => ({ type: 'read', key }) as const);
    return (await shards.kvBatch(map, reads, LINEARIZABLE)).outcomes;
  }

  /** Several keys may be read one after the other. If none has changed since, there was a moment when all were so. */
  async #isStillThere(map: ShardMap, loaded: ReadonlyMap<string, Loaded>): Promise<boolean> {
    const again = await Promise.all(
      [...loaded.values()].map(async ({ entryKey, etag }) => {
        const found = await this.edge.shards.kvRead(map, entryKey, LINEARIZABLE, false);
        if (found.type !== 'found' && found.type !== 'absent') throw failed(found);
        return etag === (found.type === 'found' ? found.etag : null);
      }),
    );
    return !again.includes(false);
  }

  /** False if a key is not any more as it was read; then nothing was written. */
  async #commit(
    map: ShardMap,
    loaded: ReadonlyMap<string, Loaded>,
    changes: ReadonlyMap<string, Change>,
  ): Promise<boolean> {
    let bodyBytes = 0;
    const writes = [...loaded].map(([key, { entryKey, etag }]) => {
      const condition: Condition = etag === null ? { type: 'absent' } : { type: 'etag', etags: [etag] };
      const write = writeOf(entryKey, condition, changes.get(key));
      // Copies of a collection share their memory until they are encoded.
      if (write.type === 'put') bodyBytes += write.body.byteLength;
      checkTransactionBytes(bodyBytes);
      return write;
    });
    const [first] = writes;
    if (first === undefined) return true;
    if (writes.length === 1) return isDone(await this.#write(map, first));
    const command = { type: 'atomic', writes: writes.map(inline) } as const;
    if (commandBytes(command) > ATOMIC_BYTES_MAX) {
      throw new RedisError(
        `ERR what one command or transaction writes to several keys has at most ${ATOMIC_BYTES_MAX} bytes`,
      );
    }
    return isDone(await this.#write(map, command, first.key));
  }

  async #write(
    map: ShardMap,
    command: UnstagedCommand,
    key = 'key' in command ? command.key : '',
  ): Promise<CommandResult> {
    const outcome = await this.edge.shards.write(map, key, this.edge.newRequestId(), command);
    if (outcome.type === 'result') return outcome.result;
    throw failed(outcome);
  }

  async #writeAtOnce(key: string, quick: QuickWrite): Promise<{ readonly reply: Reply } | null> {
    const command = quick.command();
    if (command.type === 'put') checkSize(command.body);
    const result = await this.#write(await shardMapOf(this), { ...command, key: this.#entryKey(key) });
    if (result.type === 'full') throw isFull();
    return quick.replyTo(result);
  }
}

type SingleWrite = Extract<UnstagedCommand, { type: 'put' | 'delete' | 'touch' }>;

/** Of a key that was only read, that it is still the same. */
function writeOf(key: string, condition: Condition, change: Change | undefined): SingleWrite {
  if (change === undefined) return { type: 'touch', key, condition, ttlMs: 'keep' };
  if (change.type === 'delete') return { type: 'delete', key, condition };
  const pair = encodeValue(change.stored);
  checkSize(pair.body);
  return { type: 'put', key, condition, ...lifetimeOf(change.ttlMs), tags: [], ...pair };
}

function inline(write: SingleWrite): PairWrite {
  if (write.type !== 'put') return write;
  const { meta, body, ...rest } = write;
  if (body.byteLength > INLINE_BODY_BYTES) {
    throw new RedisError(
      `ERR a value has at most ${INLINE_BODY_BYTES} bytes where one command or transaction names several keys`,
    );
  }
  return { ...rest, value: { meta, body: { type: 'inline', bytes: body } } };
}

function checkSize({ byteLength }: Uint8Array): void {
  if (byteLength <= VALUE_BYTES_MAX) return;
  throw new RedisError(`ERR the value would have ${byteLength} bytes, and the limit is ${VALUE_BYTES_MAX}`);
}

function isDone(result: CommandResult): boolean {
  const own = result.type === 'none-done' ? result.result : result;
  if (own.type === 'condition-failed') return false;
  if (own.type === 'full') throw isFull();
  return true;
}

const isFull = () => new RedisError("OOM command not allowed when used memory > 'maxmemory'.");

function failed(outcome: BatchOutcome | ShardFailure): RedisError {
  const detail = 'detail' in outcome ? binaryOfText(outcome.detail) : `unexpected answer "${outcome.type}"`;
  if (outcome.type !== 'outcome-unknown') return new RedisError(`ERR nothing was done: ${detail}`);
  return new RedisError(`ERR the write may or may not have happened: ${detail}`);
}
