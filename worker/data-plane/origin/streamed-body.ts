// A client's body that is streamed to a backend piece by piece. It is read only when a transport asks for it, and starts
// over for the next backend if the last one has received nothing. It reports which side is being waited for: the client
// to send the next piece, or the backend to accept the last one.
import type { Release } from '../../../runtime/linger.ts';
import { chunkReader } from '../../../runtime/read-stream.ts';
import { fieldsOf } from '../request/headers.ts';
import { bodyBytesOf, type OriginBody, type OriginRequest } from './origin-message.ts';
import type { BodyPieces } from './socket-fetch.ts';

export interface UploadObserver {
  /** Called whenever the wait for one of them begins. */
  onWaitFor(who: 'client' | 'origin'): void;
  /** Called when the origin has taken the last piece. */
  onSent(): void;
  /**
   * Called if the client will not send the rest. The request to the origin must be aborted, so that it does not end as
   * if it were complete.
   */
  onBroken(): void;
  /** Called before each piece is sent, with the length including it. False stops the body; abort as for `onBroken`. */
  allows(bytes: number): boolean;
}

/** `fetch` reads a body before it has a connection, so this much is kept until the response begins. */
const REPLAY_BYTES_MAX = 256 * 1024;

const bodies = new WeakMap<ReadableStream, StreamedBody>();

/** All attempts get the same object. `body` is that of `request`. */
export function streamedBodyOf(body: ReadableStream<Uint8Array>, request: Request): StreamedBody {
  const streamed = bodies.get(body) ?? new StreamedBody(request);
  bodies.set(body, streamed);
  return streamed;
}

/** True unless a part of the body has been read and not kept. */
export const isWhole = (body: ReadableStream): boolean => bodies.get(body)?.isWhole ?? true;

/** The memory that a body takes between attempts. What has not been read of a stream is still with the client. */
export function heldBytesOf(body: OriginBody): number {
  return (body instanceof ReadableStream ? bodies.get(body)?.heldBytes : body?.byteLength) ?? 0;
}

/** The first argument of `fetch`, and the method and body for its second. */
export function fetchInput<Url extends string | URL>(
  url: Url,
  { request, body }: OriginRequest,
): readonly [Url | Request, Pick<RequestInit, 'method' | 'body'>] {
  const { method } = request;
  if (!(body instanceof ReadableStream)) return [url, { method, body }];
  const streamed = streamedBodyOf(body, request);
  // The constructor refuses a GET with a body, except as a copy of the original request.
  if (method === 'GET' || method === 'HEAD') return [new Request(url, streamed.asRequest()), {}];
  return [url, { method, body: streamed.asStream() }];
}

export class StreamedBody {
  /** From Content-Length; null if unknown. */
  readonly lengthBytes: number | null;
  /** That of the current attempt. */
  observer: UploadObserver | null = null;
  readonly #request: Request;
  #source: ReturnType<typeof chunkReader> | null = null;
  /** A read that one attempt has begun may be finished by the next. */
  #reading: Promise<Uint8Array | null | 'failed'> | null = null;
  #readBytes = 0;
  /** Begins with all that has been read; null once a part is gone. */
  #kept: Uint8Array | null = new Uint8Array();
  /** Changes when the transport that is reading must get nothing more. */
  #turn = 0;
  #writer: WritableStreamDefaultWriter<Uint8Array> | null = null;

  constructor(request: Request) {
    this.#request = request;
    this.lengthBytes = bodyBytesOf(fieldsOf(request.headers));
  }

  get isWhole(): boolean {
    return this.#kept !== null;
  }

  get heldBytes(): number {
    return this.#source === null ? 0 : REPLAY_BYTES_MAX;
  }

