// The caches of an emulated data center, and the responses served from them: full, range or 304.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { edited, type FieldLine, fieldValue, without } from './field-lines.ts';

export interface StoredResponse {
  readonly status: number;
  readonly reason: string;
  readonly fields: readonly FieldLine[];
  readonly body: Buffer;
  readonly storedAt: number;
  readonly freshUntil: number;
}

export type Cache = Map<string, StoredResponse>;

export function freshIn(cache: Cache, key: string): StoredResponse | null {
  const stored = cache.get(key);
  return stored && Date.now() < stored.freshUntil ? stored : null;
}

export function serveStored(
  stored: StoredResponse,
  request: IncomingMessage,
  response: ServerResponse,
  cacheStatus: string,
): void {
  const { status, reason, body } = stored;
  const fields = edited(without(stored.fields, ['transfer-encoding', 'content-length']), {
    Age: String(Math.floor((Date.now() - stored.storedAt) / 1_000)),
    'CF-Cache-Status': cacheStatus,
  });
  const range = status === 200 ? rangeOf(request.headers.range, body.length) : null;
  if (status === 200 && isNotModified(request, stored.fields)) {
    response.writeHead(304, 'Not Modified', fields.flat()).end();
  } else if (range) {
    const [from, to] = range;
    const rangeFields = edited(fields, {
      'Content-Length': String(to - from + 1),
      'Content-Range': `bytes ${from}-${to}/${body.length}`,
    });
    response.writeHead(206, 'Partial Content', rangeFields.flat()).end(body.subarray(from, to + 1));
  } else {
    const fullFields = edited(fields, { 'Content-Length': String(body.length) });
    response.writeHead(status, reason, fullFields.flat()).end(body);
  }
}

function isNotModified({ headers }: IncomingMessage, fields: readonly FieldLine[]): boolean {
  const opaque = (tag: string) => tag.trim().replace(/^W\//, '');
  const ifNoneMatch = headers['if-none-match'];
  const tag = fieldValue(fields, 'etag');
  if (ifNoneMatch !== undefined)
    return tag !== undefined && ifNoneMatch.split(',').map(opaque).includes(opaque(tag));
  // A missing or invalid date parses as NaN, which makes the comparison false.
  const modifiedAt = Date.parse(fieldValue(fields, 'last-modified') ?? '');
  return modifiedAt <= Date.parse(headers['if-modified-since'] ?? '');
}

/** Returns the first and last byte, or null if the full response must be sent. */
function rangeOf(range: string | undefined, size: number): readonly [from: number, to: number] | null {
  const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/.exec(range ?? '') ?? [];
  if (first === '' && last === '') return null;
  const from = first === '' ? Math.max(0, size - Number(last)) : Number(first);
  const to = first === '' || last === '' ? size - 1 : Math.min(Number(last), size - 1);
  return from <= to ? [from, to] : null;
}
