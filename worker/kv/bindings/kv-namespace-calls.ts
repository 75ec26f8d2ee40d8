// What the methods of a bound namespace do (kv-namespace.ts): the interface of Workers KV over the key-value store.
// https://developers.cloudflare.com/kv/api/

import { LINEARIZABLE, type ReadWish } from '../../../core/replication/client/read-level.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import type { KvOpened } from '../../../durable-objects/interfaces/shard-replica.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { edgeOf } from '../../isolate/compose.ts';
import { discard } from '../../runtime/discard.ts';
import type { Env } from '../../types/env.ts';
import type { GetOptions, KvPutOptions, ValueType } from '../../types/kv-namespace-options.ts';
import { kvNamespace } from '../store/kv-address.ts';
import { failureProblem, type ValueMeta, writtenOf } from '../store/kv-answers.ts';
import { encodeCursor } from '../store/kv-cursor.ts';
import { gatherPage, nameIn } from '../store/kv-page.ts';
import { readBuffered, valueBuffer, valueStream } from '../store/kv-value.ts';
import { withValueMemory } from '../store/value-memory.ts';
import {
  checkedGet,
  checkedLimit,
  checkedTtlMs,
  checkedValue,
  checkKey,
  checkKeys,
  checkMetadata,
  LIST_MAX,
} from './kv-namespace-checks.ts';

/** The runtime's limit for an RPC message, which carries the result of a bulk read. */
const BULK_BYTES_MAX = 32 * 1024 * 1024;
/** Each open stream holds a chunk in its replica. */
const LARGE_READS_AT_ONCE = 8;

interface Found {
  readonly value: unknown;
  readonly metadata: unknown;
}

export interface KvListOptions {
  readonly prefix?: string | null;
  readonly limit?: number;
  readonly cursor?: string | null;
}

type NamespaceContext = Pick<ExecutionContext<{ readonly namespace: string }>, 'props' | 'waitUntil'>;

export class KvNamespaceCalls {
  readonly #env: Env;
  readonly #context: NamespaceContext;

  constructor(env: Env, context: NamespaceContext) {
    this.#env = env;
    this.#context = context;
  }

  async get(keys: string | readonly string[], options?: ValueType | GetOptions): Promise<unknown> {
    const found = await this.#read(keys, options);
    if (typeof keys === 'string') return found.get(keys)?.value ?? null;
    return new Map(keys.map((key) => [key, found.get(key)?.value ?? null]));
  }

  async getWithMetadata(
    keys: string | readonly string[],
    options?: ValueType | GetOptions,
  ): Promise<unknown> {
    const found = await this.#read(keys, options);
    if (typeof keys !== 'string') return new Map(keys.map((key) => [key, found.get(key) ?? null]));
    return { ...(found.get(keys) ?? { value: null, metadata: null }), cacheStatus: null };
  }

