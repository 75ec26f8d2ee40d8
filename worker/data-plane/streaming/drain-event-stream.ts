// Keeps an event stream from holding up a drain. The response to a GET ends, since its client reconnects. Any other cannot
// be requested again, and may finish. Except on Linux, only a failed write shows that a client has left, so the stream
// gets comment lines meanwhile, which clients ignore.
import { onDrain } from '../../../runtime/drain.ts';

const PROBE_INTERVAL_MS = 500;
/** A stream that is about to end by itself gets this long. */
const STREAM_GRACE_MS = 2_000;
const [LINE_FEED, CARRIAGE_RETURN] = [10, 13];

export interface EventStream {
  readonly isOfGet: boolean;
  readonly isEncoded: boolean;
}

export class EventStreamDrain {
  /** The last three bytes, one in each eight bits. A stream begins between events. */
  #tail = (LINE_FEED << 8) | LINE_FEED;
  #isWriting = false;
  #isStopped = false;
  #timer: ReturnType<typeof setInterval> | null = null;
  readonly #unsubscribe: () => void;

  constructor({ isOfGet, isEncoded }: EventStream, comment: (bytes: Uint8Array) => void, end: () => void) {
    let probes = 0;
    const probe = (): void => {
      // Clients discard an event that is incomplete.
      if (isOfGet && probes++ * PROBE_INTERVAL_MS >= STREAM_GRACE_MS) end();
      else if (!isEncoded && !this.#isWriting && this.#byte(0) === LINE_FEED)
        // A blank line would end an event that is under way. Between events, simple parsers expect one.
        comment(new TextEncoder().encode(this.#isBetweenEvents ? ':\n\n' : ':\n'));
    };
    this.#unsubscribe = onDrain(() => {
      if (this.#isStopped) return;
      this.#timer = setInterval(probe, PROBE_INTERVAL_MS);
      probe();
    });
  }

  beginWrite(bytes: Uint8Array): void {
    this.#isWriting = true;
    for (let at = Math.max(0, bytes.length - 3); at < bytes.length; at++)
      this.#tail = ((this.#tail << 8) | (bytes[at] as number)) & 0xffffff;
  }

  endWrite(): void {
    this.#isWriting = false;
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  get #isBetweenEvents(): boolean {
    return this.#byte(this.#byte(1) === CARRIAGE_RETURN ? 2 : 1) === LINE_FEED;
  }

  #byte(fromEnd: number): number {
    return (this.#tail >> (8 * fromEnd)) & 0xff;
  }
}
