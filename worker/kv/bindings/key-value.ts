// Key-value data for Workers that use this one as a library, without HTTP and tokens. Methods and answers are those
// of a Workers KV namespace, so that code written for one keeps working. Conditions, tags and sums are additions.
import { waitUntil } from 'cloudflare:workers';
import { LINEARIZABLE } from '../../../core/replication/client/read-level.ts';
import type { Condition } from '../../../core/replication/state/commands.ts';
import { fenceOf } from '../../../core/replication/state/fence.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { invalid } from '../../api/problem.ts';
import { edgeOf } from '../../isolate/compose.ts';
import type { UnstagedCommand } from '../../shards/staging.ts';
import type { Env } from '../../types/env.ts';
import { checkPair, keyBytesProblem, kvAddress, kvNamespace, VALUE_MAX_BYTES } from '../store/kv-address.ts';
import { failureProblem, metaText, writtenOf } from '../store/kv-answers.ts';
import { encodeCursor } from '../store/kv-cursor.ts';
import { gatherPage, nameIn } from '../store/kv-page.ts';
import { totalsOf } from '../store/kv-totals.ts';
import { readBuffered, valueBuffer, valueStream } from '../store/kv-value.ts';
import { withValueMemory } from '../store/value-memory.ts';

/** Reads see every write that was confirmed before them. Failures are thrown, with a `code` as in docs/api.md. */
export interface KeyValue {
  /** null if there is no such key. */
  get(key: string, type?: 'text'): Promise<string | null>;
  get(key: string, type: 'arrayBuffer'): Promise<ArrayBuffer | null>;
  /** Does not buffer a large value. */
  get(key: string, type: 'stream'): Promise<ReadableStream<Uint8Array> | null>;
  get<Value = unknown>(key: string, type: 'json'): Promise<Value | null>;
  /** With the value's tag, for `ifMatch`. */
  getWithEtag(key: string): Promise<{ readonly value: string; readonly etag: string } | null>;
  /** The new value's tag; null if the condition does not hold, and nothing was changed. */
  put(
    key: string,
    value: string | ArrayBuffer | ArrayBufferView,
    options?: PutOptions,
  ): Promise<string | null>;
  /** Adds to a whole number, and returns the sum. A missing key counts as 0; only then the options are used. */
  increment(key: string, by?: number, options?: PairOptions): Promise<number>;
  /** True if the key existed and the condition held. */
  delete(key: string, options?: { readonly ifMatch?: string }): Promise<boolean>;
  /** Another lifetime for the same value and tag. True if the key existed and the condition held. */
  touch(key: string, options: TouchOptions): Promise<boolean>;
  /**
   * Creates a pair that is never removed before its lifetime ends; null if there is one. `touch` and `delete` with the
   * lock's tag renew and release it.
   */
  lock(key: string, options: LockOptions): Promise<Lock | null>;
  /** In the order of the keys' UTF-8 bytes, at most 1,000 at once. */
  list(options?: ListOptions): Promise<KeyList>;
  /** Counts and sums pairs where they lie, by the first parts of their keys. At most 1,000 groups at once. */
  aggregate(options?: AggregateOptions): Promise<Totals>;
}

export interface PairOptions {
  /** Lifetime in whole seconds. Without it the pair stays until it is deleted. */
  readonly expirationTtl?: number;
  /** Tags by which the pair can be purged. */
  readonly tags?: readonly string[];
}

export interface PutOptions extends PairOptions {
  /** Write only if this is the tag of the current value. */
  readonly ifMatch?: string;
  /** Write only if there is no such key. */
  readonly ifAbsent?: boolean;
}

export interface TouchOptions {
  /** Lifetime from this moment in whole seconds; null = the pair stays until it is deleted. */
  readonly expirationTtl: number | null;
  /** Only if this is the tag of the current value. */
  readonly ifMatch?: string;
}

export interface LockOptions {
  /** In whole seconds. */
  readonly expirationTtl: number;
  /** For example who holds the lock. Default: empty. */
  readonly value?: string;
}

export interface Lock {
  readonly etag: string;
  /**
   * Greater than that of every earlier holder. What the lock protects should refuse a lower one than it has seen. null
   * after more than a hundred replacements of the shard.
   */
  readonly fence: number | null;
}

export interface ListOptions {
  readonly prefix?: string;
  readonly limit?: number;
  /** The cursor of the previous page. */
  readonly cursor?: string;
}

