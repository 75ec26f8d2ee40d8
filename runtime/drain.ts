// Graceful shutdown: tracks whether this process is draining, that is, finishing its open requests before it exits.
// workerd waits for every open request, so those that never end by themselves (watches, Redis connections, event
// streams) must be notified. A drain never begins on Cloudflare.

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
