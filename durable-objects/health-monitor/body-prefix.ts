// Collects the first 64 KiB of a health check's response body, in which the expected text is searched.

/** The rest of a longer body is ignored. */
const BODY_BYTES_MAX = 65_536;

export class BodyPrefix {
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes === BODY_BYTES_MAX;
  }

  /** Keeps as much as still fits. */
  add(piece: Uint8Array): void {
    const kept = piece.subarray(0, BODY_BYTES_MAX - this.#bytes);
    this.#pieces.push(kept);
    this.#bytes += kept.byteLength;
  }

  /** Decoded as UTF-8, with U+FFFD for invalid bytes. */
  text(): string {
    const decoder = new TextDecoder();
    return this.#pieces.map((piece) => decoder.decode(piece, { stream: true })).join('') + decoder.decode();
  }
}
