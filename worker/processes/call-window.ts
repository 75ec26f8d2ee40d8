// Flow control for the calls of one process to the process with the Durable Objects. The runtime queues without limit
// what the other side does not read, and keeps it after its caller has gone. So a batch counts here until a reply shows
// that it was read. The connection keeps the order, so the reply to any later batch shows that too.
import { sleep } from '../../runtime/waiting.ts';

export const WINDOW_CALLS = 2_048;
export const WINDOW_BYTES = 4 * 1024 * 1024;
const PROBE_INTERVAL_MS = 250;
const POLL_MS_MIN = 2;

/** Totals since the start of the process. */
interface Position {
  readonly calls: number;
  readonly bytes: number;
}

export class CallWindow {
  #sent: Position = { calls: 0, bytes: 0 };
  #read = this.#sent;
  #probedAt = Number.NEGATIVE_INFINITY;

  /** One batch may exceed the window, or a large one would wait for ever. */
  get hasRoom(): boolean {
    const [sent, read] = [this.#sent, this.#read];
    return sent.calls - read.calls < WINDOW_CALLS && sent.bytes - read.bytes < WINDOW_BYTES;
  }

  /** Counts a batch that is being sent. A failure frees it too, since a broken connection holds nothing. */
  async track<T>(calls: readonly unknown[], reply: Promise<T>): Promise<T> {
    const sent = { calls: this.#sent.calls + calls.length, bytes: this.#sent.bytes + bytesOf(calls) };
    this.#sent = sent;
    try {
      return await reply;
    } finally {
      if (sent.calls > this.#read.calls) this.#read = sent;
    }
  }

  /**
   * Waits a moment for room, the longer the more time has passed `since`. The runtime delivers no reply to a request
   * that has ended, so the window might never open without `probe`, an empty batch.
   */
  async wait(since: number, probe: () => Promise<unknown>): Promise<void> {
    const nowMs = Date.now();
    if (Math.abs(nowMs - this.#probedAt) >= PROBE_INTERVAL_MS) {
      this.#probedAt = nowMs;
      this.track([], probe()).catch(() => {});
    }
    await sleep(Math.min(Math.max((nowMs - since) / 4, POLL_MS_MIN), PROBE_INTERVAL_MS));
  }
}

/** Roughly the serialized size. A view takes its whole buffer along. */
function bytesOf(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 8;
  if (ArrayBuffer.isView(value)) return value.buffer.byteLength;
  if (value instanceof ArrayBuffer) return value.byteLength;
  let bytes = 0;
  for (const part of Array.isArray(value) ? value : Object.values(value)) bytes += bytesOf(part);
  return bytes;
}
