// What the methods of a bound namespace do (kv-namespace.ts): the interface of Workers KV over the key-value store.
// https://developers.cloudflare.com/kv/api/

import { BYTES, TEXT } from '../../../core/pair-rules.ts';
import { edgeOf } from '../../isolate/compose.ts';
import type { Env } from '../../types/env.ts';
import type { GetOptions, KvPutOptions, ValueType } from '../../types/kv-namespace-options.ts';
import { KvStore, type StoreOptions } from '../store/kv-store.ts';
import { metaOf, type Reading, type Streamable, valueAs } from '../store/kv-value.ts';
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
    checkKey(key, 'PUT');
    const store = this.#store();
    const ttlMs = checkedTtlMs(options, edge.now());
    const contentType = typeof value === 'object' && value !== null ? BYTES : TEXT;
    const meta = { contentType, ...(metadata !== null && { metadata }) };
    await withValueMemory(edge, async (memory) =>
      store.write({ op: 'put', key, value: await checkedValue(value, memory), meta, ttlMs }),
    );
  }

  async delete(key: string): Promise<void> {
    checkKey(key, 'DELETE');
    await this.#store().write({ op: 'delete', key });
  }

  async list({ prefix, limit = LIST_MAX, cursor: given }: KvListOptions = {}): Promise<unknown> {
    const { entries, cursor } = await this.#store().list(prefix ?? '', given || null, checkedLimit(limit));
    const keys = entries.map((entry) => {
      const { metadata } = metaOf(entry);
      return {
        name: entry.name,
        ...(entry.expireAt !== null && { expiration: Math.round(entry.expireAt / 1_000) }),
        ...(metadata !== undefined && { metadata }),
      };
    });
    return { keys, list_complete: cursor === null, ...(cursor !== null && { cursor }), cacheStatus: null };
  }

  #store(options?: StoreOptions): KvStore {
    const context = this.#context;
    return new KvStore({ edge: edgeOf(this.#env), context }, context.props.namespace, options);
  }

  /** Keys that are not there are left out. */
  async #read(
    keys: string | readonly string[],
    options: ValueType | GetOptions | undefined,
  ): Promise<Map<string, Found>> {
    const isBulk = typeof keys !== 'string';
    const { type, cacheTtl } = checkedGet(options, isBulk);
    if (isBulk) checkKeys(keys);
    for (const key of isBulk ? keys : [keys]) checkKey(key, 'GET');
    const store = this.#store({ consistency: cacheTtl === undefined ? 'linearizable' : 'bounded' });
    const found = new Map<string, Found>();
    let bytes = 0;
    const keep = (key: string, pair: Reading<Streamable>) => {
      if (pair.type === 'absent') return;
      bytes += pair.bodyBytes;
      if (bytes > BULK_BYTES_MAX) {
        throw new Error(`KV GET_BULK failed: 413 Total size of values exceeds limit of ${BULK_BYTES_MAX}.`);
      }
      found.set(key, { value: valueAs(type, pair), metadata: pair.meta.metadata ?? null });
    };
    const unique = isBulk ? [...new Set(keys)] : [keys];
    const together = isBulk ? await store.readMany(unique) : [];
    const alone: string[] = [];
    for (const [i, key] of unique.entries()) {
      if (together[i]) keep(key, together[i]);
      else alone.push(key);
    }
    const read = async (key: string) =>
      keep(key, await (type === 'stream' ? store.open(key) : store.read(key)));
    while (alone.length > 0) await Promise.all(alone.splice(0, LARGE_READS_AT_ONCE).map(read));
    return found;
  }
}
