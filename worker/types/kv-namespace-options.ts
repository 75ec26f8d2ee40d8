// The options of Workers KV. The package's declarations name this file, so it imports nothing.

export type ValueType = 'text' | 'json' | 'arrayBuffer' | 'stream';

export interface GetOptions {
  readonly type?: ValueType;
  /** Reads may be as old as `staleness.boundMs`. */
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