  /** For a transport that reads only when it has a connection, so that nothing needs to be kept. */
  asPieces(): BodyPieces {
    return { lengthBytes: this.lengthBytes, read: this.#reader(0) };
  }

  /** `frame` encodes each piece, and the end (null), of a body without a length. */
  asStream(frame = (piece: Uint8Array | null) => piece): ReadableStream<Uint8Array> {
    const { lengthBytes } = this;
    const pipe = lengthBytes === null ? new IdentityTransformStream() : new FixedLengthStream(lengthBytes);
    const writer = pipe.writable.getWriter();
    const read = this.#reader(REPLAY_BYTES_MAX);
    const pump = async (): Promise<void> => {
      for (;;) {
        const piece = await read();
        const bytes = lengthBytes === null ? frame(piece) : piece;
        if (bytes !== null) await writer.write(bytes);
        if (piece === null) return writer.close();
      }
    };
    this.#writer = writer;
    // If a stream made here errors, the runtime ends the origin's request as if the body were complete (seen on workerd
    // 1.20261023). So if the client aborts, the stream is left open.
    pump().catch(() => {});
    return pipe.readable;
  }

  /** The runtime reads the body of the result unobserved, and keeps all that a clone has read. */
  asRequest(): Request {
    if (this.lengthBytes !== null && this.lengthBytes <= REPLAY_BYTES_MAX) return this.#request.clone();
    this.commit();
    return this.#request;
  }

  /** Call if the backend has received nothing. Stops reading, and returns whether the body can be sent again. */
  rewind(): boolean {
    this.#turn++;
    this.#writer?.abort().catch(() => {});
    this.observer?.onWaitFor('origin');
    return this.isWhole;
  }

  /** Call when the body will not be sent again. */
  readonly commit = (): void => {
    this.#kept = null;
  };

  /** Afterwards the origin gets nothing more, not even the end. */
  readonly release: Release = async () => {
    this.#turn++;
    await this.#reading;
    this.#source?.reader.releaseLock();
  };

  #reader(keptBytesMax: number): BodyPieces['read'] {
    if (this.#kept === null) throw new TypeError('The request body has been sent already');
    const turn = ++this.#turn;
    let replayed = this.#readBytes === 0 ? null : this.#kept.subarray(0, this.#readBytes);
    return async () => {
      const piece = replayed ?? (await this.#readFromClient(turn, keptBytesMax));
      replayed = null;
      return piece;
    };
  }

  async #readFromClient(turn: number, keptBytesMax: number): Promise<Uint8Array | null> {
    const { observer, lengthBytes } = this;
    this.#requireTurn(turn);
    observer?.onWaitFor('client');
    // The stream is looked up this late because `clone` replaces it.
    this.#source ??= chunkReader(this.#request.body as ReadableStream<Uint8Array>);
    this.#reading ??= this.#source.read().catch(() => 'failed' as const);
    const piece = await this.#reading;
    this.#requireTurn(turn);
    const bytes = this.#readBytes + (piece === null || piece === 'failed' ? 0 : piece.byteLength);
    const hasOtherLength =
      lengthBytes !== null && (piece === null ? bytes < lengthBytes : bytes > lengthBytes);
    if (piece === 'failed' || hasOtherLength) {
      observer?.onBroken();
      throw new Error('The request body is broken');
    }
    if (piece !== null && observer?.allows(bytes) === false) throw new Error('The request body is too large');
    observer?.onWaitFor('origin');
    if (piece === null) {
      observer?.onSent();
      return null;
    }
    if (bytes > keptBytesMax) this.commit();
    this.#keep(piece);
    this.#readBytes = bytes;
    this.#reading = null;
    return piece;
  }

  #requireTurn(turn: number): void {
    if (turn !== this.#turn) throw new Error('The request body has been taken from this attempt');
  }

  /** Uses one buffer, because a client may send its body byte by byte. */
  #keep(piece: Uint8Array): void {
    if (this.#kept === null) return;
    const bytes = this.#readBytes + piece.byteLength;
    if (bytes > this.#kept.length) {
      const grown = new Uint8Array(Math.min(2 * bytes, REPLAY_BYTES_MAX));
      grown.set(this.#kept);
      this.#kept = grown;
    }
    this.#kept.set(piece, this.#readBytes);
  }
}
