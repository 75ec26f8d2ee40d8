// The Redis wire protocol (RESP 2 and 3) over binary strings: https://redis.io/docs/latest/develop/reference/protocol-spec/
import { floatText } from './commands/numbers.ts';
import { plainReply, type Reply } from './commands/reply.ts';
import type { Request } from './run.ts';

const ARGUMENTS_MAX = 10_000;
/** More than a value may have, so that a client hears what the limit is. */
const ARGUMENT_BYTES_MAX = 32 * 1024 * 1024;
/** Of requests that have begun and not ended. */
const PENDING_BYTES_MAX = 33 * 1024 * 1024;
const LINE_MAX = 64 * 1024;
/** Before AUTH, as in Redis. */
const UNAUTHENTICATED_MAX = { multibulk: 10, bulk: 16_384 } as const;

/** The client does not speak the protocol: it is told why, and the connection ends. */
export class ProtocolError extends Error {}

/** Takes requests out of what comes, in whatever pieces. */
export class RespReader {
  #pieces: string[] = [];
  #length = 0;
  /** Less than this cannot hold the next request. */
  #neededLength = 0;

  /** Length of the incomplete request, as far as it is announced; 0 between requests. */
  get pendingBytes(): number {
    return this.#length === 0 ? 0 : this.#neededLength;
  }

  /**
   * O(bytes), also where a long argument comes in many pieces. Before AUTH it returns one request at a time, since that
   * one may lift the limits for the next: call again with '' until there is none.
   */
  read(bytes: string, isAuthenticated = true): Request[] {
    this.#pieces.push(bytes);
    this.#length += bytes.length;
    if (this.#length > PENDING_BYTES_MAX) throw new ProtocolError('Protocol error: too big request');
    if (this.#length < this.#neededLength) return [];
    const text = this.#pieces.join('');
    const requests: Request[] = [];
    for (let at = 0; ; ) {
      const next = isAuthenticated || requests.length === 0 ? requestAt(text, at, isAuthenticated) : at;
      if (typeof next === 'number') {
        const rest = text.slice(at);
        [this.#pieces, this.#length, this.#neededLength] = [[rest], rest.length, next - at];
        return requests;
      }
      if (next.found.length > 0) requests.push(next.found);
      at = next.end;
    }
  }
}

/** A number: the request is not whole before the text has this length. */
type Reading<T> = { readonly found: T; readonly end: number } | number;

function requestAt(text: string, start: number, isAuthenticated: boolean): Reading<Request> {
  const line = lineAt(text, start);
  if (typeof line === 'number') return line;
  // People type commands without the protocol, and so do health checks.
  if (!line.found.startsWith('*')) return { found: line.found.split(' ').filter(Boolean), end: line.end };
  const count = lengthOf(line.found, ARGUMENTS_MAX, 'multibulk', isAuthenticated);
  const args: string[] = [];
  let at = line.end;
  for (let i = 0; i < count; i++) {
    const head = lineAt(text, at);
    if (typeof head === 'number') return head;
    if (!head.found.startsWith('$')) {
      throw new ProtocolError(`Protocol error: expected '$', got '${head.found.slice(0, 1)}'`);
    }
    const end = head.end + lengthOf(head.found, ARGUMENT_BYTES_MAX, 'bulk', isAuthenticated);
    if (text.length < end + 2) return end + 2;
    args.push(text.slice(head.end, end));
    at = end + 2;
  }
  return { found: args, end: at };
}

function lineAt(text: string, start: number): Reading<string> {
  const end = text.indexOf('\n', start);
  if (end < 0) {
    if (text.length - start > LINE_MAX) throw new ProtocolError('Protocol error: too big inline request');
    return text.length + 1;
  }
  const isCrLf = text[end - 1] === '\r' && end > start;
  return { found: text.slice(start, isCrLf ? end - 1 : end), end: end + 1 };
}

function lengthOf(line: string, max: number, what: 'multibulk' | 'bulk', isAuthenticated: boolean): number {
  const length = /^.-?\d{1,10}$/.test(line) ? Number(line.slice(1)) : Number.NaN;
  if (!isAuthenticated && length > UNAUTHENTICATED_MAX[what]) {
    throw new ProtocolError(`Protocol error: unauthenticated ${what} length`);
  }
  if (!(length <= max)) throw new ProtocolError(`Protocol error: invalid ${what} length`);
  return Math.max(0, length);
}

/** `protocol`: 3 once the client has asked for it by HELLO. */
export function encodeReply(reply: Reply, protocol: 2 | 3): string {
  return [...replyPieces(reply, protocol)].join('');
}

/** The same in pieces, which share the memory of the reply's strings. */
export function replyPieces(reply: Reply, protocol: 2 | 3): Iterable<string> {
  return protocol === 3 ? piecesOf(reply, '_\r\n') : piecesOf(plainReply(reply), '$-1\r\n');
}

function piecesOf(reply: Reply, nil: string): Iterable<string> {
  if (reply === null) return [nil];
  if (typeof reply === 'number') return [`:${reply}\r\n`];
  if (typeof reply === 'string') return [`$${reply.length}\r\n`, reply, '\r\n'];
  if ('status' in reply) return [`+${reply.status}\r\n`];
  if ('error' in reply) return [`-${reply.error.replace(/[\r\n]+/g, ' ')}\r\n`];
  if ('score' in reply) return [`,${floatText(reply.score)}\r\n`];
  if ('pairs' in reply) return list('%', reply.pairs, nil);
  if ('members' in reply) return list('~', reply.members, nil);
  return list('*', 'tuples' in reply ? reply.tuples : reply, nil);
}

function* list(type: '*' | '%' | '~', parts: readonly Reply[], nil: string): Generator<string> {
  yield `${type}${type === '%' ? parts.length / 2 : parts.length}\r\n`;
  for (const part of parts) yield* piecesOf(part, nil);
}
