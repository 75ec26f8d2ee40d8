// Streams a response body to one client, and aborts it if the client disconnects or stops reading.
import { stallLimitMs } from '../../../core/support/limits/stall-limit.ts';
import { StreamStalled } from '../../../runtime/read-stream.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { ClientWriter, type IsBlockingOthers } from '../../../runtime/write-stream.ts';
import type { BodySource } from './body-source.ts';
import { type EventStream, EventStreamDrain } from './drain-event-stream.ts';

export const WRITE_BYTES_MAX = 131_072;
/**
 * A truncated response is aborted this much later, since the runtime drops what it has not sent yet. A client takes a
 * reused connection that closes without a byte for a stale one, and may resend even a POST.
 */
export const FLUSH_MS = 10;

/** Why a body broke off, if the client is not the cause. */
export type Truncation = 'origin-aborted' | 'origin-silent' | 'origin-changed' | 'cache-aborted';

export interface Client {
  readonly executionCtx: ExecutionContext;
  /** Aborts when the client disconnects. This is the only indication if the response was never read. */
  readonly signal: AbortSignal;
  /** Reports a disconnect for which the signal does not abort. Returns the function that ends the watch. */
  watchClose(listener: () => void): () => void;
  /** Set for an event stream of a process that may be drained. */
  readonly eventStream?: EventStream | undefined;
  /** From the pool's timeouts. */
  readonly idleMs: number;
  /** Called when the response begins or ceases to wait for the client. */
  onPaused(isPaused: boolean): void;
  onTruncated(cause: Truncation): void;
}

/** How long a shard may be silent while it sends a body. */
export function stallMsOf({ idleMs }: Client): number {
  return stallLimitMs(idleMs);
}

export class Download {
  readonly readable: ReadableStream<Uint8Array>;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  readonly #client: ClientWriter;
  readonly #recipient: Client;
  readonly #drain: EventStreamDrain | undefined;
  #isBroken = false;
  #onBreak = (): void => {};

  constructor(client: Client, lengthBytes: number | null) {
    const pipe = lengthBytes === null ? new IdentityTransformStream() : new FixedLengthStream(lengthBytes);
    this.readable = pipe.readable;
    this.#recipient = client;
    this.#writer = pipe.writable.getWriter();
    this.#client = new ClientWriter(this.#writer, client.idleMs);
    const leave = () => this.abort('the client has disconnected');
    const eventStream = lengthBytes === null ? client.eventStream : undefined;
    const end = () => {
      this.#break();
      this.#writer.close().catch(() => {});
    };
    this.#drain =
      eventStream &&
      new EventStreamDrain(eventStream, (bytes) => void this.#writer.write(bytes).catch(leave), end);
    // Runs also while no write is under way.
    this.#writer.closed.catch(leave).then(client.watchClose(leave));
    if (client.signal.aborted) leave();
    else client.signal.addEventListener('abort', leave, { once: true });
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Replaces the listener that is called once, when the client leaves or stalls, or the body is aborted. */
  onBreak(listener: () => void): void {
    this.#onBreak = listener;
  }

  /** Resolves when the client has taken the bytes, or the download is broken. */
  async write(bytes: Uint8Array, isBlockingOthers?: IsBlockingOthers, step = WRITE_BYTES_MAX): Promise<void> {
    this.#recipient.onPaused(true);
    this.#drain?.beginWrite(bytes);
    for (let at = 0; at < bytes.byteLength && !this.#isBroken; at += step) {
      await this.#client.write(bytes.subarray(at, at + step), isBlockingOthers).catch(this.#fail);
    }
    this.#drain?.endWrite();
    this.#recipient.onPaused(false);
  }

  /** Sends the next `bytes` of `source`, or all that is left, and ends both. Returns why `source` broke off, if it did. */
  async finishFrom(source: BodySource, bytes = Number.POSITIVE_INFINITY): Promise<Truncation | undefined> {
    this.onBreak(() => source.cancel());
    let cause: Truncation | undefined;
    for (let left = bytes; left > 0 && !this.#isBroken;) {
      const piece = await source.next();
      if (piece.type === 'cut' && !this.#isBroken) {
        cause = source.isStored ? 'cache-aborted' : piece.reason;
        this.truncate(cause);
      }
      if (piece.type !== 'bytes') break;
      await this.write(piece.bytes.subarray(0, left));
      left -= piece.bytes.byteLength;
    }
    source.cancel();
    await this.close();
    return cause;
  }

  async close(): Promise<void> {
    this.#drain?.stop();
    if (!this.#isBroken) await this.#client.close().catch(this.#fail);
  }

  /** Aborts the response because its source has failed, and reports that unless the client had left already. */
  truncate(cause: Truncation): void {
    if (this.#isBroken) return;
    this.#recipient.onTruncated(cause);
    this.#break();
    this.#recipient.executionCtx.waitUntil(sleep(FLUSH_MS).then(() => this.#failStream(cause)));
  }

  /** Fails the client's stream, so that a truncated response never looks complete. */
  abort(why: string): void {
    if (this.#isBroken) return;
    this.#failStream(why);
    this.#break();
  }

  #break(): void {
    this.#isBroken = true;
    this.#drain?.stop();
    this.#onBreak();
  }

  #failStream(why: string): void {
    this.#writer.abort(new Error(`Response body aborted: ${why}`)).catch(() => {});
  }

  readonly #fail = (cause: unknown): void =>
    this.abort(`the client has ${cause instanceof StreamStalled ? 'stopped reading' : 'disconnected'}`);
}
