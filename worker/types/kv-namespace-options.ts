// The option types of the Workers KV compatible binding (kv/bindings/kv-namespace.ts). The package's published
// declarations refer to this file, so it imports nothing.

export type ValueType = 'text' | 'json' | 'arrayBuffer' | 'stream';

export interface GetOptions {
  readonly type?: ValueType;
  /** If set, the read may be stale by up to `staleness.boundMs`. */
  readonly cacheTtl?: number;
}

export interface KvPutOptions {
  /** Epoch seconds. */
  readonly expiration?: number;
  readonly expirationTtl?: number;
  readonly metadata?: unknown;
}

export interface KvListOptions {
  readonly prefix?: string | null;
  readonly limit?: number;
  readonly cursor?: string | null;
}