export interface KeyList {
  readonly keys: readonly { readonly name: string; readonly etag: string; readonly bytes: number }[];
  readonly list_complete: boolean;
  /** The cursor for the next page, if there is one. */
  readonly cursor?: string;
}

export interface AggregateOptions {
  readonly prefix?: string;
  /** Pairs whose keys have the same first `depth` parts are a group. Without it all are one, with an empty name. */
  readonly groupBy?: { readonly separator: string; readonly depth: number };
  /** What to tell of each group: `count` (default), `bytes`, `sum`, `min`, `max`, and `reducer:NAME`. */
  readonly of?: readonly string[];
  readonly limit?: number;
  /** The cursor of the previous groups. */
  readonly cursor?: string | null;
}

export interface Totals {
  readonly groups: readonly GroupTotals[];
  /** For the next groups; null if there are no more. */
  readonly cursor: string | null;
}

export interface GroupTotals {
  readonly name: string;
  readonly count?: number;
  readonly bytes?: number;
  /** Of the values that are whole numbers, as are `min` and `max`. */
  readonly sum?: number;
  readonly min?: number | null;
  readonly max?: number | null;
  /** How many values are no whole numbers. */
  readonly notIntegers?: number;
  readonly [reducer: `reducer:${string}`]: unknown;
}

const LIST_MAX = 1_000;
const TEXT = 'text/plain; charset=utf-8';
const BYTES = 'application/octet-stream';

/** @param namespace 1–64 of a–z, 0–9 and "-". Each namespace has keys of its own. */
export function createKeyValue(env: Env, namespace: string): KeyValue {
  kvNamespace({ namespace });
  const reach = async () => {
    const edge = edgeOf(env);
    return { edge, map: await shardMapOf({ edge, context: { waitUntil } }) };
  };
  const entryKey = (key: string) => {
    kvAddress({ namespace, key });
    return kvEntryKey(namespace, key);
  };
  const open = async (key: string) => {
    const wanted = entryKey(key);
    const { edge, map } = await reach();
    return edge.shards.kvRead(map, wanted, LINEARIZABLE, true);
  };
  const stream = async (key: string) => {
    const found = await open(key);
    if (found.type === 'absent') return null;
    if (found.type !== 'found') throw failureProblem(found);
    return valueStream(found);
  };
  const read = async (key: string) => {
    const found = await withValueMemory(edgeOf(env), (memory) => readBuffered(memory, () => open(key)));
    if (found.type === 'absent') return null;
    if (found.type !== 'found') throw failureProblem(found);
    return { etag: found.etag, bytes: found.body ?? new Uint8Array() };
  };
  const write = async (command: UnstagedCommand & { readonly key: string }) => {
    const { edge, map } = await reach();
    const outcome = await edge.shards.write(map, command.key, edge.newRequestId(), command);
    if (outcome.type !== 'result') throw failureProblem(outcome);
    return outcome;
  };

  /** null if the condition does not hold. */
  const store = async (
    key: string,
    value: string | ArrayBuffer | ArrayBufferView,
    settings: Omit<Extract<UnstagedCommand, { type: 'put' }>, 'type' | 'key' | 'meta' | 'body'>,
  ): Promise<Lock | null> => {
    const { result, groupId } = await write({
      type: 'put',
      key: entryKey(key),
      meta: metaText(typeof value === 'string' ? TEXT : BYTES),
      body: bytesOf(value),
      ...settings,
    });
    if (result.type === 'condition-failed') return null;
    const written = writtenOf(result, namespace, key);
    if (written.type !== 'stored') throw unexpected(written.type);
    return { etag: written.etag, fence: fenceOf(written.etag, groupId) };
  };

  async function get(key: string, type: 'text' | 'json' | 'arrayBuffer' | 'stream' = 'text') {
    if (type === 'stream') return stream(key);
    const found = await read(key);
    if (found === null) return null;
    if (type === 'arrayBuffer') return valueBuffer(found.bytes);
    const text = new TextDecoder().decode(found.bytes);
    if (type === 'text') return text;
    if (type === 'json') return JSON.parse(text) as unknown;
    throw refused('type', 'must be "text", "json", "arrayBuffer" or "stream"');
  }

  return {
    get: get as KeyValue['get'],

    async getWithEtag(key) {
      const found = await read(key);
      return found && { value: new TextDecoder().decode(found.bytes), etag: found.etag };
    },

    async put(key, value, options = {}) {
      const { ifMatch, ifAbsent, ...pair } = options;
      const condition = conditionOf(ifMatch, ifAbsent);
      return (await store(key, value, { condition, ...settingsOf(pair) }))?.etag ?? null;
    },

    async increment(key, by = 1, options = {}) {
      if (!Number.isSafeInteger(by)) throw refused('by', 'must be a whole number up to ±(2^53 − 1)');
      const { result } = await write({
        type: 'increment',
        key: entryKey(key),
        by,
        condition: null,
        meta: metaText(TEXT),
        ...settingsOf(options),
      });
      const written = writtenOf(result, namespace, key);
      if (written.type !== 'incremented') throw unexpected(written.type);
      return written.value;
    },

    async delete(key, { ifMatch } = {}) {
      const condition = conditionOf(ifMatch, false);
      const { result } = await write({ type: 'delete', key: entryKey(key), condition });
      if (result.type === 'condition-failed') return false;
      if (result.type !== 'deleted') throw unexpected(result.type);
      return result.existed;
    },

    async touch(key, { expirationTtl, ifMatch }) {
      // Without types, it may be missing.
      if (expirationTtl !== null) checkPair(expirationTtl ?? 0, []);
      const ttlMs = expirationTtl === null ? null : 1_000 * expirationTtl;
      const condition = conditionOf(ifMatch, false);
      const { result } = await write({ type: 'touch', key: entryKey(key), condition, ttlMs });
      if (result.type === 'condition-failed') return false;
      if (result.type === 'full') writtenOf(result, namespace, key);
      if (result.type !== 'touched') throw unexpected(result.type);
      return result.etag !== null;
    },

    async lock(key, { expirationTtl, value = '' }) {
      checkPair(expirationTtl ?? 0, []);
      const condition = { type: 'absent' } as const;
      return store(key, value, { condition, ttlMs: 1_000 * expirationTtl, hold: true, tags: [] });
    },

    async list({ prefix = '', limit = LIST_MAX, cursor } = {}) {
      const problem = prefix === '' ? null : keyBytesProblem(prefix);
      if (problem !== null) throw refused('prefix', problem);
      if (!Number.isInteger(limit) || limit < 1 || limit > LIST_MAX) {
        throw refused('limit', `must be a whole number from 1 to ${LIST_MAX}`);
      }
      const after = cursor ? nameIn(cursor, namespace, prefix) : null;
      const { edge, map } = await reach();
      const found = await gatherPage(edge.shards, map, { namespace, prefix, after, limit }, LINEARIZABLE);
      return {
        keys: found.entries.map(({ name, etag, bodyBytes }) => ({ name, etag, bytes: bodyBytes })),
        list_complete: found.upTo === null,
        ...(found.upTo !== null && { cursor: encodeCursor(namespace, prefix, found.upTo) }),
      };
    },

    async aggregate(options = {}) {
      const { edge, map } = await reach();
      const { groups, cursor } = await totalsOf(edge.shards, map, namespace, options, LINEARIZABLE);
      return { groups, cursor };
    },
  };
}

