// How Redis values are kept as key-value pairs: strings as they are, so that the key-value API reads and writes the same
// data, and everything else as JSON with its kind beside the content type.

import { TEXT } from '../../../core/pair-rules.ts';
import type { Kind, StoredValue } from '../../../core/redis/commands/keyspace.ts';
import { RedisError } from '../../../core/redis/commands/reply.ts';
import { VALUE_BYTES_MAX } from '../../../core/redis/commands/strings.ts';
import type { Pair } from '../store/kv-value.ts';
import type { Ttl, ValueMeta, Write } from '../store/kv-writes.ts';
import { binaryOf, binaryOfText, bytesOf, textOf } from './binary-text.ts';

/** Stands before members that are not UTF-8, which JSON cannot hold, and before those that begin with it. */
const BASE64 = '\0base64:';
const NOT_ASCII = /[\u0080-\uffff]/;

/** Null if it needs base64. */
function plainText(binary: string): string | null {
  if (binary.startsWith(BASE64)) return null;
  return NOT_ASCII.test(binary) ? textOf(binary) : binary;
}

const memberText = (binary: string): string => plainText(binary) ?? BASE64 + btoa(binary);

/** Earlier releases stored text that begins with the marker as it is. Base64 is only what `memberText` would write. */
function memberBinary(text: string): string {
  if (text.startsWith(BASE64)) {
    const encoded = text.slice(BASE64.length);
    const decoded = encoded.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(encoded) ? atob(encoded) : '';
    if (memberText(decoded) === text) return decoded;
  }
  return NOT_ASCII.test(text) ? binaryOfText(text) : text;
}

export const kindOf = (meta: ValueMeta): Kind => meta.redis ?? 'string';

/** Redis removes nothing before its time unless it is told to: locks and sessions rely on that. */
export function replacementOf(key: string, stored: StoredValue, ttlMs: Ttl, endsAt?: number): Write {
  const { kind } = stored;
  const meta = kind === 'string' ? { contentType: TEXT } : { contentType: 'application/json', redis: kind };
  return {
    op: 'put',
    key,
    value: encodeValue(stored),
    meta: { ...meta, endsAt },
    ttlMs,
    hold: typeof ttlMs === 'number',
  };
}

/** A pair without a TTL could not be evicted, and its first TTL from Redis does not change that. */
export function modificationOf(
  key: string,
  of: Pair<unknown>,
  stored: StoredValue,
  ttlMs: Ttl,
  endsAt?: number,
): Write {
  const hold = typeof ttlMs === 'number' && of.expireAt === null;
  return {
    op: 'update',
    key,
    of: { ...of, meta: { ...of.meta, endsAt } },
    value: encodeValue(stored),
    ttlMs,
    hold,
  };
}

/** Stores the latest result of TIME with the value, if there is one. */
export function withTime(write: Write, timeUs: number | undefined): Write {
  if (timeUs === undefined) return write;
  if (write.op === 'put') return { ...write, meta: { ...write.meta, timeUs } };
  return write.op === 'update'
    ? { ...write, of: { ...write.of, meta: { ...write.of.meta, timeUs } } }
    : write;
}

/** The work of decoding or encoding a value. */
export const codingSteps = (kind: Kind, bytes: number): number => (kind === 'string' ? 1 : 4) * bytes;

function encodeValue(stored: StoredValue): Uint8Array {
  const bytes =
    stored.kind === 'string'
      ? bytesOf(stored.value)
      : new TextEncoder().encode(JSON.stringify(plain(stored)));
  if (bytes.length <= VALUE_BYTES_MAX) return bytes;
  throw new RedisError(`ERR the value would have ${bytes.length} bytes, and the limit is ${VALUE_BYTES_MAX}`);
}

function plain(stored: Exclude<StoredValue, { kind: 'string' }>): unknown {
  switch (stored.kind) {
    case 'hash':
      return [...stored.value].map(([field, value]) => [memberText(field), memberText(value)]);
    case 'zset':
      // JSON has no infinite numbers.
      return [...stored.value].map(([member, score]) => [memberText(member), String(score)]);
    case 'set':
      return [...stored.value].map(memberText);
    case 'list':
      return stored.value.map(memberText);
  }
}

export function decodeValue({ meta, body }: Pick<Pair, 'meta' | 'body'>): StoredValue {
  const kind = kindOf(meta);
  if (kind === 'string') return { kind, value: binaryOf(body) };
  const value = JSON.parse(new TextDecoder().decode(body));
  switch (kind) {
    case 'hash':
      return {
        kind,
        value: new Map((value as [string, string][]).map(([a, b]) => [memberBinary(a), memberBinary(b)])),
      };
    case 'zset':
      return {
        kind,
        value: new Map((value as [string, string][]).map(([a, b]) => [memberBinary(a), Number(b)])),
      };
    case 'set':
      return { kind, value: new Set((value as string[]).map(memberBinary)) };
    case 'list':
      return { kind, value: (value as string[]).map(memberBinary) };
  }
}
