// Lets the runtime move an origin's body to the client, for pools with `idleMs: 0`. No piece but the first bytes of a
// short body passes through JavaScript, so no pause can be timed. The pipe in between still reveals when and how the body ends.
import { sleep } from '../../../runtime/waiting.ts';
import type { RelayOptions } from './body-source.ts';
import { type Client, FLUSH_MS } from './download.ts';

export function pipeBody(
  { body, lengthBytes, first, onEnd }: Pick<RelayOptions, 'body' | 'lengthBytes' | 'first' | 'onEnd'>,
  client: Client,
): ReadableStream<Uint8Array> {
  const closed = new AbortController();
  const stopWatching = client.watchClose(() => closed.abort());
  const signal = AbortSignal.any([client.signal, closed.signal]);
  const { readable, writable } =
    lengthBytes === null ? new IdentityTransformStream() : new FixedLengthStream(lengthBytes);
  if (first !== null) {
    const writer = writable.getWriter();
    // The pipe queues behind this write, and fails if it does.
    writer.write(first.bytes).catch(() => {});
    writer.releaseLock();
    first.reader.releaseLock();
  }
  // For all that the edge can see, the client may hold the body up at any time.
  client.onPaused(true);
  const onBroken = async (error: unknown): Promise<void> => {
    // Either connection fails with the same error, and only the signal distinguishes them. It aborts in a task of its
    // own, and also when the response is aborted here.
    await sleep(0);
    const reason = isFromOutside(error) && !signal.aborted ? 'origin-aborted' : 'client-left';
    if (reason === 'origin-aborted') {
      client.onTruncated(reason);
      await sleep(FLUSH_MS);
    }
    writable.abort(new Error(`Response body aborted: ${reason}`)).catch(() => {});
    await onEnd({ type: 'cut', reason });
  };
  client.executionCtx.waitUntil(
    body
      .pipeTo(writable, { signal, preventAbort: true })
      .finally(stopWatching)
      .then(() => onEnd({ type: 'complete', bytes: null }), onBroken),
  );
  return readable;
}

/** A lost connection, or the error of another Worker. False for a response that the edge itself has cancelled. */
function isFromOutside(error: unknown): boolean {
  const { retryable, remote } = (error ?? {}) as { readonly retryable?: boolean; readonly remote?: boolean };
  return retryable === true || remote === true;
}
