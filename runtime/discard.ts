// Lets go of a body that will not be read: otherwise its stream stays open.

interface Cancellable {
  cancel(): Promise<unknown>;
}

/** Bytes need nothing. Never throws. */
export function discard(body: Cancellable | Uint8Array | null | undefined): void {
  if (body && 'cancel' in body) body.cancel().catch(() => {});
}
