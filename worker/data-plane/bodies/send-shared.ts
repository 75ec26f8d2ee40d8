// Sends a shared body to one client, at that client's pace.
import type { Move, Reader, SharedBody } from '../../../core/cache/flights/shared-body.ts';
import { type ByteRange, rangeBytes } from '../../../core/http/caching/ranges.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { Download, WRITE_BYTES_MAX } from './download.ts';
import type { Recipient, ResumedBody } from './recipient.ts';
import { takeOver } from './take-over.ts';

/** How often a reader signals that it is alive, and checks whether it is blocking other readers. */
const HEARTBEAT_MS = 250;
const FIRST_PAUSE_MS = 2;
const PAUSE_MAX_MS = 32;

/**
 * Sends a body, or a range of it, that another request is fetching. If the origin breaks off, this body breaks off,
 * too.
 */
export class ReadAlong {
  readonly #body: SharedBody;
  readonly #reader: Reader;
  readonly #now: () => number;

  constructor(body: SharedBody, now: () => number) {
    this.#body = body;
    this.#reader = body.enter(now());
    this.#now = now;
  }

  /** Call once. A `range` needs a body of known length. */
  open(client: Recipient, range: ByteRange | null = null): ReadableStream<Uint8Array> {
    const bytes = range === null ? this.#body.lengthBytes : rangeBytes(range);
    const download = new Download(client, bytes);
    this.#reader.at = range?.first ?? 0;
    let pauseMs = FIRST_PAUSE_MS;
    const sending = sendShared(this.#body, this.#reader, download, {
      client,
      now: this.#now,
      async more() {
        await sleep(pauseMs);
        pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
      },
      taken() {
        pauseMs = FIRST_PAUSE_MS;
      },
      endsAt: range === null ? null : range.last + 1,
    });
    client.context.waitUntil(sending);
    return download.readable;
  }

  /** For a body that is not opened. */
  async cancel(): Promise<void> {
    this.#body.leave(this.#reader);
  }
}

export interface Sending {
  readonly client: Recipient;
  now(): number;
  /** Resolves when there may be more to send. */
  more(): Promise<void>;
  /** Called when the client has taken a piece. */
  taken(): void;
  /** Where to stop; null = at the body's end. */
  readonly endsAt?: number | null;
  /** True once the caller takes the download over. */
  isHandedOver?(): boolean;
}

/** Never rejects. */
export async function sendShared(
  body: SharedBody,
  reader: Reader,
  download: Download,
  sending: Sending,
): Promise<void> {
  const endsAt = sending.endsAt ?? Number.POSITIVE_INFINITY;
  try {
    const rest = await sendBuffered(body, reader, download, sending, endsAt);
    if (rest === null) return sending.isHandedOver?.() ? undefined : await download.close();
    await download.finishFrom(rest.source, endsAt - reader.at);
    rest.done();
  } catch (error) {
    download.abort(String(error));
  }
}

function isSent(body: SharedBody, { at }: Reader, endsAt: number): boolean {
  return at >= endsAt || (body.end === 'whole' && at >= body.receivedBytes);
}

/**
 * Returns when everything is sent, the download is broken or handed over, or the reader has resumed from another
 * source.
 */
async function sendBuffered(
  body: SharedBody,
  reader: Reader,
  download: Download,
  { now, more, taken, client, isHandedOver }: Sending,
  endsAt: number,
): Promise<ResumedBody | null> {
  // A paused client's write stays pending, so its reader is moved by a timer.
  let moving = null as Promise<ResumedBody | null> | null;
  const moveTo = async (move: Move): Promise<ResumedBody | null> => {
    const rest = await client.resume(body, reader, move).catch(() => null);
    if (rest === null) moving = null;
    else body.leave(reader);
    return rest;
  };
  const timer = setInterval(() => {
    body.readerGoesOn(reader, now());
    const move = moving === null && reader.at < endsAt ? body.moveOf(reader) : null;
    if (move !== null) moving = moveTo(move);
    if (moving !== null || !body.mustGo(reader, HEARTBEAT_MS)) return;
    download.abort('the client is too slow for a coalesced response, and the response has changed');
    body.leave(reader);
  }, HEARTBEAT_MS);
  // The body may be freed while a write is pending, so each write is from a copy.
  let copy = new Uint8Array(0);
  try {
    for (;;) {
      const rest = moving && (await moving);
      if (rest !== null || download.isBroken || isSent(body, reader, endsAt) || isHandedOver?.()) return rest;
      body.readerGoesOn(reader, now());
      const piece = body.after(reader.at)?.subarray(0, Math.min(endsAt - reader.at, WRITE_BYTES_MAX));
      if (piece !== undefined) {
        if (copy.byteLength < piece.byteLength) copy = new Uint8Array(piece.byteLength);
        copy.set(piece);
        reader.at += piece.byteLength;
        await download.write(copy.subarray(0, piece.byteLength), () => body.isBlockedBy(reader));
        taken();
      } else if (body.end === 'cut') download.abort("the origin's response was incomplete");
      else if (body.isLost(now())) takeOver(body, client, now);
      else await more();
    }
  } finally {
    clearInterval(timer);
    body.leave(reader);
  }
}
