// Describes a large cached body by the hashes of its chunks, as the shard stores it, without holding the bytes. It is
// content-addressed, so it never changes.

export interface ChunkedBody {
  readonly type: 'chunks';
  /** SHA-256 in hex. */
  readonly hashes: readonly string[];
  readonly bytes: number;
}
