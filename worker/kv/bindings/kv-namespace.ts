// The service binding entrypoint by which other Workers use a key-value namespace as if it were Workers KV, with their
// code unchanged. The implementation is loaded on the first call, since most deployments have no such binding.
import { WorkerEntrypoint } from 'cloudflare:workers';
import type { Env } from '../../types/env.ts';
import type { GetOptions, KvListOptions, KvPutOptions, ValueType } from '../../types/kv-namespace-options.ts';
import type { KvNamespaceCalls } from './kv-namespace-calls.ts';

/** Bound with `entrypoint = "KeyValue"` and `props = { namespace = "…" }`. */
export class KeyValue extends WorkerEntrypoint<Env, { readonly namespace: string }> {
  async get(keys: string | readonly string[], options?: ValueType | GetOptions): Promise<unknown> {
    return (await this.#calls()).get(keys, options);
  }

  async getWithMetadata(
    keys: string | readonly string[],
    options?: ValueType | GetOptions,
  ): Promise<unknown> {
    return (await this.#calls()).getWithMetadata(keys, options);
  }

  async put(
    key: string,
    value: string | ArrayBuffer | ArrayBufferView | ReadableStream,
    options?: KvPutOptions,
  ): Promise<void> {
    return (await this.#calls()).put(key, value, options);
  }

  async delete(key: string): Promise<void> {
    return (await this.#calls()).delete(key);
  }

  async list(options?: KvListOptions): Promise<unknown> {
    return (await this.#calls()).list(options);
  }

  async #calls(): Promise<KvNamespaceCalls> {
    const { KvNamespaceCalls } = await import('./kv-namespace-calls.ts');
    return new KvNamespaceCalls(this.env, this.ctx);
  }
}
