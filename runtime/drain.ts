// Graceful shutdown: tracks whether this process is draining, that is, finishing its open requests before it exits.
// workerd waits for every open request, so those that never end by themselves (watches, Redis connections, event
// streams) must be notified. A drain never begins on Cloudflare.
import { isEventStream } from '../core/http/event-stream.ts';

const PROBE_INTERVAL_MS = 500;
/** A stream that is about to end by itself gets this long. */
const STREAM_GRACE_MS = 2_000;

const waiting = new Set<() => void>();
let hasBegun = false;

export const isDraining = (): boolean => hasBegun;

/** Calls `listener` once when the drain begins, or soon if it has begun. Returns a function that unsubscribes. */
export function onDrain(listener: () => void): () => void {
  // A promise, because its continuation runs in the subscriber's request, which alone may touch its sockets.
  const { promise, resolve: wake } = Promise.withResolvers<void>();
  void promise.then(listener);
  if (hasBegun) wake();
  else waiting.add(wake);
  return () => void waiting.delete(wake);
}

export function beginDrain(): void {
  hasBegun = true;
  for (const wake of waiting) wake();
  waiting.clear();
}

/**
 * Keeps an event stream from holding up a drain. The response to a GET ends, since its client reconnects. Any other
 * cannot be requested again, and may finish. workerd notices that a client has left only when a write fails, so the
 * stream gets comment lines meanwhile, which clients ignore. Other responses are returned as they are.
 */
export function endingWithDrain(response: Response, request: Request): Response {
  const { headers } = response;
  if (!isEventStream([['content-type', headers.get('content-type') ?? '']])) return response;
  // Reading these properties makes the runtime allocate objects, so it is done only for event streams.
  const { body } = response;
  const { signal, method } = request;
  if (body === null || headers.has('content-length')) return response;
  const isEncoded = headers.has('content-encoding');
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  let tail = '\n\n';
  let hasEnded = false;
  let stopProbing = () => {};
  const stop = () => stopProbing();
  signal.addEventListener('abort', stop, { once: true });
  const probed = new ReadableStream<Uint8Array>({
    start(controller) {
      let probes = 0;
      const probe = () => {
        // Clients discard an event that is incomplete.
        if (method === 'GET' && probes++ * PROBE_INTERVAL_MS >= STREAM_GRACE_MS) {
          hasEnded = true;
          stop();
          controller.close();
          return void reader.cancel().catch(() => {});
        }
        if (isEncoded || !tail.endsWith('\n') || (controller.desiredSize ?? 0) <= 0) return;
        // A blank line would end an event that is under way. Between events, simple parsers expect one.
        controller.enqueue(new TextEncoder().encode(/\n\r?\n$/.test(tail) ? ':\n\n' : ':\n'));
      };
      stopProbing = onDrain(() => {
        const timer = setInterval(probe, PROBE_INTERVAL_MS);
        stopProbing = () => clearInterval(timer);
        probe();
      });
    },
    async pull(controller) {
      const { value } = await reader.read();
      if (hasEnded) return;
      if (value === undefined) return controller.close();
      tail = (tail + String.fromCharCode(...value.subarray(-3))).slice(-3);
      controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  });
  reader.closed.then(stop, stop);
  return new Response(probed, response);
}
