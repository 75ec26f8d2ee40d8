// The replies and errors of Redis commands. Texts are binary strings: one character for each byte, as Redis keys and
// values are bytes.
import { floatText } from './numbers.ts';

/** The message is sent to the client, which reads its first word as the error code. */
export class RedisError extends Error {}

/** A reply that RESP 2 and JSON can represent. */
export type PlainReply =
  | null
  | number
  /** A value. */
  | string
  /** A state such as "OK", which is no value. */
  | { readonly status: string }
  /** The error of one command in a transaction. */
  | { readonly error: string }
  | readonly PlainReply[];

export type Reply =
  | Exclude<PlainReply, readonly PlainReply[]>
  | { readonly score: number }
  /** Null in place of a list, for which RESP 2 has a form of its own. */
  | { readonly absent: 'list' }
  /** Names and values in turn. */
  | { readonly pairs: readonly Reply[] }
  /** Without an order. */
  | { readonly members: readonly string[] }
  /** Related values, such as members with their scores. */
  | { readonly tuples: readonly (readonly Reply[])[] }
  | readonly Reply[];

/** Converts a reply for RESP 2 clients, which get the other types as lists or strings. */
export function plainReply(reply: Reply): PlainReply {
  if (reply === null || typeof reply !== 'object') return reply;
  if ('absent' in reply) return null;
  if ('score' in reply) return floatText(reply.score);
  if ('pairs' in reply) return reply.pairs.map(plainReply);
  if ('members' in reply) return reply.members;
  if ('tuples' in reply) return flattened(reply.tuples).map(plainReply);
  return 'status' in reply || 'error' in reply ? reply : reply.map(plainReply);
}

/** Several times as fast as `flat`. */
export function flattened(tuples: readonly (readonly Reply[])[]): Reply[] {
  const parts: Reply[] = [];
  for (const tuple of tuples) for (const part of tuple) parts.push(part);
  return parts;
}

export const OK: Reply = { status: 'OK' };
export const NULL_ARRAY: Reply = { absent: 'list' };

export const syntaxError = () => new RedisError('ERR syntax error');
export const notAnInteger = () => new RedisError('ERR value is not an integer or out of range');
export const wrongType = () =>
  new RedisError('WRONGTYPE Operation against a key holding the wrong kind of value');
export const wrongArguments = (name: string) =>
  new RedisError(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
export const notPositive = () => new RedisError('ERR value is out of range, must be positive');

/** Throws for what Redis does not take as an integer, and for integers that JSON clients could not read exactly. */
export function integerOf(text: string | undefined): number {
  // A regular expression would first join the pieces of a long string that APPEND has built.
  const isInteger = text !== undefined && text.length <= 17 && /^(0|-?[1-9]\d{0,15})$/.test(text);
  const value = isInteger ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value)) throw notAnInteger();
  return value;
}

/**
 * Parses a bound or length of a range. Clients pass the largest 64-bit integer for "all", and values that large need
 * not be exact.
 */
export function boundOf(text: string | undefined): number {
  if (!/^-?[1-9]\d{15,18}$/.test(text ?? '')) return integerOf(text);
  const value = BigInt(text ?? '');
  if (BigInt.asIntN(64, value) !== value) throw notAnInteger();
  return Number(value);
}

/** As in Redis. Exact sums of longer numbers would take long. */
const FLOAT_LENGTH_MAX = 5 * 1024;

export function floatOf(text: string | undefined, message = 'ERR value is not a valid float'): number {
  if ((text ?? '').length > FLOAT_LENGTH_MAX) throw new RedisError(message);
  if (/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text ?? '')) return Number(text);
  const [, sign] = /^([+-]?)inf(inity)?$/i.exec(text ?? '') ?? [];
  if (sign === undefined) throw new RedisError(message);
  return sign === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}
