// Refuses what Workers KV refuses, with its status and nearly its words, since code may look for them:
// https://developers.cloudflare.com/kv/platform/limits/

import { LARGE_VALUE_MAX_BYTES, METADATA_MAX_BYTES } from '../../../core/pair-rules.ts';
import { API_IDLE_MS, readStream, StreamTooLong } from '../../runtime/read-stream.ts';
import type { GetOptions, KvPutOptions, ValueType } from '../../types/kv-namespace-options.ts';
import { bytesIn } from '../store/kv-value.ts';
import type { ValueMemory } from '../store/value-memory.ts';

const KEY_BYTES_MAX = 512;
const KEYS_MAX = 100;
const CACHE_TTL_MIN_SECONDS = 30;
const TTL_MIN_SECONDS = 60;
const TYPES = ['text', 'json', 'arrayBuffer', 'stream'];
export const LIST_MAX = 1_000;

const byteLength = (text: string) => new TextEncoder().encode(text).byteLength;

export function checkKey(key: string, call: string): void {
  if (key === '') throw new TypeError('Key name cannot be empty.');
  if (key === '.' || key === '..') throw new TypeError(`"${key}" is not allowed as a key name.`);
  if (!key.isWellFormed()) throw new TypeError('Key names must be well-formed Unicode.');
  const bytes = byteLength(key);
  if (bytes <= KEY_BYTES_MAX) return;
  throw new Error(
    `KV ${call} failed: 414 UTF-8 encoded length of ${bytes} exceeds key length limit of ${KEY_BYTES_MAX}.`,
  );
}

export function checkKeys(keys: readonly string[]): void {
  if (keys.length < 1) throw new Error('KV GET_BULK failed: 400 You must request a minimum of 1 key');
  if (keys.length > KEYS_MAX) {
    throw new Error(`KV GET_BULK failed: 400 You can request a maximum of ${KEYS_MAX} keys`);
  }
}

/** The options with their defaults. `isBulk`: of several keys. */
export function checkedGet(
  options: ValueType | GetOptions | undefined,
  isBulk: boolean,
): { readonly type: ValueType; readonly cacheTtl: number | undefined } {
  const { type = 'text', cacheTtl } = typeof options === 'string' ? { type: options } : (options ?? {});
  if (isBulk && type !== 'text' && type !== 'json') {
    throw new Error(`KV GET_BULK failed: 400 "${type}" is not a valid type. Use "json" or "text"`);
  }
  if (!TYPES.includes(type)) {
    throw new TypeError(`Unknown response type. Possible types are ${TYPES.join(', ')}.`);
  }
  if (cacheTtl !== undefined && !(cacheTtl >= CACHE_TTL_MIN_SECONDS)) {
    throw new Error(
      `KV GET failed: 400 Invalid cache_ttl of ${cacheTtl}. Cache TTL must be at least ${CACHE_TTL_MIN_SECONDS}.`,
    );
  }
  return { type, cacheTtl };
}

/** Null: the pair stays. */
export function checkedTtlMs({ expiration, expirationTtl }: KvPutOptions, nowMs: number): number | null {
  if (expirationTtl !== undefined) {
    if (expirationTtl >= TTL_MIN_SECONDS) return Math.floor(expirationTtl) * 1_000;
    throw new Error(
      `KV PUT failed: 400 Invalid expiration_ttl of ${expirationTtl}. Expiration TTL must be at least ${TTL_MIN_SECONDS}.`,
    );
  }
  if (expiration === undefined) return null;
  if (expiration >= Math.floor(nowMs / 1_000) + TTL_MIN_SECONDS)
    return Math.round(expiration * 1_000 - nowMs);
  throw new Error(
    `KV PUT failed: 400 Invalid expiration of ${expiration}. Expiration times must be at least ${TTL_MIN_SECONDS} seconds in the future.`,
  );
}

export function checkMetadata(metadata: unknown): void {
  const bytes = byteLength(JSON.stringify(metadata) ?? '');
  if (bytes <= METADATA_MAX_BYTES) return;
  throw new Error(`KV PUT failed: 413 Metadata length of ${bytes} exceeds limit of ${METADATA_MAX_BYTES}.`);
}

export async function checkedValue(value: unknown, memory: ValueMemory): Promise<Uint8Array> {
  if (value instanceof ReadableStream) {
    return readStream(value, {
      idleMs: API_IDLE_MS,
      maxBytes: LARGE_VALUE_MAX_BYTES,
      reserve: (bytes) => memory.hold('request', bytes),
    }).catch((error) => {
      throw error instanceof StreamTooLong ? tooLong(error.bytes) : error;
    });
  }
  const isPlain = value === null || typeof value !== 'object';
  const body = isPlain ? new TextEncoder().encode(String(value)) : bytesIn(value);
  if (body === null) {
    throw new TypeError(
      'KV put() accepts only strings, ArrayBuffers, ArrayBufferViews, and ReadableStreams as values.',
    );
  }
  if (body.byteLength > LARGE_VALUE_MAX_BYTES) throw tooLong(body.byteLength);
  await memory.hold('request', body.byteLength);
  return body;
}

const tooLong = (bytes: number) =>
  new Error(`KV PUT failed: 413 Value length of ${bytes} exceeds limit of ${LARGE_VALUE_MAX_BYTES}.`);

/** 0 stands for the default. */
export function checkedLimit(limit: number): number {
  if (limit <= LIST_MAX) return limit < 1 ? LIST_MAX : limit;
  throw new Error(
    `KV LIST failed: 400 Invalid key_count_limit of ${limit}. Please specify an integer less than ${LIST_MAX}.`,
  );
}