  async put(
    key: string,
    value: string | ArrayBuffer | ArrayBufferView | ReadableStream,
    options: KvPutOptions = {},
  ): Promise<void> {
    const edge = edgeOf(this.#env);
    const { metadata = null } = options;
    checkMetadata(metadata);
    const entryKey = this.#entryKey(key, 'PUT');
    const ttlMs = checkedTtlMs(options, edge.now());
    const isBytes = typeof value === 'object' && value !== null;
    const contentType = isBytes ? 'application/octet-stream' : 'text/plain; charset=utf-8';
    const meta: ValueMeta = { contentType, ...(metadata === null ? {} : { metadata }) };
    const command = {
      type: 'put',
      key: entryKey,
      meta: JSON.stringify(meta),
      condition: null,
      ttlMs,
      tags: [],
    } as const;
    const outcome = await withValueMemory(edge, async (memory) => {
      const body = await checkedValue(value, memory);
      return edge.shards.write(await this.#map(), command.key, edge.newRequestId(), { ...command, body });
    });
    if (outcome.type !== 'result') throw failureProblem(outcome);
    writtenOf(outcome.result, this.#context.props.namespace, key);
  }

  async delete(key: string): Promise<void> {
    const edge = edgeOf(this.#env);
    const command = { type: 'delete', key: this.#entryKey(key, 'DELETE'), condition: null } as const;
    const outcome = await edge.shards.write(await this.#map(), command.key, edge.newRequestId(), command);
    if (outcome.type !== 'result') throw failureProblem(outcome);
  }

  async list({ prefix = '', limit = LIST_MAX, cursor = null }: KvListOptions = {}): Promise<unknown> {
    const namespace = kvNamespace(this.#context.props);
    const start = prefix ?? '';
    const after = cursor ? nameIn(cursor, namespace, start) : null;
    const wanted = { namespace, prefix: start, after, limit: checkedLimit(limit) };
    const { entries, upTo } = await gatherPage(
      edgeOf(this.#env).shards,
      await this.#map(),
      wanted,
      LINEARIZABLE,
    );
    const keys = entries.map(({ name, meta, expireAt }) => {
      const { metadata }: ValueMeta = JSON.parse(meta);
      return {
        name,
        ...(expireAt === null ? {} : { expiration: Math.round(expireAt / 1_000) }),
        ...(metadata === undefined ? {} : { metadata }),
      };
    });
    if (upTo === null) return { keys, list_complete: true, cacheStatus: null };
    return { keys, list_complete: false, cursor: encodeCursor(namespace, start, upTo), cacheStatus: null };
  }

  #map() {
    return shardMapOf({ edge: edgeOf(this.#env), context: this.#context });
  }

  #entryKey(key: string, call: 'GET' | 'PUT' | 'DELETE'): string {
    checkKey(key, call);
    return kvEntryKey(kvNamespace(this.#context.props), key);
  }

  /** Keys that are not there are left out. */
  async #read(
    keys: string | readonly string[],
    options: ValueType | GetOptions | undefined,
  ): Promise<Map<string, Found>> {
    const isBulk = typeof keys !== 'string';
    const { type, cacheTtl } = checkedGet(options, isBulk);
    const wish: ReadWish = cacheTtl === undefined ? LINEARIZABLE : { level: 'bounded', bookmark: {} };
    if (!isBulk) return this.#readOne(keys, type, wish);
    checkKeys(keys);
    const reads = keys.map((key) => ({ type: 'read', key: this.#entryKey(key, 'GET') }) as const);
    const { outcomes } = await edgeOf(this.#env).shards.kvBatch(await this.#map(), reads, wish);
    const found = new Map<string, Found>();
    const large: string[] = [];
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome.type === 'found') found.set(keys[i] ?? '', as(type, outcome));
      else if (outcome.type === 'too-much') large.push(keys[i] ?? '');
      else if (outcome.type === 'result') throw new Error('A read was answered with the result of a write');
      else if (outcome.type !== 'absent') throw failureProblem(outcome);
    }
    const sizes = new Map<string, number>();
    while (large.length > 0) {
      const reading = large
        .splice(0, LARGE_READS_AT_ONCE)
        .map((key) => this.#readOne(key, type, wish, sizes));
      for (const one of await Promise.all(reading)) for (const [key, value] of one) found.set(key, value);
    }
    return found;
  }

  /** `sizes`: of the values that the same call has read, by key. */
  async #readOne(
    key: string,
    type: ValueType,
    wish: ReadWish,
    sizes = new Map<string, number>(),
  ): Promise<Map<string, Found>> {
    const entryKey = this.#entryKey(key, 'GET');
    const { shards } = edgeOf(this.#env);
    const open = async () => {
      const found = await shards.kvRead(await this.#map(), entryKey, wish, true);
      if (found.type !== 'found') return found;
      sizes.set(key, found.bodyBytes);
      if ([...sizes.values()].reduce((sum, bytes) => sum + bytes) <= BULK_BYTES_MAX) return found;
      discard(found.body);
      throw new Error(`KV GET_BULK failed: 413 Total size of values exceeds limit of ${BULK_BYTES_MAX}.`);
    };
    const found = await (type === 'stream'
      ? open()
      : withValueMemory(edgeOf(this.#env), (memory) => readBuffered(memory, open)));
    if (found.type !== 'found' && found.type !== 'absent') throw failureProblem(found);
    return found.type === 'found' ? new Map([[key, as(type, found)]]) : new Map();
  }
}

function as(type: ValueType, found: Extract<KvOpened, { type: 'found' }>): Found {
  const { metadata = null }: ValueMeta = JSON.parse(found.meta);
  if (type === 'stream' || found.body instanceof ReadableStream)
    return { value: valueStream(found), metadata };
  const bytes = found.body ?? new Uint8Array();
  if (type === 'arrayBuffer') return { value: valueBuffer(bytes), metadata };
  const text = new TextDecoder().decode(bytes);
  return { value: type === 'json' ? JSON.parse(text) : text, metadata };
}
