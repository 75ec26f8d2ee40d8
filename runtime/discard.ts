// Cancels a body that will not be read, so that its stream does not stay open.

interface Cancellable {
  cancel(): Promise<unknown>;
}

/** Does nothing for a byte array. Never throws. */
export function discard(body: Cancellable | Uint8Array | null | undefined): void {
  if (body && 'cancel' in body) body.cancel().catch(() => {});
}
