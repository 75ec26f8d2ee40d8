// Builds the body that a client gets for a cache hit: all that is stored, one range of it, or several as
// multipart/byteranges (RFC 9110 §14.6).

import { free } from '../../../core/cache/coalescing/segments.ts';
import type { BodyLoans } from '../../../core/cache/memory/body-loans.ts';
import type { RangeOfBody, ServedBody } from '../../../core/cache/serving/respond.ts';
import { concat } from '../../../core/concat.ts';
import { type ByteRange, rangeBytes } from '../../../core/http/caching/ranges.ts';
import type { Reservation } from '../../../core/memory-budget.ts';
import { discard } from '../../../runtime/discard.ts';
import { holdMemory } from '../../../runtime/hold-memory.ts';
import { INLINE_BODY_BYTES } from '../../shards/staging.ts';
import { BodySource, type StoredBody } from '../bodies/body-source.ts';
import { Download, stallMsOf } from '../bodies/download.ts';
import type { Recipient } from '../bodies/recipient.ts';
import { SharedBodyReader } from '../bodies/send-shared.ts';
import type { CacheHit } from './cache-result.ts';

interface Held {
  readonly body: StoredBody | SharedBodyReader;
  /** Length of the whole stored body. `span`: the range that `body` holds; null = all. */
  readonly bodyBytes: number;
  readonly span: ByteRange | null;
}

/** The runtime copies bytes for each response, so only short ones are handed over as they are. */
export function isShort(body: Held['body']): body is Uint8Array | null {
  return body === null || (body instanceof Uint8Array && body.byteLength <= INLINE_BODY_BYTES);
}

/**
 * Frees a body that the runtime has copied. Call after the Response is built. Bodies that are left to the garbage
 * collector cause full collections.
 */
export function freeCopiedBody({ body, isBodyUnshared, refresh }: CacheHit): void {
  // A refresh stores the body again if the origin confirms it.
  if (isBodyUnshared && refresh === null && body !== null && isShort(body)) free(body);
}

export function storedBody(
  needed: Exclude<ServedBody, { type: 'ranges' }>,
  { body, bodyBytes, span }: Held,
  client: Recipient,
  loans: BodyLoans,
): BodyInit | null {
  if (needed.type === 'none' || body === null) {
    discard(body);
    return null;
  }
  const range = needed.type === 'range' ? needed.range : null;
  if (body instanceof SharedBodyReader) return body.open(client, range);
  const start = range === null ? 0 : range.first - (span?.first ?? 0);
  const bytes = range === null ? bodyBytes : rangeBytes(range);
  if (body instanceof Uint8Array && bytes <= INLINE_BODY_BYTES) return body.subarray(start, start + bytes);
  const download = new Download(client, bytes);
  if (body instanceof Uint8Array) {
    const loan = loans.lend(body);
    const send = async (): Promise<void> => {
      await download.write(body.subarray(start, start + bytes), () => loan?.pressure === 'full');
      await download.close();
    };
    client.executionCtx.waitUntil(loan === null ? send() : holdMemory(loan, send));
  } else {
    const lengthBytes = span === null ? bodyBytes : rangeBytes(span);
    const source = new BodySource({
      body,
      lengthBytes,
      first: null,
      isStored: true,
      idleMs: stallMsOf(client),
    });
    // Reading to the end spares the shard a cancelled stream.
    const limit = start + bytes < lengthBytes ? bytes : undefined;
    client.executionCtx.waitUntil(
      source.skip(start).then((isLongEnough) => {
        if (!isLongEnough) download.truncate('cache-aborted');
        return download.finishFrom(source, limit);
      }),
    );
  }
  return download.readable;
}

/** Puts the boundary into `headers`. Ranges come in any order, so a long body is buffered in `memory`. */
export function multipartBody(
  { ranges, contentType }: Extract<ServedBody, { type: 'ranges' }>,
  body: Held['body'],
  headers: Headers,
  client: Recipient,
  memory: Reservation | null,
): BodyInit | null {
  // Cannot be guessed, so no stored body can contain it on purpose.
  const boundary = crypto.randomUUID();
  headers.set('content-type', `multipart/byteranges; boundary=${boundary}`);
  const typeLine = contentType === null ? '' : `Content-Type: ${contentType}\r\n`;
  const headOf = ({ contentRange }: RangeOfBody): string =>
    `\r\n--${boundary}\r\n${typeLine}Content-Range: ${contentRange}\r\n\r\n`;
  const end = `\r\n--${boundary}--\r\n`;
  const encoder = new TextEncoder();
  const join = (fullBody: Uint8Array): Uint8Array[] => {
    const pieces = ranges.flatMap((one) => [
      encoder.encode(headOf(one)),
      fullBody.subarray(one.range.first, one.range.last + 1),
    ]);
    return [...pieces, encoder.encode(end)];
  };
  if (isShort(body)) return body && concat(join(body));
  const download = new Download(client, null);
  const send = async (): Promise<void> => {
    try {
      const fullBody = await new Response(
        body instanceof SharedBodyReader ? body.open(client) : body,
      ).arrayBuffer();
      for (const piece of join(new Uint8Array(fullBody)))
        await download.write(piece, () => memory?.pressure === 'full');
      await download.close();
    } catch {
      download.truncate('cache-aborted');
    }
  };
  client.executionCtx.waitUntil(memory === null ? send() : holdMemory(memory, send));
  return download.readable;
}
