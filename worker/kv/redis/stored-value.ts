// How Redis values are kept as key-value pairs: strings as they are, so that the key-value API reads and writes the same
// data, and everything else as JSON with its kind beside the content type.
import type { Kind, StoredValue } from '../../../core/redis/commands/keyspace.ts';
import { binaryOf, binaryOfText, bytesOf, textOf } from './binary-text.ts';

/** Stands before members that are not UTF-8, which JSON cannot hold. */
const BASE64 = '\0base64:';

const memberText = (binary: string): string => textOf(binary) ?? BASE64 + btoa(binary);
const memberBinary = (text: string): string =>
  text.startsWith(BASE64) ? atob(text.slice(BASE64.length)) : binaryOfText(text);

interface Meta {
  readonly contentType: string;
  readonly redis?: Kind;
}

/** Of a pair in a listing. */
export const kindOf = (meta: string): Kind => (JSON.parse(meta) as Meta).redis ?? 'string';

/** Redis removes nothing before its time unless it is told to: locks and sessions rely on that. */
export const lifetimeOf = (ttlMs: number | null | 'keep') =>
  typeof ttlMs === 'number' ? ({ ttlMs, hold: true } as const) : { ttlMs };

export interface StoredPair {
  readonly meta: string;
  readonly body: Uint8Array<ArrayBuffer>;
}

export function encodeValue(stored: StoredValue): StoredPair {
  if (stored.kind === 'string') {
    const meta: Meta = { contentType: 'text/plain; charset=utf-8' };
    return { meta: JSON.stringify(meta), body: bytesOf(stored.value) };
  }
  const meta: Meta = { contentType: 'application/json', redis: stored.kind };
  return { meta: JSON.stringify(meta), body: bytesOf(binaryOfText(JSON.stringify(plain(stored)))) };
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

export function decodeValue(meta: string, body: Uint8Array): StoredValue {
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
