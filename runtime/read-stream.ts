// Reads a stream, into one buffer or chunk by chunk, with a size limit and an idle timeout: a slow sender may take any
// time, a stalled one may not.
import { discard } from './discard.ts';
import { within } from './waiting.ts';

/** For transfers that no pool's `timeouts.idleMs` applies to: the APIs and the Redis port. */
export const API_IDLE_MS = 30_000;

const READ_BYTES = 64 * 1024;
const PAUSE_EVERY_BYTES = 4 * 1024 * 1024;

export const PIECE_BYTES_MIN = 16_384;
export const PIECE_BYTES_MAX = 131_072;

/** Returns the buffer for the next read: that of `piece`, or a larger one if `piece` filled it. */
export function nextReadBuffer({ buffer, byteLength }: Uint8Array, hasMore = true): ArrayBuffer {
  const grows = hasMore && byteLength === buffer.byteLength && byteLength < PIECE_BYTES_MAX;
  return grows ? new ArrayBuffer(Math.min(4 * byteLength, PIECE_BYTES_MAX)) : (buffer as ArrayBuffer);
}

export class StreamStalled extends Error {
  constructor(idleMs: number) {
    super(`no data arrived for ${idleMs} ms`);
  }
}

export interface ReadLimits {
  readonly idleMs: number;
  /** Sizes the buffers. The stream may be longer or shorter. */
  readonly expectedBytes?: number | undefined;
  /** Default: no limit. */
  readonly maxBytes?: number;
  /** A stream over `maxBytes` is read on up to this length, so that its sender gets to read the error. */
  readonly drainBytes?: number;
  /** Awaited before a buffer of this size is allocated. */
  readonly reserve?: ((bytes: number) => Promise<void>) | undefined;
  /** Awaited after every few MiB. */
  readonly pause?: () => Promise<void>;
}

export class StreamTooLong extends Error {
  /** The number of bytes read before giving up. */
  readonly bytes: number;

  constructor(bytes: number) {
    super(`it has at least ${bytes} bytes`);
    this.bytes = bytes;
  }
}

/** The result spans its whole buffer. Rejects with StreamStalled, StreamTooLong or the stream's own error. */
export async function readStream(
  stream: ReadableStream<Uint8Array>,
  {
    idleMs,
    expectedBytes = 0,
    maxBytes = Number.POSITIVE_INFINITY,
    drainBytes = 0,
    reserve,
    pause,
  }: ReadLimits,
): Promise<Uint8Array<ArrayBuffer>> {
  let buffer = new Uint8Array();
  let bytes = 0;
  for await (const chunk of streamChunks(stream, idleMs, Math.min(expectedBytes || READ_BYTES, READ_BYTES))) {
    bytes += chunk.byteLength;
    if (bytes > Math.max(maxBytes, drainBytes)) break;
    if (bytes > maxBytes) continue;
    if (bytes > buffer.length) {
      const capacity = Math.min(maxBytes, Math.max(bytes, expectedBytes, 2 * buffer.length));
      await reserve?.(capacity);
      const grown = new Uint8Array(capacity);
      grown.set(buffer);
      buffer = grown;
    }
    buffer.set(chunk, bytes - chunk.byteLength);
    if (bytes % PAUSE_EVERY_BYTES < chunk.byteLength) await pause?.();
  }
  if (bytes > maxBytes) throw new StreamTooLong(bytes);
  return bytes === buffer.length ? buffer : buffer.slice(0, bytes);
}

/** A chunk is valid until the next one is requested. A stream that is not read to its end is cancelled. */
export async function* streamChunks(
  stream: ReadableStream<Uint8Array>,
  idleMs: number,
  bufferBytes = READ_BYTES,
): AsyncGenerator<Uint8Array> {
  const { reader, read } = chunkReader(stream, bufferBytes);
  let hasEnded = false;
  try {
    while (!hasEnded) {
      const chunk = await unlessStalled(read(), idleMs);
      if (chunk === null) hasEnded = true;
      else yield chunk;
    }
  } finally {
    if (!hasEnded) discard(reader);
  }
}

/** Rejects with StreamStalled if the read or write takes longer than `idleMs`. */
export async function unlessStalled<T>(transfer: Promise<T>, idleMs: number): Promise<T> {
  const done = await within(
    transfer.then((value) => ({ value })),
    idleMs,
  );
  if (done === null) throw new StreamStalled(idleMs);
  return done.value;
}

/**
 * `read` returns null at the end, and its chunk is valid until the next read. The default reader allocates a few KiB
 * for each read, so one buffer is reused where the stream allows it.
 */
export function chunkReader(stream: ReadableStream<Uint8Array>, bufferBytes = READ_BYTES) {
  try {
    const reader = stream.getReader({ mode: 'byob' });
    let buffer = new ArrayBuffer(bufferBytes);
    const read = async (): Promise<Uint8Array | null> => {
      const { done, value } = await reader.read(new Uint8Array(buffer));
      if (done) return null;
      buffer = value.buffer as ArrayBuffer;
      return value;
    };
    return { reader, read };
  } catch {
    // A Worker that uses the library may pass a stream that is not a byte stream.
    const reader = stream.getReader();
    return { reader, read: async (): Promise<Uint8Array | null> => (await reader.read()).value ?? null };
  }
}
