// Streams a client's body to an origin piece by piece, and reports which side is being waited for: the client to send
// the next piece, or the origin to accept the last one.
import type { Release } from '../../../runtime/linger.ts';
import { chunkReader } from '../../../runtime/read-stream.ts';
import type { OriginBody } from './origin-message.ts';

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

/**
 * Call once for a body. `lengthBytes`: from Content-Length; null if unknown. After `release` the origin gets nothing
 * more, not even the end.
 */
export function observedBody(
  body: ReadableStream<Uint8Array>,
  lengthBytes: number | null,
  observer: UploadObserver,
): { readonly body: OriginBody; readonly release: Release } {
  const pipe = lengthBytes === null ? new IdentityTransformStream() : new FixedLengthStream(lengthBytes);
  const writer = pipe.writable.getWriter();
  const { reader, read } = chunkReader(body);
  let reading: Promise<Uint8Array | null | 'failed'> | undefined;
  let isReleased = false;

  // If a stream made here errors, the runtime ends the origin's request as if the body were complete (seen on workerd
  // 1.20261023). So if the client aborts, the stream is left open.
  async function pump(): Promise<void> {
    let passedBytes = 0;
    while (!isReleased) {
      observer.onWaitFor('client');
      reading = read().catch(() => 'failed' as const);
      const piece = await reading;
      if (isReleased) return;
      if (piece === 'failed') return observer.onBroken();
      passedBytes += piece?.byteLength ?? 0;
      if (lengthBytes !== null && (piece === null ? passedBytes < lengthBytes : passedBytes > lengthBytes))
        return observer.onBroken();
      if (piece !== null && !observer.allows(passedBytes)) return;
      observer.onWaitFor('origin');
      if (piece === null) {
        observer.onSent();
        return writer.close();
      }
      await writer.write(piece);
    }
  }

  // A write fails if the origin accepts no more: it has responded, or failed.
  pump().catch(() => {});
  return {
    body: pipe.readable,
    async release() {
      isReleased = true;
      await reading;
      reader.releaseLock();
    },
  };
}
