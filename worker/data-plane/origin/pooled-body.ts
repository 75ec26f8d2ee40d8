// Carries a streamed request body from the edge to the connection pool. Between Workers, a stream without a length that
// breaks off ends like a complete one. So it travels in chunked coding, whose end is explicit.
import { wireBytes } from '../../../core/http/wire/message-bytes.ts';
import { chunkBytes, LAST_CHUNK } from '../../../core/http/wire/request-head.ts';
import { ResponseReader } from '../../../core/http/wire/response-reader.ts';
import { chunkReader } from '../../../runtime/read-stream.ts';
import type { BodyPieces } from './socket-fetch.ts';

/** Encodes a piece, or the end (null). */
export function frameForPool(piece: Uint8Array | null): Uint8Array {
  if (piece === null) return LAST_CHUNK;
  return piece.byteLength === 0 ? piece : chunkBytes(piece);
}

export function piecesFromEdge(body: ReadableStream<Uint8Array>, lengthBytes: number | null): BodyPieces {
  const pieces = decode(body, lengthBytes);
  return { lengthBytes, read: async () => (await pieces.next()).value };
}

async function* decode(
  body: ReadableStream<Uint8Array>,
  lengthBytes: number | null,
): AsyncGenerator<Uint8Array, null> {
  const { read } = chunkReader(body);
  // The body of a request is framed like that of a response.
  const parser = new ResponseReader('GET');
  const framing = lengthBytes === null ? 'Transfer-Encoding: chunked' : `Content-Length: ${lengthBytes}`;
  let piece: Uint8Array | null = wireBytes(`HTTP/1.1 200 OK\r\n${framing}\r\n\r\n`);
  for (; piece !== null; piece = await read()) {
    for (const part of parser.take(piece)) {
      if (part.type === 'end') return null;
      if (part.type === 'bytes') yield part.bytes;
    }
  }
  throw new Error('The request body is incomplete');
}