function bytesOf(value: unknown): Uint8Array {
  const bytes =
    typeof value === 'string'
      ? new TextEncoder().encode(value)
      : ArrayBuffer.isView(value)
        ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
        : value instanceof ArrayBuffer
          ? new Uint8Array(value)
          : null;
  if (bytes === null) throw refused('value', 'must be a text, an ArrayBuffer or a view of one');
  if (bytes.byteLength <= VALUE_MAX_BYTES) return bytes;
  throw refused('value', `must have at most ${VALUE_MAX_BYTES} bytes, not ${bytes.byteLength}`);
}

/** Throws for options that are not supported, such as the metadata of Workers KV. */
function settingsOf({ expirationTtl, tags = [], ...unknown }: PairOptions) {
  for (const name of Object.keys(unknown)) throw refused(name, 'is not supported');
  checkPair(expirationTtl, tags);
  return { ttlMs: expirationTtl === undefined ? null : expirationTtl * 1000, tags };
}

function conditionOf(ifMatch: string | undefined, ifAbsent: boolean | undefined): Condition | null {
  if (ifMatch !== undefined && ifAbsent) throw refused('ifAbsent', 'cannot be combined with ifMatch');
  if (ifAbsent) return { type: 'absent' };
  return ifMatch === undefined ? null : { type: 'etag', etags: [ifMatch] };
}

const refused = (path: string, message: string) => invalid([{ path, message }]);

const unexpected = (type: string) => new Error(`Unexpected result "${type}" of a key-value write`);
