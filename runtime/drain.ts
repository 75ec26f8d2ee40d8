// Graceful shutdown: tracks whether this process is draining, that is, finishing its open requests before it exits.
// workerd waits for every open request, so those that never end by themselves (watches, Redis connections, event
// streams) must be notified. A drain never begins on Cloudflare.
import { isEventStream } from '../core/http/event-stream.ts';

const PROBE_INTERVAL_MS = 500;

const waiting = new Set<() => void>();
let hasBegun = false;

export const isDraining = (): boolean => hasBegun;

/** Calls `listener` once when the drain begins, or soon if it has begun. Returns a function that unsubscribes. */
export function onDrain(listener: () => void): () => void {
  // A promise, because its continuation runs in the subscriber's request, which alone may touch its sockets.
  let wake = () => {};
  void new Promise<void>((resolve) => {
    wake = resolve;
  }).then(listener);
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
 * workerd notices that a client has closed its connection only when a write fails, so a quiet event stream would hold
 * up the drain. Once the drain has begun, such a stream gets comment lines, which clients ignore. Other responses are
 * returned as they are.
 */
export function withDrainProbes(response: Response, request: Request): Response {
  const { headers } = response;
  if (!isEventStream([['content-type', headers.get('content-type') ?? '']])) return response;
  // Reading these properties makes the runtime allocate objects, so it is done only for event streams.
  const { body } = response;
  const { signal } = request;
  if (body === null || headers.has('content-encoding') || headers.has('content-length')) return response;
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  let tail = '\n\n';
  let stopProbing = () => {};
  const stop = () => stopProbing();
  signal.addEventListener('abort', stop, { once: true });
  const probed = new ReadableStream<Uint8Array>({
    start(controller) {
      const probe = () => {
        if (!tail.endsWith('\n') || (controller.desiredSize ?? 0) <= 0) return;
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
      if (value === undefined) return controller.close();
      tail = (tail + String.fromCharCode(...value.subarray(-3))).slice(-3);
      controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  });
  reader.closed.then(stop, stop);
  return new Response(probed, response);
}
